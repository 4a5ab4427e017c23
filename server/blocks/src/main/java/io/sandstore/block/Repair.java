package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.Payloads;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.AddHolder;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps this member's blocks as the namespace says they are, on one thread: fetches what it lacks,
 * replaces what is damaged, deletes garbage, and reads everything once in a while to find out.
 *
 * <p>Garbage: a block that nothing refers to and whose id is below the floor can never be referred
 * to again, since the log refuses it. A block above the floor may be on its way and stays.
 */
public final class Repair {

  private static final Logger log = LoggerFactory.getLogger(Repair.class);
  private static final int PAGE = 256;
  private static final int SHARDS = 256;
  private static final int PARALLEL = 16;
  private static final Duration ANNOUNCE_LIMIT = Duration.ofSeconds(10);

  /** No command is longer, so no block that came with one. */
  private static final int SMALL_BYTES_MAX = 256 << 10;

  /**
   * How often what is done.
   *
   * @param look for blocks that miss this member
   * @param collect garbage that was not deleted when it became garbage
   * @param scrub pause between two steps of the {@link Scrubber}
   */
  public record Pace(Duration look, Duration collect, Duration scrub) {
    Duration shortest() {
      return look.compareTo(scrub) < 0 ? look : scrub;
    }

    public static Pace standard() {
      return new Pace(Duration.ofMillis(500), Duration.ofSeconds(60), Duration.ofMillis(500));
    }
  }

  private final Clock clock;
  private final Host host;
  private final Cluster cluster;
  private final long self;
  private final Catalog catalog;
  private final BlockStore store;
  private final BlockReader reader;
  private final Scrubber scrubber;
  private final StoreBackoff backoff;
  private final FetchFailures failures;
  private final Pace pace;
  private final boolean lostItsLog;
  private final Mailbox<Long> damaged;
  private final ReleasedBlocks released;
  private final Placement placement;
  private final AtomicLong found = new AtomicLong();
  private final AtomicLong repaired = new AtomicLong();
  private volatile boolean running = true;
  private volatile boolean checkPresence = true;

  /** Blocks are being looked for just now. */
  private volatile boolean checking;

  /**
   * Since the start, and since the state came whole from another member, all was copied once that
   * this one is to have by now and nobody knows it to have: on a new disk, everything.
   */
  private volatile boolean refilled;

  /** Damaged blocks that could not be replaced yet; the one that was tried last is the last. */
  private final LinkedHashSet<Long> lost = new LinkedHashSet<>();

  private long saidMissing;
  private long nextLook;
  private int shard;

  /**
   * @param lostItsLog the store may have blocks from before that happened
   */
  public Repair(
      Host host,
      Cluster cluster,
      long self,
      Catalog catalog,
      BlockStore store,
      Pace pace,
      boolean lostItsLog) {
    this(
        host, cluster, self, catalog, store, pace, lostItsLog, Optional.empty(), Placement.DEFAULT);
  }

  /**
   * @param disk stores the scrubber's position; empty if the blocks do not survive a restart
   */
  Repair(
      Host host,
      Cluster cluster,
      long self,
      Catalog catalog,
      BlockStore store,
      Pace pace,
      boolean lostItsLog,
      Optional<Disk> disk,
      Placement placement) {
    this.placement = placement;
    this.lostItsLog = lostItsLog;
    this.host = host;
    this.clock = host.clock();
    this.cluster = cluster;
    this.self = self;
    this.catalog = catalog;
    this.store = store;
    this.pace = pace;
    this.damaged = new Mailbox<>(clock, PAGE);
    this.released = new ReleasedBlocks(clock, catalog, store);
    this.reader =
        new BlockReader(host, cluster, self, catalog, store, this::damaged, this::isInDoubt);
    this.scrubber = new Scrubber(clock, catalog, disk, reader::isHolder, this::replace);
    this.backoff = new StoreBackoff(clock);
    this.failures = new FetchFailures(clock);
    host.telemetry().queue("damaged blocks", damaged::size);
    host.telemetry().queue("released blocks", released::size);
    store.whenFull(released::deleteOldest);
    store.listen(
        released::add,
        () -> {
          refilled = false;
          checkPresence = true;
        });
  }

  public BlockReader reader() {
    return reader;
  }

  public void start() {
    host.threads().start("repair", this::run);
    host.threads().start("collect", this::collectLoop);
  }

  public void close() {
    running = false;
    scrubber.save();
  }

  Duration scrubAge() {
    return scrubber.age();
  }

  /** Returns why this member cannot store blocks that it should hold; empty if it can. */
  String degraded() {
    String reason = backoff.reason();
    return reason.isEmpty() && store.waitsForRoom()
        ? "no space left for small blocks from the log"
        : reason;
  }

  /** Damaged blocks found so far. */
  public long corruptFound() {
    return found.get();
  }

  public long corruptRepaired() {
    return repaired.get();
  }

  /**
   * True once every block that this member should hold has been looked for since the start, and
   * those were copied that it is to hold since its state came from another one.
   */
  public boolean complete() {
    return !checkPresence && !checking && refilled;
  }

  /**
   * True if this member is to have a block that it is not known to have: by the next look it may.
   */
  boolean lacksSome() {
    Configuration members = catalog.configuration();
    return catalog.underReplicatedAfter(0, PAGE).stream()
        .anyMatch(block -> shouldHold(block, members));
  }

  private void damaged(long block) {
    damaged.offer(block);
  }

  /** One of several things to do. */
  private interface Chore {
    void run() throws IOException, InterruptedException;
  }

  /** True if it was done. What fails, and may fail for ever, keeps nothing else from being done. */
  private boolean isDone(Chore chore) throws InterruptedException {
    try {
      chore.run();
      return true;
    } catch (IOException | RuntimeException | Error e) { // of memory, say
      log.info("repair failed and will retry: {}", Failures.describe(e));
      return false;
    }
  }

  private void run() {
    try {
      long nextScrub = clock.nanos();
      while (running) {
        boolean replayed = cluster.hasReplayed();
        for (long block : damaged.take(pace.shortest())) {
          replace(block);
        }
        boolean done = !store.waitsForRoom() || isDone(store::writeStaged);
        if (backoff.beginRound()) {
          done &= fetchRound();
          backoff.endRound();
        }
        if (replayed && clock.nanos() >= nextScrub) {
          done &= isDone(scrubber::step);
          nextScrub = clock.nanos() + pace.scrub.toNanos();
        }
        if (!done) {
          clock.sleep(pace.look); // what cannot be had now cannot be had a microsecond later
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Fetches the blocks that this member lacks. Returns false if a part of that failed. */
  private boolean fetchRound() throws InterruptedException {
    boolean done = true;
    if ((checkPresence && cluster.hasReplayed()) || store.owesBlocks()) {
      checking = true;
      done = isDone(this::checkPresence);
      if (!done) {
        checkPresence = true;
      }
      checking = false;
    }
    if (clock.nanos() >= nextLook || !backoff.reason().isEmpty()) {
      replaceNextOfLost();
      done &= isDone(this::adopt);
      nextLook = clock.nanos() + pace.look.toNanos();
    }
    return done;
  }

  /**
   * Looks for every block that the namespace says is here: after a start or an installed snapshot.
   */
  private void checkPresence() throws IOException, InterruptedException {
    Optional<Member> member = Configurations.byId(catalog.configuration(), self);
    if (member.isEmpty()) {
      return;
    }
    checkPresence = !cluster.hasReplayed();
    LongPredicate found = store.takeFound();
    long at = 0;
    List<Long> page;
    while (running && !(page = catalog.blocksAfter(at, PAGE)).isEmpty()) {
      at = page.getLast();
      List<Long> missing =
          page.stream()
              .filter(b -> isHolder(b, member.get()) && !found.test(b) && !store.has(b))
              .toList();
      if (!missing.isEmpty()) {
        if (missing.getFirst() != saidMissing) { // and not again while it cannot be had
          saidMissing = missing.getFirst();
          log.info(
              "{} blocks are missing on this node, starting at block {}",
              missing.size(),
              saidMissing);
        }
        if (obtain(missing).size() < missing.size()) {
          checkPresence = true;
        }
      }
    }
  }

  private boolean isHolder(long block, Member member) {
    return HolderMask.has(catalog.where(block).orElse(0), member);
  }

  /** Becomes a holder of blocks that have too few. */
  private void adopt() throws IOException, InterruptedException {
    Configuration members = catalog.configuration();
    Optional<Member> member = Configurations.byId(members, self);
    if (member.isEmpty()) {
      return;
    }
    long at = 0;
    List<Long> page;
    boolean all = true;
    while (running && !(page = catalog.underReplicatedAfter(at, PAGE)).isEmpty()) {
      at = page.getLast();
      List<Long> wanted = page.stream().filter(block -> shouldHold(block, members)).toList();
      List<Long> here = obtain(wanted);
      announce(here, member.get());
      all &= here.size() == wanted.size();
    }
    refilled |= all && !member.get().getLearner(); // who is one still may not know of all
  }

  /** Fetches what is not here of some blocks, several side by side; those that are here then. */
  private List<Long> obtain(List<Long> blocks) throws InterruptedException {
    AtomicInteger next = new AtomicInteger();
    List<CompletableFuture<List<Long>>> shares = new ArrayList<>();
    int parallel = backoff.reason().isEmpty() ? PARALLEL : 1;
    for (int i = 0; i < Math.min(parallel, blocks.size()); i++) {
      CompletableFuture<List<Long>> share = new CompletableFuture<>();
      shares.add(share);
      host.threads().start("fetch", () -> share.complete(obtainFrom(blocks, next)));
    }
    List<Long> here = new ArrayList<>();
    for (CompletableFuture<List<Long>> share : shares) {
      try {
        here.addAll(clock.await(share, BlockReader.FETCH_LIMIT.multipliedBy(PAGE / parallel)));
      } catch (ExecutionException | TimeoutException e) {
        log.debug("fetching {} blocks timed out", blocks.size());
      }
    }
    return here;
  }

  private List<Long> obtainFrom(List<Long> blocks, AtomicInteger next) {
    List<Long> here = new ArrayList<>();
    for (int i; running && (i = next.getAndIncrement()) < blocks.size(); ) {
      if (obtain(blocks.get(i))) {
        here.add(blocks.get(i));
      }
    }
    return here;
  }

  private boolean obtain(long block) {
    try {
      if (hasWhole(block)) {
        if (isInDoubt(block)) {
          replaceIfOther(block);
        }
        store.makeDurable(block);
        return true;
      }
      return fetched(block);
    } catch (IOException | RuntimeException | Error e) {
      log.debug("cannot fetch block {}: {}", block, e.toString());
      return false;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  /**
   * A small block gets its id from its place in the log. Where an operator had one member go on
   * alone, the end of that member's log may not be what this one had applied before it lost its
   * own: then the same id stands for other bytes here, with checksums that are right.
   */
  private boolean isInDoubt(long block) {
    if (!lostItsLog) {
      return false;
    }
    int length = catalog.blockLength(block);
    // Once the state is here, a block that it does not know is a new one.
    return length == 0 ? !refilled : length <= SMALL_BYTES_MAX && !reader.isHolder(block);
  }

  /** What a holder has counts; if none has it whole, this copy is all there is. */
  private void replaceIfOther(long block) throws IOException, InterruptedException {
    int length = catalog.blockLength(block);
    if (length == 0 || catalog.where(block).orElse(0) == 0) {
      return;
    }
    try (Frame whole = reader.fetchWhole(block, length)) {
      if (!has(block, whole.payload())) {
        store.delete(block);
        keep(block, whole);
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.EIO) {
        throw e;
      }
    }
  }

  private boolean has(long block, ByteBuffer data) throws IOException {
    try (BufferPool.Lease own = store.read(block, 0, data.remaining())) {
      return own.buffer().equals(data);
    } catch (PosixException e) {
      return false; // it is shorter
    }
  }

  private boolean shouldHold(long block, Configuration members) {
    OptionalLong where = catalog.where(block);
    if (placement.isLossy() && !refilled) {
      // A new member takes all that its predecessor left, since the other candidates may be full.
      return where.orElse(0) != 0 && !reader.isHolder(block);
    }
    return where.isPresent()
        && placement.candidates(block, where.getAsLong(), members).stream()
            .anyMatch(candidate -> candidate.getId() == self);
  }

  private boolean hasWhole(long block) throws IOException {
    return store.has(block) && store.verify(block);
  }

  private boolean fetched(long block) throws InterruptedException {
    try {
      return !failures.isPaused(block) && fetch(block);
    } catch (IOException e) {
      // An unresponsive node is no reason to pause: all blocks are fetched as soon as it is back.
      if (e instanceof PosixException posix
          && (posix.errno() == Errno.ENOENT || posix.errno() == Errno.EIO)) {
        failures.failed(block);
      }
      log.debug("cannot fetch block {}: {}", block, e.toString());
      return false;
    }
  }

  /** Returns false if the block was not requested because it could not be stored. */
  private boolean fetch(long block) throws IOException, InterruptedException {
    int length = catalog.blockLength(block);
    if (length == 0) {
      return true; // not referenced any more
    }
    if (!backoff.mayFetch()) {
      return false;
    }
    if (!(keepsReserve() ? store.hasRoom(length) : store.hasRoomForCopy(length))) {
      backoff.noSpace();
      return false;
    }
    try (Frame whole = reader.fetchWhole(block, length)) {
      keep(block, whole);
      failures.succeeded(block);
      return true;
    }
  }

  /** The members of a full cache cannot absorb a lost one, but its successor must. */
  private boolean keepsReserve() {
    return placement.isLossy() && refilled;
  }

  private void keep(long block, Frame whole) throws IOException {
    ByteBuffer data = whole.payload();
    try {
      ChunkSums sums = store.sums(Payloads.sums(whole.header()), data);
      if (keepsReserve()) {
        store.put(block, data, sums);
      } else {
        store.copy(block, data, sums);
      }
    } catch (IOException e) {
      // EAGAIN: a writer is storing the same block.
      if (!(e instanceof PosixException posix && posix.errno() == Errno.EAGAIN)) {
        backoff.storeFailed(Failures.describe(e));
      }
      throw e;
    }
  }

  private void announce(List<Long> adopted, Member member)
      throws IOException, InterruptedException {
    if (adopted.isEmpty()) {
      return;
    }
    Command command =
        Command.newBuilder()
            .setAddHolder(
                AddHolder.newBuilder()
                    .setSlot(member.getSlot())
                    .setMember(self)
                    .addAllBlocks(adopted))
            .build();
    var outcome = cluster.mutate(command, clock.deadline(ANNOUNCE_LIMIT));
    if (outcome.hasFault()) {
      throw PosixException.of(outcome.getFault());
    }
    log.debug("adopted {} more blocks", adopted.size());
  }

  /**
   * Replaces a damaged or missing block by another member's copy. Where that cannot be had now, it
   * is tried again later, and all else goes on meanwhile.
   */
  private void replace(long block) throws InterruptedException {
    if (lost.contains(block) && failures.isPaused(block)) {
      return;
    }
    try {
      // The catalog is read last: the block may be released and deleted during the check.
      if (hasWhole(block) || catalog.blockLength(block) == 0) {
        lost.remove(block);
        return;
      }
      if (!lost.contains(block) && mayBeAbsent(block)) {
        return;
      }
      if (lost.add(block)) {
        found.incrementAndGet();
        log.warn("block {} is corrupt on this node; repairing it", block);
      }
      if (fetch(block)) {
        lost.remove(block);
        repaired.incrementAndGet();
        log.info("block {} was repaired", block);
      }
    } catch (IOException | RuntimeException | Error e) {
      failures.failed(block);
      log.debug("cannot repair block {} yet: {}", block, e.toString());
    }
  }

  /**
   * Returns true if the block is missing but the disk is not to blame: the log that deleted it is
   * being replayed, it came with a snapshot, or there was no space for it. {@link #checkPresence()}
   * fetches it if it is still needed.
   */
  private boolean mayBeAbsent(long block) {
    return !store.has(block) && (checkPresence || store.owesBlocks());
  }

  /** One at a time: each may take as long as others are silent. */
  private void replaceNextOfLost() throws InterruptedException {
    if (!lost.isEmpty()) {
      long next = lost.getFirst();
      lost.addLast(next);
      replace(next);
    }
  }

  // --- Garbage ---

  private void collectLoop() {
    long shardNanos = pace.collect.toNanos() / SHARDS;
    long nextShard = clock.nanos() + pace.collect.toNanos();

    try {
      while (running) {
        released.awaitMore(Duration.ofSeconds(1));
        isDone(released::deleteDue);
        while (running && clock.nanos() >= nextShard) { // several at a time: each look wakes once
          isDone(this::collectShard);
          // After a pause of the machine, one search and no more.
          nextShard = Math.max(nextShard + shardNanos, clock.nanos() - pace.collect.toNanos());
        }
        isDone(store::tidy);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void collectShard() throws IOException {
    int now = shard;
    shard = (shard + 1) % SHARDS; // also if this one cannot be read: there are others
    long floor = catalog.blockFloor(); // before the look at references, see the class comment
    for (long block : store.shard(now)) {
      if (block < floor && (catalog.blockLength(block) == 0 || isSurplus(block))) {
        store.delete(block);
      }
    }
  }

  /**
   * True of a copy that came too late to be counted, or was replaced meanwhile, of a block with all
   * the holders that it should have. Should this member be counted after all, by a command that it
   * gave up, scrubbing finds that the block is missing.
   */
  private boolean isSurplus(long block) {
    Configuration members = catalog.configuration();
    Optional<Member> member = Configurations.byId(members, self);
    OptionalLong where = catalog.where(block);
    return cluster.hasReplayed() // a later entry may make this member a holder
        && member.isPresent()
        && where.isPresent()
        && !HolderMask.has(where.getAsLong(), member.get())
        && placement.candidates(block, where.getAsLong(), members).isEmpty();
  }
}

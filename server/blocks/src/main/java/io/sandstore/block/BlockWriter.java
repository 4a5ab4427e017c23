package io.sandstore.block;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.StoreBlock;
import io.sandstore.wire.StoredBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The write path of file data. The node that a client happens to talk to gives the block an id and
 * sends it to its holders, all at once or down a {@link CopyChain}; each answers when the block is
 * durable.
 *
 * <p>A majority is enough, where a copy that is away comes back with its disk; else all must have
 * it but for members that are only coming to be. Those that it takes are waited for as long as the
 * client does, one that is merely slower up to a limit; one that refused is left out for a while,
 * one that did not answer until it answers a probe. It repairs itself later: one bad node costs one
 * pause and not one for every block.
 */
public final class BlockWriter {

  private static final Logger log = LoggerFactory.getLogger(BlockWriter.class);
  private static final Duration STRAGGLER_LIMIT = Duration.ofMillis(1500);
  private static final Duration STORE_LIMIT = Duration.ofSeconds(5);
  private static final Duration LEFT_OUT = Duration.ofSeconds(2);

  private final LocalMember local;
  private final Host host;
  private final Clock clock;
  private final Cluster cluster;
  private final Catalog catalog;
  private final BlockStore store;
  private final BlockIds ids;
  private final DirectUploads direct;
  private final Placement placement;
  private final boolean onAll;
  private final Optional<CopyChain> chain;
  private final Map<String, Long> leftOutUntil = new ConcurrentHashMap<>();

  /**
   * @param onAll true: a majority of the holders is not enough
   * @param chain how to make copies one after the other; empty: all at once
   */
  BlockWriter(LocalMember local, boolean onAll, Optional<CopyChain> chain) {
    this.local = local;
    this.placement = local.placement;
    this.onAll = onAll;
    this.chain = chain;
    this.host = local.host;
    this.clock = local.clock;
    this.cluster = local.cluster;
    this.catalog = local.catalog;
    this.store = local.store;
    this.ids = new BlockIds(clock, cluster);
    this.direct = new DirectUploads(local);
  }

  private record Copy(Member member, CompletableFuture<Boolean> stored, AtomicBoolean sent) {
    Copy(Member member) {
      this(member, new CompletableFuture<>(), new AtomicBoolean());
    }
  }

  /** The members that have stored a block so far, the last failure, and whether any was ENOSPC. */
  private static final class Result {
    final List<Member> having = new ArrayList<>();
    @Nullable Throwable failure;
    boolean full;
  }

  /**
   * A block on its way to its holders.
   *
   * @param storeNanos the longest time that a holder took to store it
   */
  private record Block(
      long id, ByteBuffer data, ChunkSums sums, boolean compacted, AtomicLong storeNanos) {
    Block(long id, ByteBuffer data, ChunkSums sums, boolean compacted) {
      this(id, data, sums, compacted, new AtomicLong());
    }

    void storedIn(long nanos) {
      storeNanos.accumulateAndGet(nanos, Math::max);
    }
  }

  /**
   * Stores a new block on a majority of its holders at least.
   *
   * @param data may be used until this returns and all copies ended
   * @param given the client's checksums, which every holder stores; or none
   * @throws PosixException ENOSPC if too many holders are full, EAGAIN if too many are away
   */
  public WriteBlockReply write(ByteBuffer data, Optional<ChunkSums> given, Deadline deadline)
      throws IOException, InterruptedException {
    return writeTo("", data, given, deadline);
  }

  /** Likewise, under an id that belongs on this member if {@link DirectUploads} finds one. */
  WriteBlockReply writeTo(
      String holder, ByteBuffer data, Optional<ChunkSums> given, Deadline deadline)
      throws IOException, InterruptedException {
    return write(direct.idsOf(holder), data, given, deadline, false)
        .setNextHolder(direct.nextHolder())
        .build();
  }

  /** Likewise, with {@link BlockStore#putCompacted} on each holder, and never down a chain. */
  WriteBlockReply writeCompacted(ByteBuffer data, Deadline deadline)
      throws IOException, InterruptedException {
    return write(_ -> true, data, Optional.empty(), deadline, true).build();
  }

  private WriteBlockReply.Builder write(
      LongPredicate preferred,
      ByteBuffer data,
      Optional<ChunkSums> given,
      Deadline deadline,
      boolean compacted)
      throws IOException, InterruptedException {
    long begin = clock.nanos();
    long id = ids.next(preferred, deadline);
    if (local.member().isEmpty()) { // The members that it knows may all have been replaced.
      throw new PosixException(Errno.EAGAIN, "this node has not caught up with the cluster yet");
    }
    long named = clock.nanos();
    ChunkSums sums = store.sums(given, data);
    Block block = new Block(id, data, sums, compacted);
    long stored =
        local.usesTopology() ? writeToAny(block, deadline) : writeToFixed(block, deadline);
    long copying = clock.nanos() - named;
    host.telemetry().blockWritten(named - begin, copying);
    long storing = Math.min(copying, block.storeNanos.get());
    RequestTimer timer = RequestTimer.current();
    timer.charge(store.isInMemory(id) ? Stage.APPLY : Stage.FSYNC, storing);
    timer.charge(Stage.REPLICATION, copying - storing);
    int disks = store instanceof DiskSet set ? set.disksInParallel() : 0;
    return WriteBlockReply.newBuilder().setBlock(id).setWhere(stored).setDisks(disks);
  }

  /**
   * Writes to the best members, and to the next best in place of each that fails. Members that
   * failed recently, are draining or are out are used only if the others are not enough.
   */
  private long writeToAny(Block block, Deadline deadline) throws IOException, InterruptedException {
    Topology topology = local.topology();
    Ranking ranking = local.ranker.rank(topology, block.id, block.data.remaining());
    long healthy =
        HolderMask.of(
            topology.members(topology.active).stream()
                .filter(member -> isWorthAsking(member, block))
                .toList());
    Deadline limit = later(deadline, clock.deadline(STORE_LIMIT));
    Deadline patience = clock.deadline(STRAGGLER_LIMIT);
    List<Copy> all = new ArrayList<>();
    Result result = new Result();
    long untried = topology.all;
    try {
      do {
        long stored = HolderMask.of(result.having);
        long next =
            topology.choose(
                ranking, topology.replicas - result.having.size(), stored, healthy & untried, 0);
        if (!topology.isEnough(stored | next)) {
          long others = untried & (result.full ? topology.active : topology.all);
          others &= result.having.size() > 1 ? ~topology.inZonesOf(stored) : others;
          next =
              topology.choose(
                  ranking,
                  Math.max(1, topology.replicas - result.having.size()),
                  stored,
                  Topology.narrow(others, topology.active),
                  healthy);
        }
        if (next == 0) {
          break;
        }
        untried &= ~next;
        List<Copy> copies = topology.members(next).stream().map(Copy::new).toList();
        all.addAll(copies);
        start(block, copies, limit);
        // Without a spare replica, one hung member would use up the time of its substitute.
        boolean needsAll = topology.replicas < Placement.REPLICAS_MAX && (healthy & untried) != 0;
        Deadline round = needsAll ? clock.deadline(deadline.left().dividedBy(2)) : deadline;
        collect(copies, more -> topology.isEnough(stored | HolderMask.of(more)), round, result);
      } while (!deadline.passed()
          && (!topology.isEnough(HolderMask.of(result.having)) || !patience.passed()));
      long counted = HolderMask.of(result.having);
      if (topology.replicas < Placement.REPLICAS_MAX && !topology.isEnough(counted)) {
        // Where all members are slow, a copy that missed its round may have finished since.
        List<Copy> late =
            all.stream().filter(copy -> !result.having.contains(copy.member)).toList();
        collect(late, more -> topology.isEnough(counted | HolderMask.of(more)), deadline, result);
      }
    } finally {
      release(all, limit);
    }
    if (!topology.isEnough(HolderMask.of(result.having))) {
      throw result.having.size() > 1
          ? refusal(result.failure, "one zone")
          : refusal(result.failure, result.having.size(), topology.replicas);
    }
    return HolderMask.of(result.having);
  }

  /** A member that was just too full for file data may still take a compacted block. */
  private boolean isWorthAsking(Member member, Block block) {
    return !isLeftOut(member) || (block.compacted && !isSuspect(member));
  }

  private void start(Block block, List<Copy> copies, Deadline limit) {
    for (Copy copy : copies) {
      host.threads().start("copy to " + copy.member.getName(), () -> store(block, copy, limit));
    }
  }

  /** Writes to the members that the block's id determines. */
  private long writeToFixed(Block block, Deadline deadline)
      throws IOException, InterruptedException {
    List<Member> holders = placement.of(block.id, catalog.configuration());
    List<Member> asked = holders.stream().filter(member -> isWorthAsking(member, block)).toList();
    if (!isEnough(asked, holders)) {
      leftOutUntil.clear(); // better to ask those who failed than to fail
      asked = holders;
    }
    if (chain.isPresent() && !block.compacted) {
      return send(chain.get(), block, asked, holders);
    }
    List<Copy> copies = asked.stream().map(Copy::new).toList();
    Deadline limit = later(deadline, clock.deadline(STORE_LIMIT));
    try {
      start(block, copies, limit);
      Result result = new Result();
      collect(copies, having -> isEnough(having, holders), deadline, result);
      if (!isEnough(result.having, holders)) {
        discard(block.id, result.having, result.failure);
        throw refusal(result.failure, result.having.size(), holders.size());
      }
      return HolderMask.of(result.having);
    } finally {
      release(copies, limit);
    }
  }

  /**
   * Who must get a block before a file refers to it. One that joins copies what files have, and
   * counts from then on: of a block that was written before and is in none yet it knows nothing.
   * One that refused a moment ago is asked all the same: in another moment it may count.
   */
  List<Member> lacking(long id, long where) {
    if (!onAll) {
      return List.of();
    }
    Configuration members = catalog.configuration();
    HolderMask mask = new HolderMask(placement, false);
    long left = mask.among(where, members);
    boolean tooLate = left == 0 || id < catalog.blockFloor() || catalog.blockLength(id) > 0;
    if (tooLate || mask.isComplete(left, members)) {
      return List.of();
    }
    return placement.of(id, members).stream()
        .filter(member -> !HolderMask.has(left, member))
        .filter(member -> !member.getLearner() || !isSuspect(member))
        .toList();
  }

  /**
   * Stores a block on more members; those that are only coming to be can be done without.
   *
   * @return where of these it is then
   */
  long copy(long id, ByteBuffer data, List<Member> members) throws IOException {
    ChunkSums sums = store.sums(Optional.empty(), data);
    List<Member> having = new ArrayList<>();
    for (Member member : members) {
      if (member.getName().equals(cluster.self()) && store.has(id)) {
        having.add(member); // to store it again may take a buffer, while the data holds one
        continue;
      }
      Copy copy = new Copy(member);
      store(
          new Block(id, data, sums, false),
          copy,
          clock.deadline(member.getLearner() ? STRAGGLER_LIMIT : STORE_LIMIT));
      if (copy.stored.state() == Future.State.SUCCESS) {
        having.add(member);
      } else if (member.getLearner()) {
        leaveOut(member, copy.stored.exceptionNow());
      } else {
        throw refusal(copy.stored.exceptionNow(), having.size(), members.size());
      }
    }
    return HolderMask.of(having);
  }

  /** Down the chain: where the block is then. */
  private long send(CopyChain down, Block block, List<Member> asked, List<Member> holders)
      throws IOException, InterruptedException {
    List<String> order = CopyChain.order(cluster.self(), asked);
    StoredBlock stored = down.store(block.id, block.data, block.sums, order);
    block.storedIn(stored.getStoreNanos());
    List<Member> having =
        asked.stream().filter(member -> stored.getOnList().contains(member.getName())).toList();
    if (having.size() < asked.size()) {
      PosixException failure = PosixException.of(stored.getFault());
      String first = order.get(having.size()); // those behind it were not asked
      asked.stream()
          .filter(member -> member.getName().equals(first))
          .forEach(member -> leaveOut(member, failure));
      if (!isEnough(having, holders)) {
        discard(block.id, having, failure);
        throw refusal(failure, having.size(), holders.size());
      }
    }
    return HolderMask.of(having);
  }

  /**
   * Deletes the replicas of a block that a full member rejected. Its id was never returned. A cache
   * rejects blocks all the time, and they would otherwise displace files until the floor passes
   * them.
   */
  private void discard(long id, List<Member> having, @Nullable Throwable failure)
      throws InterruptedException {
    if (!onAll || !(failure instanceof PosixException full && full.errno() == Errno.ENOSPC)) {
      return;
    }
    StoreBlock call = StoreBlock.newBuilder().setBlock(id).setDiscard(true).build();
    for (Member member : having) {
      try {
        if (member.getName().equals(cluster.self())) {
          store.delete(id);
        } else {
          Header.Builder request = Header.newBuilder().setBlockCall(call.toByteString());
          cluster.peer(member.getName()).call(request, clock.deadline(STRAGGLER_LIMIT)).close();
        }
      } catch (IOException e) {
        log.debug("cannot discard block {} on {}: {}", id, member.getName(), e.toString());
      }
    }
  }

  /** True if a block that these have may be referred to. */
  private boolean isEnough(List<Member> having, List<Member> holders) {
    return onAll
        ? !having.isEmpty()
            && holders.stream().allMatch(holder -> holder.getLearner() || having.contains(holder))
        : having.size() > holders.size() / 2;
  }

  private void store(Block block, Copy copy, Deadline limit) {
    String name = copy.member.getName();
    try {
      if (!name.equals(cluster.self())) {
        StoreBlock call =
            StoreBlock.newBuilder().setBlock(block.id).setCompacted(block.compacted).build();
        Header.Builder request =
            Header.newBuilder()
                .setBlockCall(call.toByteString())
                .setChunkBytes(block.sums.chunkBytes())
                .addAllChunkCrcs(block.sums.crcs());
        RpcClient peer = cluster.peer(name);
        int lane = peer.bulkLane();
        RpcClient.Call sent = peer.begin(lane, request, block.data.duplicate(), limit);
        copy.sent.set(true);
        try (Frame answer = sent.await()) {
          block.storedIn(StoredBlock.parseFrom(answer.header().getBlockCall()).getStoreNanos());
        } catch (LostException e) {
          if (limit.passed()) {
            peer.drop(lane); // Its other end may be gone.
          }
          throw e;
        }
      } else if (block.compacted) {
        store.putCompacted(block.id, block.data.duplicate(), block.sums);
      } else {
        long begin = clock.nanos();
        store.put(block.id, block.data.duplicate(), block.sums);
        block.storedIn(clock.nanos() - begin);
      }
      copy.stored.complete(true);
    } catch (IOException | RuntimeException e) {
      copy.stored.completeExceptionally(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      copy.stored.completeExceptionally(e);
    }
  }

  /** Waits for all copies, but for those beyond a majority not longer than a slow disk explains. */
  private void collect(
      List<Copy> copies, Predicate<List<Member>> enough, Deadline deadline, Result result)
      throws InterruptedException {
    long begin = clock.nanos();
    Deadline usual = clock.deadline(STRAGGLER_LIMIT);
    awaitEnough(copies, enough, deadline);
    // Where all are slow, the last one is no straggler.
    Deadline patience = later(usual, clock.deadline(Duration.ofNanos((clock.nanos() - begin) / 4)));
    for (Copy copy : copies) {
      try {
        clock.await(copy.stored, deadline.leftAtMost(patience.left()));
        result.having.add(copy.member);
      } catch (ExecutionException | TimeoutException e) {
        result.failure = e.getCause() == null ? e : e.getCause();
        result.full |=
            result.failure instanceof PosixException posix && posix.errno() == Errno.ENOSPC;
        leaveOut(copy.member, result.failure);
      }
    }
  }

  /** Until enough have the block, or too many have failed: sent again, it would be no faster. */
  private void awaitEnough(List<Copy> copies, Predicate<List<Member>> enough, Deadline deadline)
      throws InterruptedException {
    if (enough.test(List.of())) {
      return;
    }
    CompletableFuture<Boolean> decided = new CompletableFuture<>();
    for (Copy copy : copies) {
      copy.stored.whenComplete(
          (stored, failure) -> {
            if (enough.test(members(copies, state -> state == Future.State.SUCCESS))
                || !enough.test(members(copies, state -> state != Future.State.FAILED))) {
              decided.complete(true);
            }
          });
    }
    // One that is no member any more is not needed by the next attempt.
    while (!decided.isDone()
        && !deadline.passed()
        && copies.stream().allMatch(copy -> local.topology().bit(copy.member.getId()) != 0)) {
      // Each copy reports its own result.
      Waits.succeeds(clock, decided, deadline.leftAtMost(STRAGGLER_LIMIT));
    }
  }

  private static List<Member> members(List<Copy> copies, Predicate<Future.State> which) {
    return copies.stream()
        .filter(copy -> which.test(copy.stored.state()))
        .map(Copy::member)
        .toList();
  }

  private static Deadline later(Deadline one, Deadline other) {
    return one.atNanos() > other.atNanos() ? one : other;
  }

  private static PosixException refusal(@Nullable Throwable failure, int having, int holders) {
    return refusal(failure, having + " of " + holders + " replicas");
  }

  private static PosixException refusal(@Nullable Throwable failure, String having) {
    if (failure instanceof PosixException posix && posix.errno() == Errno.ENOSPC) {
      return posix;
    }
    return new PosixException(
        Errno.EAGAIN,
        "cannot write the block: only %s stored it: %s"
            .formatted(having, Failures.describe(failure)));
  }

  private boolean isLeftOut(Member member) {
    String name = member.getName();
    if (name.equals(cluster.self())) {
      return false;
    }
    Long until = leftOutUntil.get(name);
    return (until != null && clock.nanos() < until) || isSuspect(member);
  }

  private boolean isSuspect(Member member) {
    return BlockReader.isSuspect(cluster, member.getName());
  }

  private void leaveOut(Member member, @Nullable Throwable failure) {
    if (!(failure instanceof PosixException) && !member.getName().equals(cluster.self())) {
      BlockReader.markFailed(cluster, member.getName());
    }
    if (leftOutUntil.put(member.getName(), clock.nanos() + LEFT_OUT.toNanos()) == null) {
      log.info("cannot write blocks to {}: {}", member.getName(), Failures.describe(failure));
    }
  }

  /** The caller takes the data's memory back: no copy may still be reading it. */
  private void release(List<Copy> copies, Deadline limit) throws InterruptedException {
    for (Copy copy : copies) {
      // Closing the connections for a block that has left would only fail other writers.
      if (copy.stored.isDone() || copy.sent.get()) {
        continue;
      }
      try {
        cluster.peer(copy.member.getName()).dropBulk();
        clock.await(copy.stored, later(limit, clock.deadline(STORE_LIMIT)).left().plusSeconds(1));
      } catch (IOException | ExecutionException e) {
        // It ended, which is all that matters here.
      } catch (TimeoutException e) {
        log.warn("a block transfer to {} is stuck", copy.member.getName());
      }
    }
  }
}

package io.sandstore.node.internal.eviction;

import io.sandstore.component.EvictionPolicy;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.CacheFiles.CacheFile;
import io.sandstore.namespace.CommandCheck;
import io.sandstore.namespace.internal.CacheSpace;
import io.sandstore.namespace.internal.CacheSpace.Fill;
import io.sandstore.namespace.internal.CacheSpace.Kind;
import io.sandstore.namespace.internal.CacheSpace.Resource;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.node.internal.admission.Budget;
import io.sandstore.node.internal.maintenance.PeriodicJob;
import io.sandstore.node.internal.peer.StatusPoll;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.CacheUse;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Header;
import io.sandstore.wire.MakeRoom;
import io.sandstore.wire.Member;
import io.sandstore.wire.MutateOrBuilder;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReapOrphans;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes files that are marked as a cache out of it, on the one member that coordinates: those whose
 * time is over, and, where more is used than should be or a writer found no room, those that the
 * {@link EvictionPolicy} ranks highest, down to one step below the mark. So do files that have lost
 * a block. Each goes by a command that says what was chosen, and that the state machine checks.
 *
 * <p>What was used when is known approximately ({@link CacheUses}); nodes tell each other of it, so
 * that the next primary knows, too. Files that are open go last. {@link CachePressure} decides how
 * much must go.
 *
 * <p>A round runs once in {@link #EVERY} and for a writer that finds no room. It continues the walk
 * over the names where the last one stopped, so in a large namespace it evicts the highest ranks of
 * a sample. Bounds: {@link #PAGE} names under the lock at a time and {@link #CHOSEN_MAX} files per
 * round.
 */
public final class Evictor extends PeriodicJob {

  private static final Logger log = LoggerFactory.getLogger(Evictor.class);
  private static final Duration EVERY = Duration.ofSeconds(5);
  private static final Duration LIMIT = Duration.ofSeconds(10);
  private static final Duration TELL_LIMIT = Duration.ofSeconds(1);

  /** When metadata is scarce, any directory that has been empty for this long may go. */
  private static final Duration ABANDONED = Duration.ofMinutes(1);

  /** So long it takes until all members have deleted it where there is no room. */
  private static final Duration DELETION = Duration.ofMillis(250);

  /** Memory is reusable as soon as a member has applied the eviction. */
  private static final Duration DELETION_IN_MEMORY = Duration.ofMillis(50);

  /** For a writer that finds no room, before it tries again. */
  private static final Duration ROOM_PAUSE = Duration.ofMillis(20);

  /** Between the attempts of a request to start its round. */
  private static final Duration TURN_PAUSE = Duration.ofMillis(5);

  /** Rounds that follow each other without a pause while each evicts as much as it may. */
  private static final int ROUNDS_MAX = 16;

  /** Deleted in one period above the high mark. Their space returns only in the background. */
  private static final int UNDO_SNAPSHOTS_MAX = 4;

  private static final int IN_USE_MS = 1000;
  private static final int PAGE = 2048;
  private static final int CHOSEN_MAX = 4096;

  /** A closed file counts as open for 30 s, so sparing all would let a busy quota fill up. */
  private static final int SPARED_MAX = 32;

  /** Pages of a round that only looks for expired files. */
  private static final int EXPIRY_PAGES = 16;

  /** Pages of a round that needs space. For a waiting writer it continues until it has a file. */
  private static final int SAMPLE_PAGES = 128;

  private record Candidate(CacheFile file, boolean open, long rank, long idleMs) {
    /** Whom to take first. */
    static final Comparator<Candidate> ORDER =
        Comparator.comparing(Candidate::open)
            .thenComparing(Comparator.comparingLong(Candidate::rank).reversed())
            .thenComparing(Comparator.comparingLong(Candidate::idleMs).reversed())
            .thenComparingLong(candidate -> candidate.file.inode());
  }

  /**
   * Why a round runs.
   *
   * @param full a writer found no room
   * @param quotas those that a waiting command would take above the mark
   * @param spared the inode that this command resizes, or 0
   */
  private record Cause(boolean full, List<Fill> quotas, long spared) {
    static final Cause PERIOD = new Cause(false, List.of(), 0);
    static final Cause FULL = new Cause(true, List.of(), 0);
  }

  /** A search that failed above the mark is repeated once the limit itself is in the way. */
  private record Search(Resource quota, boolean overLimit) {
    Search(Fill fill) {
      this(fill.resource(), fill.used() > fill.limit());
    }
  }

  private final Host host;
  private final Cluster cluster;
  private final CommandLog commands;
  private final CacheSpace namespace;
  private final BlockPlane blocks;
  private final CacheUses uses;
  private final NodeConfig.Cache config;
  private final EvictionPolicy policy;
  private final Semaphore turn = new Semaphore(1, true);
  private final CachePressure pressure;
  private final EmptiedDirectories emptied;

  /** Quotas with nothing to evict. Their writers do not search again until the next period. */
  private final Set<Search> exhausted = ConcurrentHashMap.newKeySet();

  private final AtomicBoolean rejectedForSpace = new AtomicBoolean();
  private final AtomicLong expired = new AtomicLong();
  private final AtomicLong evicted = new AtomicLong();
  private final AtomicLong bytes = new AtomicLong();
  private final boolean inMemory;
  private final MemberClocks clocks;
  private final ExpiryClock date;
  private final CacheSurvey survey = new CacheSurvey();
  private CacheFiles.Position cursor = CacheFiles.Position.BEGIN;

  /** True from a writer's failed search for files to evict until the next eviction. */
  private volatile boolean nothingToEvict;

  /** The deadline of the request that waits for the current round. Guarded by {@link #turn}. */
  private Optional<Deadline> waiter = Optional.empty();

  public Evictor(
      Host host,
      Cluster cluster,
      CommandLog commands,
      CacheSpace namespace,
      BlockPlane blocks,
      Budget budget,
      CacheUses uses,
      StatusPoll<List<NodeStatus>> otherNodes,
      NodeConfig.Cache config,
      EvictionPolicy policy,
      boolean inMemory) {
    super("eviction", host.clock(), EVERY);
    this.inMemory = inMemory;
    this.host = host;
    this.cluster = cluster;
    this.commands = commands;
    this.namespace = namespace;
    this.blocks = blocks;
    this.uses = uses;
    this.config = config;
    this.policy = new GuardedPolicy(policy);
    this.pressure =
        new CachePressure(clock, namespace, blocks, budget, config.highPercent(), inMemory);
    this.emptied = new EmptiedDirectories(clock, namespace);
    this.clocks = new MemberClocks(clock, otherNodes);
    this.date = new ExpiryClock(clock, clocks, namespace::dateMs);
  }

  public CacheUses uses() {
    return uses;
  }

  /** Files that went because their time was over, by this node since it started. */
  public long expired() {
    return expired.get();
  }

  /** Files that went to make room. */
  public long evicted() {
    return evicted.get();
  }

  /** Returns true if a writer that finds no space can expect to get some. Thread-safe. */
  public boolean evictsForWriters() {
    return config.evict() && !nothingToEvict && namespace.hasCache();
  }

  /** Of both. */
  public long bytes() {
    return bytes.get();
  }

  @Override
  protected void step() throws IOException, InterruptedException {
    date.observe();
    if (namespace.hasCache()) {
      uses.begin();
      tell();
      if (commands.coordinates()) {
        clocks.poll();
        evictPeriodically();
      }
      if (inMemory
          && config.evict()
          && !blocks.degraded().isEmpty()
          && !blocks.health().complete()) {
        askForRoom(
            Duration.ZERO, clock.deadline(LIMIT)); // This member is too full to become ready.
      }
    }
    // On every node, because only the one that rejected a block knows of it.
    boolean full = rejectedForSpace.getAndSet(false);
    releasePartialUploads(full);
    releaseUndoSnapshots(full);
  }

  /** Usually runs at the high mark, before a writer finds no space. */
  private void releaseUndoSnapshots(boolean full) throws IOException, InterruptedException {
    if (!(full || commands.coordinates()) || namespace.yieldingSnapshots(false).isEmpty()) {
      return;
    }
    List<DeleteSnapshot> snapshots = full ? namespace.yieldingSnapshots(false) : oldestThatHelp();
    if (snapshots.isEmpty()) {
      return;
    }
    log.info("deleting {} undo snapshots of promotions, because space is short", snapshots.size());
    for (DeleteSnapshot snapshot : snapshots) {
      // It may be gone already.
      var _ =
          cluster.mutate(
              Command.newBuilder().setDeleteSnapshot(snapshot).build(), clock.deadline(LIMIT));
    }
  }

  private List<DeleteSnapshot> oldestThatHelp() throws IOException, InterruptedException {
    turn.acquire();
    try {
      Map<Resource, Long> needs = pressure.needs(false);
      boolean heap = needs.containsKey(Resource.HEAP);
      return heap || needs.containsKey(Resource.BLOCKS)
          ? namespace.yieldingSnapshots(!heap).stream().limit(UNDO_SNAPSHOTS_MAX).toList()
          : List.of();
    } finally {
      turn.release();
    }
  }

  private void releasePartialUploads(boolean full) throws IOException, InterruptedException {
    List<Long> uploads = namespace.takeObstructingUploads(full);
    if (!uploads.isEmpty() && (full || commands.coordinates())) {
      ReapOrphans.Builder op = ReapOrphans.newBuilder().addAllPartialUploads(uploads);
      Responses.check(
          cluster.mutate(Command.newBuilder().setReapOrphans(op).build(), clock.deadline(LIMIT)));
    }
  }

  /** Says to the others what was used here: whoever evicts next should know. */
  private void tell() {
    CacheUse use = uses.take();
    if (use.getReadCount() + use.getOpenCount() == 0) {
      return;
    }
    Header.Builder message = Header.newBuilder().setCacheUse(use);
    for (Member member : namespace.configuration().getMembersList()) {
      if (!member.getName().equals(cluster.self())) {
        host.threads().start("uses to " + member.getName(), () -> tell(member.getName(), message));
      }
    }
  }

  private void tell(String name, Header.Builder message) {
    try {
      cluster.peer(name).call(message.clone(), clock.deadline(TELL_LIMIT)).close();
    } catch (IOException e) {
      // It knows a little less.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // --- For those who find no room ---

  /**
   * Runs something; where it finds no room, and this node is told to evict, once more when there
   * may be some, until the deadline or until nothing is left to take.
   */
  public <T> T whereRoomIsMade(Deadline deadline, BlockingCall<T> attempt)
      throws IOException, InterruptedException {
    while (true) {
      long begin = clock.nanos();
      try {
        return attempt.run();
      } catch (PosixException e) {
        if (e.errno() == Errno.ENOSPC) {
          rejectedForSpace.set(true);
        }
        if (e.errno() != Errno.ENOSPC
            || !config.evict()
            || !askForRoom(Duration.ofNanos(clock.nanos() - begin), deadline)) {
          throw e;
        }
      }
    }
  }

  /** False if nothing was taken. */
  private boolean askForRoom(Duration attempt, Deadline deadline) throws InterruptedException {
    if (deadline.left().compareTo(ROOM_PAUSE) <= 0) {
      return false;
    }
    try {
      switch (commands.commands()) {
        case Route.Here() -> makeRoom(attempt);
        case Route.At(String name) ->
            cluster
                .peer(name)
                .call(
                    Header.newBuilder()
                        .setMakeRoom(MakeRoom.newBuilder().setAttemptMs((int) attempt.toMillis())),
                    clock.deadline(deadline.left()))
                .close();
        case Route.Nobody(String why) -> log.debug("no primary to evict files: {}", why);
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOSPC) {
        return false;
      }
    } catch (IOException e) {
      log.debug("eviction failed: {}", e.toString());
    }
    clock.sleep(ROOM_PAUSE); // deleting it takes a moment
    return true;
  }

  /**
   * Takes something out of the cache, where that is done; returns when it is on its way.
   *
   * @param attempt how long ago the rejected write began
   * @throws PosixException ENOSPC if there is nothing to take
   */
  public void makeRoom(Duration attempt) throws IOException, InterruptedException {
    long begin = clock.nanos() - attempt.toNanos();
    Duration deletion = inMemory ? DELETION_IN_MEMORY : DELETION;
    turn.acquire();
    try {
      if (!pressure.evictedAfter(begin - deletion.toNanos())
          && (!namespace.hasCache() || round(pressure.needs(true), Cause.FULL) == 0)) {
        nothingToEvict = true;
        throw new PosixException(Errno.ENOSPC, "no space left, and no cache file to evict");
      }
    } finally {
      turn.release();
    }
  }

  /**
   * Evicts before a command takes a quota above the high mark. Afterwards would be too late: EDQUOT
   * is an outcome, which a retry only repeats. Does nothing except on the primary.
   */
  public void makeRoomInQuotas(MutateOrBuilder request, Deadline deadline)
      throws InterruptedException {
    while (!scarceQuotas(request).isEmpty() && commands.coordinates() && !deadline.passed()) {
      if (turn.tryAcquire()) {
        try {
          evictForQuotas(request, deadline);
        } catch (IOException e) {
          log.debug("eviction failed: {}", e.toString()); // The command may still fit.
        } finally {
          turn.release();
        }
        return;
      }
      clock.sleep(deadline.leftAtMost(TURN_PAUSE));
    }
  }

  private void evictForQuotas(MutateOrBuilder request, Deadline deadline)
      throws IOException, InterruptedException {
    List<Fill> scarce = scarceQuotas(request);
    Cause cause = new Cause(false, scarce, Operations.of(request.getCommand()).resizedInode());
    waiter = Optional.of(deadline);
    try {
      if (!scarce.isEmpty() && round(pressure.excess(scarce), cause) == 0) {
        scarce.stream().map(Search::new).forEach(exhausted::add);
      }
    } finally {
      waiter = Optional.empty();
    }
  }

  private List<Fill> scarceQuotas(MutateOrBuilder request) {
    List<Fill> fills = namespace.quotasAfter(request);
    return fills.isEmpty()
        ? fills
        : fills.stream()
            .filter(fill -> pressure.isScarce(fill) && !exhausted.contains(new Search(fill)))
            .toList();
  }

  private void evictPeriodically() throws IOException, InterruptedException {
    exhausted.clear();
    boolean more = true;
    for (int rounds = 0; more && rounds < ROUNDS_MAX; rounds++) {
      turn.acquire();
      try {
        more = round(pressure.needs(false), Cause.PERIOD) >= CHOSEN_MAX;
        emptied.removeDue(directories -> propose(directories, false));
      } finally {
        turn.release();
      }
    }
  }

  // --- One round ---

  /**
   * Evicts what is due.
   *
   * @return how many files went
   */
  private long round(Map<Resource, Long> needs, Cause cause)
      throws IOException, InterruptedException {
    if (!namespace.hasCache()) {
      return 0;
    }
    boolean full = cause.full;
    List<CacheFile> over = new ArrayList<>();
    List<Evict.Entry> lost = new ArrayList<>();
    boolean mayBeLost = !full && inMemory && namespace.underReplicatedCount() > 0;
    List<Candidate> chosen = walk(over, lost, mayBeLost, needs, full);
    chosen.removeIf(candidate -> candidate.file.inode() == cause.spared);
    over.forEach(file -> pressure.subtract(file, needs));
    long files = evict(over.stream().map(file -> file.entry(isOpen(file))).toList(), true);
    expired.addAndGet(files);
    // Lost files free space too. If that is too little, the next round takes more.
    long room = evict(lost.isEmpty() ? enough(chosen, needs, cause) : lost, false);
    evicted.addAndGet(room);
    if (room > 0) {
      nothingToEvict = false;
    }
    return files + room;
  }

  private boolean isLost(CacheFile file) {
    return namespace.blockWithoutReplica(file.inode()).stream().anyMatch(blocks::isLost);
  }

  private boolean isOpen(CacheFile file) {
    return uses.isOpen(file.inode());
  }

  /** Looks at the next names; those to take first, in no order, if any are wanted. */
  private List<Candidate> walk(
      List<CacheFile> over,
      List<Evict.Entry> lost,
      boolean mayBeLost,
      Map<Resource, Long> needs,
      boolean full) {
    PriorityQueue<Candidate> first = new PriorityQueue<>(Candidate.ORDER.reversed());
    date.observe();
    long now = date.nowMs();
    long certain = date.certainMs();
    boolean metadata =
        needs.keySet().stream()
            .anyMatch(need -> need.kind() == Kind.HEAP || need.kind() == Kind.QUOTA_FILES);
    long emptyBefore = metadata ? certain - ABANDONED.toMillis() : 0;
    // A quota is free as soon as the name is gone, so files that were just used can stay open.
    long inUseMs =
        needs.containsKey(Resource.BLOCKS) || needs.containsKey(Resource.HEAP) ? 0 : IN_USE_MS;
    long epoch = commands.standing().epoch();
    if (!full && !metadata && !mayBeLost && survey.nothingIsDue(epoch, certain, !needs.isEmpty())) {
      return new ArrayList<>();
    }
    int pagesMax = !needs.isEmpty() || mayBeLost ? SAMPLE_PAGES : EXPIRY_PAGES;
    boolean fromStart = cursor.equals(CacheFiles.Position.BEGIN);
    long firstSeen = 0;
    for (int pages = 0; isRunning() && (pages < pagesMax || (full && firstSeen == 0)); pages++) {
      if (cursor.equals(CacheFiles.Position.BEGIN)) {
        survey.begin(namespace.nextChange(), epoch);
      }
      CacheFiles.Page page = namespace.cacheFiles(cursor, PAGE, emptyBefore);
      survey.add(page);
      for (CacheFile file : page.files()) {
        if (firstSeen == file.inode()) {
          return new ArrayList<>(first); // once around
        }
        firstSeen = firstSeen == 0 ? file.inode() : firstSeen;
        if (file.isOver(certain)) {
          if (over.size() < CHOSEN_MAX) {
            over.add(file);
          }
        } else if (mayBeLost && lost.size() < CHOSEN_MAX && isLost(file)) {
          lost.add(file.entry(false));
        } else if (pressure.helps(file, needs)) {
          long idle = Math.clamp(now - file.changedMs(), 0, uses.idleMs(file.inode()));
          long rank = policy.rank(file.size(), idle);
          first.add(new Candidate(file, isOpen(file) || idle < inUseMs, rank, idle));
          if (first.size() > CHOSEN_MAX) {
            first.remove();
          }
        }
      }
      cursor = page.next().orElse(CacheFiles.Position.BEGIN);
      if (page.next().isEmpty()) {
        if (fromStart) {
          break;
        }
        fromStart = true;
      }
    }
    return new ArrayList<>(first);
  }

  /**
   * Chooses the files to evict. Other files can keep a quota or the heap above the mark whatever is
   * evicted, so files in use go only for block space, or for a writer that would fail otherwise.
   */
  private List<Evict.Entry> enough(List<Candidate> chosen, Map<Resource, Long> needs, Cause cause) {
    chosen.sort(Candidate.ORDER);
    List<Evict.Entry> entries = new ArrayList<>();
    Deque<Candidate> inUse = new ArrayDeque<>();
    for (Candidate candidate : chosen) {
      if (!cause.full && !needs.containsKey(Resource.BLOCKS) && isInUse(candidate)) {
        inUse.add(candidate);
      } else {
        takeIfNeeded(candidate, needs, entries);
      }
    }
    while (!cause.quotas.isEmpty() && inUse.size() > SPARED_MAX) {
      takeIfNeeded(inUse.removeFirst(), needs, entries);
    }
    Map<Resource, Long> urgent = pressure.stillOverLimit(cause.quotas, needs);
    inUse.forEach(candidate -> takeIfNeeded(candidate, urgent, entries));
    return entries;
  }

  private void takeIfNeeded(Candidate candidate, Map<Resource, Long> needs, List<Evict.Entry> to) {
    if (pressure.helps(candidate.file, needs)) {
      pressure.subtract(candidate.file, needs);
      to.add(candidate.file.entry(candidate.open));
    }
  }

  private boolean isInUse(Candidate candidate) {
    return candidate.open || Math.abs(date.nowMs() - candidate.file.changedMs()) < EVERY.toMillis();
  }

  private long evict(List<Evict.Entry> entries, boolean over)
      throws IOException, InterruptedException {
    long bytesBefore = bytes.get();
    long files = propose(entries, over);
    if (files > 0) {
      log.debug("evicted {} files from the cache", files);
      entries.stream().map(Evict.Entry::getDirectory).distinct().forEach(emptied::add);
      while (namespace.hasClosedOrphans()) {
        propose(Command.newBuilder().setReapOrphans(ReapOrphans.newBuilder().setUnusedSinceMs(1)));
      }
      pressure.evicted(files, bytes.get() - bytesBefore);
    }
    return files;
  }

  /** Returns how many of the entries were removed. */
  private long propose(List<Evict.Entry> entries, boolean over)
      throws IOException, InterruptedException {
    long removed = 0;
    for (int from = 0; from < entries.size(); from += CommandCheck.EVICTED_MAX) {
      int to = Math.min(entries.size(), from + CommandCheck.EVICTED_MAX);
      Evict.Builder op =
          Evict.newBuilder().addAllEntries(entries.subList(from, to)).setExpired(over);
      Outcome outcome = propose(Command.newBuilder().setEvict(op));
      removed += outcome.getValue();
      bytes.addAndGet(outcome.getEvictedBytes());
    }
    return removed;
  }

  private Outcome propose(Command.Builder command) throws IOException, InterruptedException {
    Duration limit = waiter.map(deadline -> deadline.leftAtMost(LIMIT)).orElse(LIMIT);
    return Responses.check(cluster.mutate(command.build(), clock.deadline(limit)));
  }
}

package io.sandstore.block;

import io.sandstore.host.Deadline;
import io.sandstore.replication.BlockCensus;
import io.sandstore.replication.BlockUsage;
import io.sandstore.replication.Catalog;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Finds the blocks that should move to this member: from draining members, into a further zone, or
 * for balance. It scans the catalog only if the census shows that there are some. One thread calls
 * {@link #run}; {@link #bytesToMove} is thread-safe.
 */
final class Rebalancer {
  /** Membership changes within this time are handled together, so that no block moves twice. */
  private static final Duration SETTLE = Duration.ofSeconds(15);

  /** The growth of the imbalance since the last complete pass that starts another one. */
  private static final double TOLERANCE = 0.05;

  private static final Duration POLL = Duration.ofSeconds(2);
  private static final Duration RETRY = Duration.ofSeconds(30);
  private static final int PAGE = 512;
  private static final Duration PAGE_PAUSE = Duration.ofMillis(5);
  private static final int BATCH_BLOCKS_MAX = 256;

  /** A pass is repeated before {@link #RETRY} only if it moved blocks or this has changed. */
  private record Situation(long misplacedBlocks, long unavailable, boolean balancing) {}

  private final LocalMember local;
  private final BlockMover mover;
  private final MoveThrottle throttle;
  private final PeerSpace peers;
  private final SurplusCopies surplus;
  private final Standstill standstill;
  private volatile Configuration members = Configuration.getDefaultInstance();

  /** The imbalance that moves to this member cannot remove. */
  private volatile double residual;

  /** True from a pass's first move until a pass leaves nothing undone. */
  private volatile boolean unfinished;

  private boolean stalled;
  private Deadline settled;
  private Deadline retry;
  private @Nullable Situation fruitless;

  Rebalancer(
      LocalMember local,
      BlockFetcher fetcher,
      PeerSpace peers,
      SurplusCopies surplus,
      long bytesPerSecond) {
    this.local = local;
    this.mover = new BlockMover(local, fetcher, surplus);
    this.throttle = new MoveThrottle(local, bytesPerSecond);
    this.peers = peers;
    this.surplus = surplus;
    this.standstill = new Standstill(local.clock);
    this.settled = local.clock.deadline(SETTLE);
    this.retry = settled;
  }

  long bytesToMove() {
    if (!local.usesTopology()) {
      return 0;
    }
    Topology topology = local.topology();
    MoveBacklog backlog = backlog(topology);
    return backlog.misplacedBytes()
        + (needsBalancing(topology, backlog)
            ? Math.max(unfinished ? 1 : 0, backlog.deficitBytes())
            : 0);
  }

  private MoveBacklog backlog(Topology topology) {
    return MoveBacklog.of(topology, local.catalog.census(), topology.bit(local.id));
  }

  private boolean needsBalancing(Topology topology, MoveBacklog backlog) {
    double tolerated = TOLERANCE + (topology.configuration.equals(members) ? residual : 0);
    return local.ranker.isStable() && (unfinished || backlog.imbalance() > tolerated);
  }

  void run() {
    try {
      while (local.running) {
        local.clock.sleep(POLL);
        if (local.catalog.movesBlocks() && local.cluster.hasReplayed()) {
          Chore.attempt("rebalancing", this::round);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void round() throws IOException, InterruptedException {
    Topology topology = local.topology();
    if (!topology.configuration.equals(members)) {
      residual = 0;
      members = topology.configuration;
      settled = local.clock.deadline(SETTLE);
      fruitless = null;
      throttle.expectRepair();
    }
    if ((topology.bit(local.id) & topology.active) == 0) {
      unfinished = false;
    } else if (settled.passed()) {
      finishInterruptedMoves(topology);
      MoveBacklog backlog = backlog(topology);
      residual = Math.min(residual, backlog.imbalance());
      // Moves wait for repair, so its progress counts too.
      long repairs =
          backlog.misplacedBlocks() == 0 ? 0 : local.catalog.census().underReplicated().blocks();
      stalled = standstill.observe(topology, backlog.misplacedBlocks() + repairs);
      boolean balancing = needsBalancing(topology, backlog);
      if (backlog.misplacedBlocks() > 0 || balancing) {
        scan(
            topology,
            new Situation(backlog.misplacedBlocks(), peers.unavailable(topology), balancing));
      }
    }
  }

  private void finishInterruptedMoves(Topology topology) throws IOException, InterruptedException {
    boolean before = unfinished;
    Pass pass = new Pass(topology, 0, true);
    pass.visit(
        surplus.takeUnrecorded().stream().flatMap(block -> local.row(block).stream()).toList());
    pass.flush();
    unfinished = before;
  }

  private void scan(Topology topology, Situation situation)
      throws IOException, InterruptedException {
    if (situation.equals(fruitless) && !retry.passed()) {
      return;
    }
    Pass pass = new Pass(topology, situation.unavailable, situation.balancing);
    long end = local.catalog.lastBlock();
    long pages = 0;
    for (long at = 0; at < end && pass.isCurrent(); pages++) {
      List<Catalog.Row> page = local.catalog.rowsAfter(at, PAGE);
      at = page.isEmpty() ? end : page.getLast().block();
      pass.visit(page);
      local.clock.sleep(PAGE_PAUSE);
    }
    pass.flush();
    if (situation.balancing && pass.isCurrent() && pass.moved == pass.planned) {
      // Under-replicated blocks were skipped, so the imbalance that they cause is not final.
      residual = pass.skipped ? residual : backlog(topology).imbalance();
      unfinished = false;
    }
    fruitless = pass.moved == 0 ? situation : null;
    retry = local.clock.deadline(RETRY.plus(PAGE_PAUSE.multipliedBy(10 * pages)));
  }

  /** Collects this member's moves into batches, for as long as the membership stays the same. */
  private final class Pass {
    private final Topology topology;
    private final long unavailable;
    private final long own;
    private final boolean balancing;
    private final List<BlockMover.Task> batch = new ArrayList<>();
    private long cost;
    long planned;
    long moved;
    boolean skipped;

    /**
     * @param balancing false to move only misplaced blocks
     */
    Pass(Topology topology, long unavailable, boolean balancing) {
      this.balancing = balancing;
      this.topology = topology;
      this.unavailable = unavailable;
      this.own = topology.bit(local.id);
    }

    boolean isCurrent() {
      return local.running && topology.configuration.equals(local.catalog.configuration());
    }

    void visit(List<Catalog.Row> rows) throws IOException, InterruptedException {
      local.announce(
          rows.stream().filter(this::shouldClearRemoved).map(Catalog.Row::block).toList());
      for (Catalog.Row row : rows) {
        int copies = Long.bitCount(row.where() & topology.counted);
        skipped |= copies > 0 && copies < topology.replicas;
        boolean misplaced =
            MovePlan.isMisplaced(topology, row.where(), BlockUsage.isSmall(row.length()));
        if (!balancing && !misplaced) {
          continue;
        }
        Ranking ranking =
            misplaced && stalled
                ? local.ranker.agreed(topology, row.block())
                : local.ranker.rank(topology, row.block(), row.length());
        skipped |= !ranking.balances;
        long sources = 0;
        for (MovePlan.Move move : MovePlan.of(topology, ranking, row, unavailable)) {
          sources |= move.target() == own ? move.sources() : 0;
        }
        if (sources != 0 && ((row.where() & own) != 0 || local.store.hasRoom(row.length()))) {
          add(new BlockMover.Task(row, sources));
        }
      }
    }

    private boolean shouldClearRemoved(Catalog.Row row) {
      return MovePlan.listsRemovedMember(topology, row.where())
          && Long.lowestOneBit(row.where() & topology.active) == own;
    }

    private void add(BlockMover.Task task) throws IOException, InterruptedException {
      if (balancing) {
        unfinished = true;
      }
      planned++;
      batch.add(task);
      cost += MoveThrottle.cost(task.row(), own);
      if (cost >= throttle.batchCost() || batch.size() == BATCH_BLOCKS_MAX) {
        flush();
      }
    }

    void flush() throws IOException, InterruptedException {
      if (!batch.isEmpty() && isCurrent()) {
        try (var _ = throttle.acquire(cost, receiversOnMachine())) {
          moved += isCurrent() ? mover.move(topology, List.copyOf(batch)) : 0;
        }
      }
      batch.clear();
      cost = 0;
    }

    /** Returns how many members on this machine are well below their share. */
    private int receiversOnMachine() {
      BlockCensus census = local.catalog.census();
      int receivers = 0;
      for (Member member : topology.members(topology.onMachineOf(own))) {
        long deficit = MoveBacklog.of(topology, census, HolderMask.bit(member)).deficitBytes();
        receivers += deficit > throttle.batchCost() ? 1 : 0;
      }
      return receivers;
    }
  }
}

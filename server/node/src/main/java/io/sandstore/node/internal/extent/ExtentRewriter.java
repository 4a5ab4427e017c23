package io.sandstore.node.internal.extent;

import io.sandstore.host.Clock;
import io.sandstore.node.internal.maintenance.PeriodicJob;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BackgroundBudget.Work;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Copies extents into new blocks on the primary, as {@link MergePlanner}, {@link CompactionPlanner}
 * and {@link PackPlanner} choose. The planners take turns on one thread, so they never copy the
 * same bytes concurrently, and one new block is in memory at a time.
 *
 * <p>It keeps no durable state. The new block is durable before a command is proposed, and the
 * command moves only extents that still refer to the copied bytes, so concurrent writes, retries
 * and a change of primary can waste a copy but cannot change a file.
 */
public final class ExtentRewriter extends PeriodicJob {

  private static final Duration CALL_LIMIT = Duration.ofSeconds(20);

  /** A failed merge may leave a block as garbage for minutes, so it must not repeat quickly. */
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(10);

  /** Compaction is urgent once less than one part in this many of the disk is available. */
  private static final int NEARLY_FULL_PARTS = 10;

  private final Cluster cluster;
  private final ExtentView extents;
  private final BlockPlane blocks;
  private final BackgroundBudget budget;
  private final BooleanSupplier active;
  private final MergePlanner merges;
  private final CompactionPlanner compactions;
  private final PackPlanner packs;
  private final AtomicLong merged = new AtomicLong();
  private final AtomicLong compacted = new AtomicLong();

  public ExtentRewriter(
      Clock clock,
      Cluster cluster,
      ExtentView extents,
      BlockPlane blocks,
      BackgroundBudget budget,
      BooleanSupplier primary) {
    super("rewriting extents", clock, Duration.ofSeconds(1));
    this.cluster = cluster;
    this.extents = extents;
    this.blocks = blocks;
    this.budget = budget;
    this.active = () -> isRunning() && primary.getAsBoolean();
    this.merges = new MergePlanner(extents, this::rewrite, active);
    this.compactions =
        new CompactionPlanner(clock, extents, this::rewrite, active, this::logFailure);
    this.packs = new PackPlanner(clock, extents, this::rewrite, active, this::logFailure);
  }

  /** Returns the number of extents that this node has merged since it started. Thread-safe. */
  public long mergedExtents() {
    return merged.get();
  }

  /** Returns the number of partly dead or small blocks that it has rewritten. Thread-safe. */
  public long compactedBlocks() {
    return compacted.get();
  }

  /** Merges first: that frees the blocks of an overwritten file, which compaction would copy. */
  @Override
  protected void step() throws InterruptedException {
    boolean failed = false;
    try {
      if (active.getAsBoolean()) {
        merges.step();
      }
    } catch (IOException | RuntimeException | Error e) {
      logFailure(e);
      failed = true;
    }
    // Also after a failure: on a full disk, only compaction can free space.
    if (active.getAsBoolean()) {
      compactions.step();
    }
    if (active.getAsBoolean()) {
      packs.step();
    }
    if (failed) {
      clock.sleep(AFTER_FAILURE);
    }
  }

  /** Copies, stores and commits one block. Gives up when this node stops being the primary. */
  Rewrite.Result rewrite(Rewrite plan) throws IOException, InterruptedException {
    // Merges and packs are urgent too, because compaction waits for them on this thread.
    try (var _ = budget.begin(isNearlyFull() ? Work.RECLAIM : Work.COMPACT)) {
      return switch (plan.kind()) {
        case MERGE -> merge(plan);
        case COMPACT, PACK -> compact(plan);
      };
    }
  }

  private boolean isNearlyFull() throws IOException {
    BlockPlane.Capacity space = blocks.capacity();
    return space.availableBytes() < space.totalBytes() / NEARLY_FULL_PARTS;
  }

  /** Reads nearby extents of a block together. Fails if any of them is unreadable. */
  private Rewrite.Result merge(Rewrite plan) throws IOException, InterruptedException {
    List<JoinedRange.Part> parts = new ArrayList<>();
    List<Compact.Move> moves = new ArrayList<>();
    int position = 0;
    for (int i = 0; i < plan.sources().size(); i++) {
      SparseBlock source = plan.sources().get(i);
      assert source.liveBytes() == source.end() - source.start() : "a source is one extent";
      position += plan.holeBefore(i);
      parts.add(new JoinedRange.Part(i, source.id(), source.start(), source.liveBytes(), position));
      moves.addAll(source.movesTo(position));
      position += source.liveBytes();
    }
    ByteBuffer data = ByteBuffer.allocate(position);
    for (JoinedRange range : JoinedRange.of(parts)) {
      if (!active.getAsBoolean()) {
        return new Rewrite.Result(0, 0);
      }
      try (Reply bytes = read(range.request())) {
        range.scatter(bytes.payload(), data);
      }
    }
    commit(plan, data, moves);
    merged.addAndGet(parts.size());
    return new Rewrite.Result(parts.size(), 0);
  }

  /**
   * Leaves out the blocks that are unreadable, no longer referenced, or were copied since the scan.
   * A pack can wait, so it fails while a holder is unresponsive.
   */
  private Rewrite.Result compact(Rewrite plan) throws IOException, InterruptedException {
    boolean packing = plan.kind() == Rewrite.Kind.PACK;
    ByteBuffer data = ByteBuffer.allocate(plan.bytesMax());
    List<Compact.Move> moves = new ArrayList<>();
    int copied = 0;
    int unreadable = 0;
    for (SparseBlock source : plan.sources()) {
      if (!active.getAsBoolean()) {
        return new Rewrite.Result(0, unreadable);
      }
      if (packing ? !extents.hasNoOtherUse(source) : !extents.isReferenced(source.id())) {
        continue;
      }
      // A block with more extents than a scan holds can only be moved in several rounds.
      if (source.extents() < CompactionPlanner.PIECES_MAX && extents.mayHaveUnseenCopy(source)) {
        continue;
      }
      int length = source.end() - source.start();
      ReadBlock.Builder request =
          ReadBlock.newBuilder().setBlock(source.id()).setOffset(source.start()).setLength(length);
      try (Reply bytes = read(request)) {
        moves.addAll(source.movesTo(data.position()));
        source.appendTo(data, bytes.payload());
        copied++;
      } catch (IOException e) {
        if (packing && e instanceof PosixException posix && posix.errno() == Errno.EAGAIN) {
          throw e;
        }
        logFailure(e);
        unreadable++;
      }
    }
    if (copied < (packing ? Rewrite.PACK_SOURCES_MIN : 1)) {
      return new Rewrite.Result(0, unreadable);
    }
    commit(plan, data.flip(), moves);
    compacted.addAndGet(copied);
    return new Rewrite.Result(copied, unreadable);
  }

  /** Reads a range and verifies its checksums. */
  private Reply read(ReadBlock.Builder range) throws IOException, InterruptedException {
    return blocks.read(range.build(), clock.deadline(CALL_LIMIT));
  }

  private void commit(Rewrite plan, ByteBuffer data, List<Compact.Move> moves)
      throws IOException, InterruptedException {
    int length = data.remaining();
    WriteBlockReply stored =
        switch (plan.kind()) {
          case MERGE, PACK -> blocks.write(data, Optional.empty(), clock.deadline(CALL_LIMIT));
          case COMPACT -> blocks.writeCompacted(data, clock.deadline(CALL_LIMIT));
        };
    if (plan.kind() == Rewrite.Kind.PACK && !extents.isComplete(blocks, stored.getWhere())) {
      throw new PosixException(Errno.EAGAIN, "a pack would have fewer replicas than its sources");
    }
    for (Command command : plan.commands(moves, stored, length)) {
      Responses.check(cluster.mutate(command, clock.deadline(CALL_LIMIT)));
    }
  }
}

package io.sandstore.node.internal.extent;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.BlockUse;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.replication.BlockUsage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds small blocks below the block floor, and plans to pack them into large ones, so that they
 * stop taking a row of the namespace and an entry in each block store (decision 80).
 *
 * <p>A pack has at least {@link Rewrite#PACK_SOURCES_MIN} sources, and a block with that many
 * references is no source. So a pack is not packed again, however small it is. Not thread-safe.
 */
final class PackPlanner {

  private static final int PACK_BYTES_MAX = 1 << 20;

  /** A step starts no pack after this time, so that the other planners get their turn. */
  private static final Duration STEP_LIMIT = Duration.ofSeconds(2);

  /** A scan holds this many extents of blocks whose references it has not all seen yet. */
  private static final int PIECES_MAX = 1 << 15;

  private static final Duration AFTER_FAILURE = Duration.ofMinutes(1);
  private static final Piece START = new Piece(0, 0, 0, 0, 0);

  private final Clock clock;
  private final ExtentView extents;
  private final Rewrite.Runner rewriter;
  private final BooleanSupplier active;
  private final Consumer<Throwable> failures;

  /** Blocks that wait for their pack: at most those of one command and one page. */
  private final ArrayDeque<SparseBlock> found = new ArrayDeque<>();

  /** The block floor at the start of the latest pass, which takes one or more scans. */
  private long floor;

  private @Nullable SparseBlockScan scan;
  private Piece position = START;
  private Deadline retry;

  /**
   * @param active true while this node is running and is the primary
   */
  PackPlanner(
      Clock clock,
      ExtentView extents,
      Rewrite.Runner rewriter,
      BooleanSupplier active,
      Consumer<Throwable> failures) {
    this.clock = clock;
    this.extents = extents;
    this.rewriter = rewriter;
    this.active = active;
    this.failures = failures;
    this.retry = clock.deadline(Duration.ZERO);
  }

  /** Continues the current pass, or starts one if the floor has passed a small block. */
  void step() throws InterruptedException {
    if (!retry.passed()) {
      return;
    }
    try {
      if (scan == null && found.isEmpty()) {
        beginPassIfDue();
      }
      if (scan != null && found.size() <= Namespace.COMPACT_MOVES_MAX) {
        scanPage(scan);
      }
      Deadline limit = clock.deadline(STEP_LIMIT);
      List<SparseBlock> pack;
      while (active.getAsBoolean() && !limit.passed() && !(pack = nextPack()).isEmpty()) {
        if (pack.size() >= Rewrite.PACK_SOURCES_MIN) {
          rewriter.run(new Rewrite(Rewrite.Kind.PACK, pack));
        }
      }
    } catch (IOException | RuntimeException | Error e) {
      failures.accept(e);
      found.clear();
      scan = null;
      floor = 0;
      retry = clock.deadline(AFTER_FAILURE);
    }
  }

  private void beginPassIfDue() {
    long before = floor;
    floor = extents.blockFloor();
    if (floor > before && extents.mayHaveSmallBlock(before, floor)) {
      beginScan(0);
    }
  }

  private void beginScan(long afterBlock) {
    scan = new SparseBlockScan(afterBlock, PIECES_MAX, _ -> true);
    position = START;
  }

  private void scanPage(SparseBlockScan current) {
    List<Piece> page = new ArrayList<>();
    Optional<Piece> next = extents.scan(position, page);
    extents.uses(page).stream().filter(this::isPackable).forEach(current::add);
    found.addAll(current.takeComplete());
    if (next.isPresent()) {
      position = next.get();
    } else if (current.next() != 0) {
      beginScan(current.next());
    } else {
      scan = null;
    }
  }

  /**
   * Evicting a cache file must free its space at once, and the readers of a tree copy rely on its
   * block ids. One such extent keeps its block incomplete in the scan.
   */
  private boolean isPackable(BlockUse use) {
    Piece piece = use.piece();
    return BlockUsage.isSmall(use.blockLength())
        && piece.block() < floor
        && use.references() < Rewrite.PACK_SOURCES_MIN
        && !extents.isCacheFile(piece.inode())
        && !extents.isInTreeCopy(piece.inode());
  }

  /**
   * Takes the sources of a full pack, or at the end of a pass those that are left. A pack is one
   * command, so files that share a block never stop sharing it.
   */
  private List<SparseBlock> nextPack() {
    List<SparseBlock> pack = new ArrayList<>();
    int bytes = 0;
    int moves = 0;
    for (SparseBlock block : found) {
      bytes += block.liveBytes();
      moves += block.extents();
      if (bytes > PACK_BYTES_MAX || moves > Namespace.COMPACT_MOVES_MAX) {
        break;
      }
      pack.add(block);
    }
    if (scan != null && pack.size() == found.size()) {
      return List.of();
    }
    pack.forEach(_ -> found.removeFirst());
    return pack;
  }
}

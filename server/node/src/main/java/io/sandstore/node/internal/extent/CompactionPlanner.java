package io.sandstore.node.internal.extent;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds blocks that truncation and overwrites have left partly dead, and plans to pack their live
 * bytes into new blocks. The old blocks then become garbage. Not thread-safe.
 */
final class CompactionPlanner {

  /** Fewer dead bytes than this in all sparse blocks of a scan are not worth a write. */
  private static final int DEAD_BYTES_MIN = 16 << 10;

  /** The live bytes of several blocks are packed into one of up to this size. */
  private static final int PACKED_BYTES_MAX = 1 << 20;

  /** The same after a write found no space: what is reserved for compaction may be small. */
  private static final int PACKED_BYTES_WHEN_FULL = 64 << 10;

  /** A scan reads this many pages per call, and continues in the next. */
  private static final int PAGES = 16;

  private static final Duration PAGE_PAUSE = Duration.ofMillis(8);

  /** A scan holds up to 1.5 times this many extents, of 80 to 240 bytes each. */
  static final int PIECES_MAX = 1 << 16;

  /** A round starts no new block after this time, so that its caller gets to other work. */
  private static final Duration ROUND_LIMIT = Duration.ofSeconds(20);

  private static final Duration PAUSE_MIN = Duration.ofSeconds(3);
  private static final Duration PAUSE_MAX = Duration.ofMinutes(1);
  private static final long NEVER = -1;
  private static final Piece START = new Piece(0, 0, 0, 0, 0);

  private final Clock clock;
  private final ExtentView extents;
  private final Rewrite.Runner rewriter;
  private final BooleanSupplier active;
  private final Consumer<Throwable> failures;
  private Duration pause = PAUSE_MIN;
  private Deadline nextRound;

  /** A pass takes one or more scans and covers all block ids. The next scan starts after this. */
  private long cursor;

  /**
   * {@link ExtentView#blockUseChanges} at the start of the pass; {@link #NEVER} after a failure.
   */
  private long scannedChanges = NEVER;

  /** {@link ExtentView#partialFrees} at the start of this pass. */
  private long passFrees;

  /** The same for the last pass that succeeded. */
  private long handledFrees;

  /** The scan in progress, and the last extent that it has seen. */
  private @Nullable SparseBlockScan scanning;

  private Piece position = START;

  /** Blocks that a scan has found and no round has reached yet. */
  private List<SparseBlock> pending = List.of();

  private long lastAttempted;
  private boolean failed;
  private boolean progressed;
  private int packedBytes = PACKED_BYTES_MAX;

  /**
   * @param active true while this node is running and is the primary
   */
  CompactionPlanner(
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
    this.nextRound = clock.deadline(pause);
  }

  /** Runs one round if it is due and any file has changed since the last pass. */
  void step() throws InterruptedException {
    if (!nextRound.passed()) {
      return;
    }
    if (cursor == 0 && scanning == null && pending.isEmpty()) {
      long changes = extents.blockUseChanges();
      if (changes == scannedChanges) {
        return;
      }
      handledFrees = scannedChanges == NEVER ? handledFrees : passFrees;
      passFrees = extents.partialFrees();
      scannedChanges = changes;
    }
    failed = false;
    progressed = false;
    try {
      if (pending.isEmpty() && !scanSome()) {
        return;
      }
      round();
      packedBytes = scannedChanges == NEVER ? packedBytes : PACKED_BYTES_MAX;
    } catch (IOException | RuntimeException | Error e) {
      failures.accept(e);
      failed = true;
      scannedChanges = NEVER;
      if (e instanceof PosixException posix && posix.errno() == Errno.ENOSPC) {
        packedBytes = PACKED_BYTES_WHEN_FULL;
        rescanRemaining();
      }
    }
    // A failed write leaves garbage for minutes, so failures must not repeat quickly.
    Duration doubled = pause.multipliedBy(2);
    Duration longer = doubled.compareTo(PAUSE_MAX) < 0 ? doubled : PAUSE_MAX;
    pause = failed && !progressed ? longer : PAUSE_MIN;
    nextRound = clock.deadline(pause);
  }

  /** Users truncate files on a full disk, so a new scan may find less to copy. */
  private void rescanRemaining() {
    cursor = lastAttempted;
    pending = List.of();
    scanning = null;
    position = START;
  }

  private void round() throws IOException, InterruptedException {
    // The readers of a tree copy rely on its block ids. Deleting the copy causes another pass.
    List<SparseBlock> sparse =
        pending.stream()
            .filter(block -> block.inodes().stream().noneMatch(extents::isInTreeCopy))
            .toList();
    boolean worthwhile = sparse.stream().mapToLong(SparseBlock::deadBytes).sum() >= DEAD_BYTES_MIN;
    pending = worthwhile ? sparse : List.of();
    Deadline limit = clock.deadline(ROUND_LIMIT);
    for (List<SparseBlock> pack : packs(pending)) {
      if (limit.passed() || !active.getAsBoolean()) {
        pending = active.getAsBoolean() ? pending : List.of();
        scannedChanges = NEVER;
        return;
      }
      // First, so that a pack that always fails holds up no other.
      pending = pending.subList(pack.size(), pending.size());
      lastAttempted = pack.getLast().id();
      Rewrite.Result result = rewriter.run(new Rewrite(Rewrite.Kind.COMPACT, pack));
      progressed |= result.rewritten() > 0;
      failed |= result.unreadable() > 0;
      scannedChanges = failed || result.rewritten() == 0 ? NEVER : scannedChanges;
    }
    pending = List.of();
  }

  /** Continues the scan. Returns true if it has ended or filled {@link #pending}. */
  private boolean scanSome() throws InterruptedException {
    SparseBlockScan scan =
        scanning == null
            ? new SparseBlockScan(cursor, PIECES_MAX, SparseBlock::isWorthRewriting)
            : scanning;
    scanning = scan;
    // A scan that follows only a start or new files rarely finds anything.
    int limit = extents.partialFrees() == handledFrees ? 1 : PAGES;
    for (int pages = 0; pages < limit; pages++) {
      List<Piece> page = new ArrayList<>();
      Optional<Piece> next = extents.scan(position, page);
      extents.partialUses(page).forEach(scan::add);
      if (next.isEmpty()) {
        scanning = null;
        position = START;
        cursor = scan.next();
        pending = scan.result();
        return true;
      }
      position = next.get();
      clock.sleep(PAGE_PAUSE);
      if (scan.hasBatch()) {
        handledFrees = NEVER; // There is work, so continue at full speed.
        pending = scan.takeComplete();
        return true;
      }
    }
    return false;
  }

  private List<List<SparseBlock>> packs(List<SparseBlock> sparse) {
    List<List<SparseBlock>> packs = new ArrayList<>();
    int bytes = 0;
    for (SparseBlock block : sparse) {
      if (packs.isEmpty()
          || bytes + block.liveBytes() > packedBytes
          || packs.getLast().size() == Namespace.COMPACT_MOVES_MAX) {
        packs.add(new ArrayList<>());
        bytes = 0;
      }
      packs.getLast().add(block);
      bytes += block.liveBytes();
    }
    return packs;
  }
}

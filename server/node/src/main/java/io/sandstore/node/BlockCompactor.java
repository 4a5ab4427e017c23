package io.sandstore.node;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Frees the space of truncated and overwritten bytes. On the primary, it finds blocks that are
 * partly dead, writes their live bytes to a new block, and commits a {@code Compact} command that
 * points the extents at it. The old blocks then become garbage.
 *
 * <p>It keeps no durable state. The new block is durable before the command is proposed, and the
 * command moves only extents that still refer to the copied bytes, so concurrent writes, retries
 * and a change of primary can waste a copy but cannot change a file.
 *
 * <p>Used by one thread.
 */
final class BlockCompactor {

  /** Fewer dead bytes than this in all sparse blocks of a scan are not worth a write. */
  private static final int DEAD_BYTES_MIN = 16 << 10;

  /** The live bytes of several blocks are packed into one of up to this size. */
  private static final int PACKED_BYTES_MAX = 1 << 20;

  /** The same after a write found no space: what is reserved for compaction may be small. */
  private static final int PACKED_BYTES_WHEN_FULL = 64 << 10;

  private static final int BYTES_PER_SECOND = 16 << 20;
  private static final int PAGE = 2048;

  /** A scan reads this many pages per call, and continues in the next. */
  private static final int PAGES = 16;

  private static final Duration PAGE_PAUSE = Duration.ofMillis(8);

  /** A scan holds up to 1.5 times this many extents, of 80 to 240 bytes each. */
  private static final int PIECES_MAX = 1 << 16;

  /** A round starts no new block after this time, so that its caller gets to other work. */
  private static final Duration ROUND_LIMIT = Duration.ofSeconds(20);

  private static final Duration PAUSE_MIN = Duration.ofSeconds(3);
  private static final Duration PAUSE_MAX = Duration.ofMinutes(1);
  private static final Duration CALL_LIMIT = Duration.ofSeconds(20);
  private static final long NEVER = -1;
  private static final Piece START = new Piece(0, 0, 0, 0, 0);

  private final Clock clock;
  private final Retries retries;
  private final Cluster cluster;
  private final Namespace namespace;
  private final BlockPlane blocks;
  private final BooleanSupplier active;
  private final AtomicLong rewritten = new AtomicLong();
  private Duration pause = PAUSE_MIN;
  private Deadline nextRound;

  /** A pass takes one or more scans and covers all block ids. The next scan starts after this. */
  private long cursor;

  /** {@link Namespace#blockUseChanges} at the start of the pass; {@link #NEVER} after a failure. */
  private long scannedChanges = NEVER;

  /** {@link Namespace#partialFrees} at the start of this pass. */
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
  private int packedBytes = PACKED_BYTES_MAX;

  /**
   * @param active true while this node is running and is the primary
   */
  BlockCompactor(
      Clock clock,
      Cluster cluster,
      Namespace namespace,
      BlockPlane blocks,
      BooleanSupplier active) {
    this.clock = clock;
    this.retries = new Retries("compaction", clock);
    this.cluster = cluster;
    this.namespace = namespace;
    this.blocks = blocks;
    this.active = active;
    this.nextRound = clock.deadline(pause);
  }

  /** Returns the number of blocks that this node has rewritten since it started. */
  long rewritten() {
    return rewritten.get();
  }

  /** Runs one round if it is due and any file has changed since the last pass. */
  void runIfDue() throws InterruptedException {
    if (!nextRound.passed()
        || !active.getAsBoolean()
        || !namespace.level().includes(FeatureLevel.RELEASE_0_3)) {
      return;
    }
    if (cursor == 0 && scanning == null && pending.isEmpty()) {
      long changes = namespace.blockUseChanges();
      if (changes == scannedChanges) {
        return;
      }
      handledFrees = scannedChanges == NEVER ? handledFrees : passFrees;
      passFrees = namespace.partialFrees();
      scannedChanges = changes;
    }
    failed = false;
    long before = rewritten();
    try {
      if (pending.isEmpty() && !scanSome()) {
        return;
      }
      round();
      packedBytes = scannedChanges == NEVER ? packedBytes : PACKED_BYTES_MAX;
    } catch (IOException | RuntimeException | Error e) {
      failed(e);
      if (e instanceof PosixException posix && posix.errno() == Errno.ENOSPC) {
        packedBytes = PACKED_BYTES_WHEN_FULL;
        rescanRemaining();
      }
    }
    // A failed write leaves garbage for minutes, so failures must not repeat quickly.
    Duration doubled = pause.multipliedBy(2);
    Duration longer = doubled.compareTo(PAUSE_MAX) < 0 ? doubled : PAUSE_MAX;
    pause = failed && rewritten() == before ? longer : PAUSE_MIN;
    nextRound = clock.deadline(pause);
  }

  /** Users truncate files on a full disk, so a new scan may find less to copy. */
  private void rescanRemaining() {
    cursor = lastAttempted;
    pending = List.of();
    scanning = null;
    position = START;
  }

  private void failed(Throwable cause) {
    retries.failed(cause);
    failed = true;
    scannedChanges = NEVER;
  }

  private void round() throws IOException, InterruptedException {
    // The readers of a tree copy rely on its block ids. Deleting the copy causes another pass.
    List<SparseBlock> sparse =
        pending.stream()
            .filter(block -> block.inodes().stream().noneMatch(namespace::isKeptAsItWas))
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
      rewrite(pack);
    }
    pending = List.of();
  }

  /** Continues the scan. Returns true if it has ended or filled {@link #pending}. */
  private boolean scanSome() throws InterruptedException {
    SparseBlockScan scan = scanning == null ? new SparseBlockScan(cursor, PIECES_MAX) : scanning;
    scanning = scan;
    // A scan that follows only a start or new files rarely finds anything.
    int limit = namespace.partialFrees() == handledFrees ? 1 : PAGES;
    for (int pages = 0; pages < limit; pages++) {
      List<Piece> page = namespace.piecesFrom(position.inode(), position.end(), PAGE);
      namespace.partialUses(page).forEach(scan::add);
      if (page.size() < PAGE) {
        scanning = null;
        position = START;
        cursor = scan.next();
        pending = scan.result();
        return true;
      }
      position = page.getLast();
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

  private void rewrite(List<SparseBlock> pack) throws IOException, InterruptedException {
    ByteBuffer data = ByteBuffer.allocate(pack.stream().mapToInt(SparseBlock::liveBytes).sum());
    List<Compact.Move> moves = new ArrayList<>();
    int copied = 0;
    for (SparseBlock block : pack) {
      if (active.getAsBoolean() && namespace.blockLength(block.id()) > 0) {
        try {
          moves.addAll(copy(block, data));
          copied++;
        } catch (IOException e) {
          failed(e); // an unreadable block stays as it is
        }
      }
    }
    if (moves.isEmpty()) {
      scannedChanges = NEVER;
      return;
    }
    int length = data.flip().remaining();
    WriteBlockReply stored = blocks.writeCompacted(data, clock.deadline(CALL_LIMIT));
    for (int from = 0; from < moves.size(); from += Namespace.COMPACT_MOVES_MAX) {
      int to = Math.min(moves.size(), from + Namespace.COMPACT_MOVES_MAX);
      commit(
          Compact.newBuilder()
              .setBlock(stored.getBlock())
              .setLength(length)
              .setWhere(stored.getWhere())
              .addAllMoves(moves.subList(from, to)));
    }
    rewritten.addAndGet(copied);
  }

  /** Reads a block, which verifies its checksums, and appends its live bytes. */
  private List<Compact.Move> copy(SparseBlock block, ByteBuffer data)
      throws IOException, InterruptedException {
    int length = block.end() - block.start();
    clock.sleep(Duration.ofNanos(1_000_000_000L * length / BYTES_PER_SECOND));
    ReadBlock request =
        ReadBlock.newBuilder()
            .setBlock(block.id())
            .setOffset(block.start())
            .setLength(length)
            .build();
    try (Reply bytes = blocks.read(request, clock.deadline(CALL_LIMIT))) {
      return block.appendTo(data, bytes.payload());
    }
  }

  private void commit(Compact.Builder op) throws IOException, InterruptedException {
    Command command = Command.newBuilder().setCompact(op).build();
    Outcome outcome = cluster.mutate(command, clock.deadline(CALL_LIMIT));
    if (outcome.hasFault()) {
      throw PosixException.of(outcome.getFault());
    }
  }
}

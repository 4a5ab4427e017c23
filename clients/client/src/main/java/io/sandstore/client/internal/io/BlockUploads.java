package io.sandstore.client.internal.io;

import static io.sandstore.rpc.internal.Waits.interrupted;

import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.task.internal.Uninterrupted;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileRange;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;

/**
 * The blocks of one open file that are being uploaded or await their commit, in write order.
 *
 * <p>A record is a run of blocks that one command commits, so that it becomes visible atomically.
 * With O_APPEND each write is a record; otherwise each block is.
 *
 * <p>The caller must hold the file's lock, except where a method states otherwise.
 */
public final class BlockUploads {

  /** A command takes no further record once it has this many blocks, or this many ranges. */
  private static final int BLOCKS_PER_COMMAND = 500;

  private static final int RANGES_PER_COMMAND = 4096;

  /** The extents of a record must fit in one command, which is limited to 256 KiB. */
  private static final int RECORD_BLOCKS_MAX = 4096;

  /** How often a writer that waits for a buffer checks for files that have become idle. */
  private static final Duration RECLAIM_INTERVAL = Duration.ofMillis(50);

  /**
   * @param ranges that its bytes fill, in ascending order
   * @param writtenBytes see {@link DirtyRanges#writtenBytes}
   * @param reportedMs see {@link DirtyRanges#reportedMs}
   * @param endsRecord whether it can be committed without the blocks that follow it
   */
  private record PendingBlock(
      List<FileRange> ranges,
      long writtenBytes,
      long reportedMs,
      boolean endsRecord,
      long sentNanos,
      CompletableFuture<NewExtent.Builder> reply) {

    boolean isStored() {
      return reply.state() == Future.State.SUCCESS;
    }

    long end() {
      return endOf(ranges.getLast());
    }

    boolean overlaps(long start, long end) {
      int low = 0;
      int high = ranges.size();
      while (low < high) { // Finds the first range that ends after the start.
        int middle = (low + high) >>> 1;
        if (endOf(ranges.get(middle)) > start) {
          high = middle;
        } else {
          low = middle + 1;
        }
      }
      return low < ranges.size() && ranges.get(low).getOffset() < end;
    }

    private static long endOf(FileRange range) {
      return range.getOffset() + range.getLength();
    }
  }

  private final Host host;
  private final ClusterClient cluster;
  private final WriteBuffers writeBuffers;
  private final BufferReclaimer reclaimer;
  private final long inode;
  private final UploadWindow window;

  private final List<PendingBlock> pending = new ArrayList<>();
  private volatile boolean hasPending;

  /** IDs of the uploaded blocks that no command references yet. The cluster must retain them. */
  private final NavigableSet<Long> uncommitted = new ConcurrentSkipListSet<>();

  /** The number of blocks sent since the last record ended. */
  private int recordBlocks;

  public BlockUploads(
      Host host,
      ClusterClient cluster,
      WriteBuffers writeBuffers,
      BufferReclaimer reclaimer,
      int blocksInFlight,
      long inode) {
    this.host = host;
    this.cluster = cluster;
    this.writeBuffers = writeBuffers;
    this.reclaimer = reclaimer;
    this.inode = inode;
    this.window = new UploadWindow(blocksInFlight, writeBuffers.blocksMax());
  }

  /**
   * Waits for a block buffer, and meanwhile makes idle files upload theirs.
   *
   * @throws PosixException ETIMEDOUT if the client's uploads make no progress
   */
  ByteBuffer awaitBuffer() throws IOException {
    CompletableFuture<ByteBuffer> ticket = writeBuffers.block();
    long since = host.clock().nanos();
    Duration timeout = cluster.timeout();
    Deadline deadline = cluster.deadline();
    try {
      while (!ticket.isDone() && !deadline.passed()) {
        ClusterWaits.note(ClusterWaits.Kind.DATA);
        reclaimer.reclaimWriteBuffer();
        try {
          host.clock().await(ticket, deadline.leftAtMost(RECLAIM_INTERVAL));
        } catch (TimeoutException e) {
          deadline = cluster.uploads().withoutProgress(since, timeout);
        }
      }
      if (ticket.isDone()) {
        return ticket.get();
      }
    } catch (InterruptedException e) {
      writeBuffers.cancel(ticket);
      throw interrupted(e);
    } catch (ExecutionException e) {
      throw new IllegalStateException(e); // A ticket never completes exceptionally.
    }
    writeBuffers.cancel(ticket);
    throw new PosixException(
        Errno.ETIMEDOUT,
        "cannot write inode "
            + inode
            + ": all write buffers are in use and uploads made no progress for "
            + timeout.toMillis()
            + " ms");
  }

  /** Frees an idle block buffer if another file waits for one. Call this without the lock. */
  void yieldBufferIfContended() {
    if (writeBuffers.isContended()) {
      reclaimer.reclaimWriteBuffer();
    }
  }

  /** Starts to upload a buffer as the newest block, and releases its memory afterwards. */
  void start(DirtyRanges buffer, boolean endsRecord) {
    List<FileRange> ranges = buffer.sort();
    ByteBuffer data = buffer.memory().flip();
    writeBuffers.uploading(data);
    recordBlocks++;
    boolean ends = endsRecord || recordBlocks == RECORD_BLOCKS_MAX;
    recordBlocks = ends ? 0 : recordBlocks;
    hasPending = true;
    Deadline deadline = cluster.deadline();
    var reply = Uninterrupted.start(host, "block", () -> upload(data, deadline));
    pending.add(
        new PendingBlock(
            ranges, buffer.writtenBytes(), buffer.reportedMs(), ends, host.clock().nanos(), reply));
  }

  /** Runs on its own thread, without the file's lock. */
  private NewExtent.Builder upload(ByteBuffer data, Deadline deadline) throws IOException {
    try {
      NewExtent.Builder stored = cluster.store(WriteBlock.getDefaultInstance(), data, deadline);
      uncommitted.add(stored.getBlock());
      return stored;
    } finally {
      writeBuffers.release(data);
    }
  }

  int count() {
    return pending.size();
  }

  /** Returns whether a block is being uploaded or awaits its commit. Needs no lock. */
  boolean hasPending() {
    return hasPending;
  }

  /** Returns the file offset after the highest pending byte, or 0. Not valid with O_APPEND. */
  long end() {
    return pending.stream().mapToLong(PendingBlock::end).max().orElse(0);
  }

  /** Returns how many of the oldest blocks include all that overlap a range of the file. */
  int countThrough(long start, long end) {
    int count = pending.size();
    while (count > 0 && !pending.get(count - 1).overlaps(start, end)) {
      count--;
    }
    return count;
  }

  /** Returns how many of the oldest uploads have finished and started before a time. */
  int countSentBefore(long nanos) {
    return (int)
        pending.stream()
            .takeWhile(block -> block.reply.isDone() && block.sentNanos - nanos <= 0)
            .count();
  }

  /** Returns how many of the oldest uploads have succeeded. */
  int countStored() {
    return (int) pending.stream().takeWhile(PendingBlock::isStored).count();
  }

  /** Returns the current limit of concurrent uploads. */
  int window() {
    return window.blocks();
  }

  /** Waits until the window has room. Throws the error of the oldest failed upload, if any. */
  void awaitWindow() throws IOException {
    while (true) {
      List<PendingBlock> open = pending.stream().filter(block -> !block.isStored()).toList();
      if (open.size() < window.blocks()
          && open.stream().noneMatch(block -> block.reply.isCompletedExceptionally())) {
        return;
      }
      await(open.getFirst().reply);
      window.waited(host.clock().nanos() - open.getFirst().sentNanos, cluster.disksPerNode());
    }
  }

  /** Waits for the oldest uploads, and returns how many of them form complete records. */
  int await(int count) throws IOException {
    int complete = 0;
    for (int i = 0; i < count; i++) {
      await(pending.get(i).reply);
      complete = pending.get(i).endsRecord ? i + 1 : complete;
    }
    return complete;
  }

  private void await(CompletableFuture<NewExtent.Builder> reply) throws IOException {
    Duration timeout = cluster.timeout().multipliedBy(2);
    ClusterWaits.noteUnlessDone(reply, ClusterWaits.Kind.DATA);
    try {
      cluster.uploads().await(reply, timeout);
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException rejected) {
        throw PosixException.of(rejected.fault());
      }
      throw new IOException(
          "cannot upload a block of inode " + inode + ": " + Failures.describe(e), e);
    } catch (TimeoutException e) {
      throw new PosixException(
          Errno.ETIMEDOUT,
          "cannot upload a block of inode "
              + inode
              + ": timed out after "
              + timeout.toMillis()
              + " ms");
    } catch (InterruptedException e) {
      throw interrupted(e);
    }
  }

  /**
   * Adds the oldest records to an empty command, as far as they fit. Call {@link #remove} once the
   * command has returned.
   *
   * @param count at most what {@link #await} has returned
   * @return the number of written bytes that the command commits
   */
  long describe(int count, Write.Builder write) {
    long writtenBytes = 0;
    int ranges = 0;
    for (PendingBlock block : pending.subList(0, count)) {
      NewExtent.Builder stored = block.reply.resultNow();
      if (block.ranges.size() > 1) {
        stored.addAllRanges(block.ranges);
      } else {
        stored.setOffset(write.getAppend() ? writtenBytes : block.ranges.getFirst().getOffset());
      }
      write.addExtents(stored).setTimeMs(block.reportedMs);
      writtenBytes += block.writtenBytes;
      ranges += block.ranges.size();
      if (block.endsRecord
          && (write.getExtentsCount() >= BLOCKS_PER_COMMAND || ranges >= RANGES_PER_COMMAND)) {
        break;
      }
    }
    return writtenBytes;
  }

  /** Removes the blocks of a command, and stops retaining them. */
  void remove(Write write) {
    pending.subList(0, write.getExtentsCount()).clear();
    hasPending = !pending.isEmpty();
    write.getExtentsList().forEach(extent -> uncommitted.remove(extent.getBlock()));
  }

  /** Returns the lowest block ID that a commit may still reference. Needs no lock. */
  OptionalLong lowestUncommitted() {
    Iterator<Long> ids = uncommitted.iterator();
    return ids.hasNext() ? OptionalLong.of(ids.next()) : OptionalLong.empty();
  }

  /** Gives up all blocks. Uploads in flight still release their buffers. */
  void discard() {
    pending.clear();
    recordBlocks = 0;
    hasPending = false;
  }
}

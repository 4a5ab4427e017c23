package io.sandstore.client;

import io.sandstore.client.internal.io.ClosedFileReporter;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.host.Host;
import io.sandstore.wire.RetainOrphans;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/**
 * Runs the periodic work for a client's open files. It commits the uploaded blocks of slow writers,
 * and reports which inodes and blocks are in use so that the cluster does not collect them. Its
 * thread runs only while a file is open or an inode is pinned. Thread-safe.
 */
final class OpenFileKeeper {

  /** An uploaded block is committed after at most twice this interval. */
  private static final Duration COMMIT_INTERVAL = Duration.ofSeconds(5);

  /**
   * A third of the shortest time for which a cluster retains an unreported inode. This avoids
   * {@link Duration#multipliedBy}, whose BigDecimal set-up adds 20 ms to every CLI command.
   */
  private static final Duration RETAIN_INTERVAL = COMMIT_INTERVAL.plus(COMMIT_INTERVAL);

  private static final int INODES_PER_REQUEST = ClosedFileReporter.INODES_PER_REQUEST;

  private final Host host;
  private final ClusterClient cluster;
  private final BooleanSupplier closing;
  private final Collection<SandFile> files;
  private final ClosedFileReporter closedFiles;
  private final Set<Long> pinnedInodes = new ConcurrentSkipListSet<>();

  /** Identifies this client's uncommitted blocks to the primary. Never 0. */
  private final long holderId;

  private final AtomicBoolean running = new AtomicBoolean();
  private final AtomicBoolean retaining = new AtomicBoolean();

  /**
   * @param files a live, thread-safe view of the open files
   */
  OpenFileKeeper(
      Host host,
      ClusterClient cluster,
      BooleanSupplier closing,
      Collection<SandFile> files,
      ClosedFileReporter closedFiles) {
    this.host = host;
    this.cluster = cluster;
    this.closing = closing;
    this.closedFiles = closedFiles;
    this.files = files;
    this.holderId = host.random().nextLong() | 1;
  }

  /** Retains an inode that has neither a name nor a handle, such as the root of a frozen tree. */
  void pin(long inode) {
    pinnedInodes.add(inode);
    start();
  }

  /** Stops retaining an inode. Returns whether it was pinned. */
  boolean unpin(long inode) {
    return pinnedInodes.remove(inode);
  }

  /** Starts the thread unless it is running. Call this after adding a file. */
  void start() {
    if (running.compareAndSet(false, true)) {
      host.threads().start("tend open files", this::run);
    }
  }

  /** Reports the inodes in use in the background, unless a report is in flight. */
  void report() {
    if (retaining.compareAndSet(false, true)) {
      host.threads().start("retain open files", this::retainAll);
    }
  }

  private boolean isNeeded() {
    return !closing.getAsBoolean() && (!files.isEmpty() || !pinnedInodes.isEmpty());
  }

  private void run() {
    try {
      for (long round = 1; isNeeded(); round++) {
        host.clock().sleep(COMMIT_INTERVAL);
        long cutoffNanos = host.clock().nanos() - COMMIT_INTERVAL.toNanos();
        for (SandFile file : files) {
          if (file.hasPendingBlocks()) {
            host.threads().start("settle", () -> file.buffers.commitBlocksSentBefore(cutoffNanos));
          }
        }
        if (round % 2 == 0) {
          report();
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      running.set(false);
      if (isNeeded()) {
        start(); // A file was opened after the last check.
      }
    }
  }

  /**
   * Reports the inodes in use, so that an unlinked file stays readable as POSIX requires. Costs one
   * round trip per {@value #INODES_PER_REQUEST} inodes.
   */
  private void retainAll() {
    try {
      List<Long> open = files.stream().map(SandFile::inode).toList();
      List<Long> inodes =
          Stream.concat(open.stream(), pinnedInodes.stream()).distinct().sorted().toList();
      for (int from = 0;
          from < inodes.size() && !closing.getAsBoolean();
          from += INODES_PER_REQUEST) {
        int to = Math.min(inodes.size(), from + INODES_PER_REQUEST);
        retain(inodes.subList(from, to));
      }
      open.forEach(closedFiles::retained);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      retaining.set(false);
    }
  }

  private void retain(List<Long> inodes) throws InterruptedException {
    long lowestBlock =
        files.stream()
            .flatMapToLong(file -> file.writer.lowestUncommittedBlock().stream())
            .min()
            .orElse(0);
    RetainOrphans.Builder retain =
        RetainOrphans.newBuilder()
            .addAllInodes(inodes)
            .setHolder(holderId)
            .setLowestBlock(lowestBlock);
    // After a failure, the next round retries well before the retention period expires.
    cluster.tryCall(ClosedFileReporter.request(retain), RETAIN_INTERVAL);
  }
}

package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.RangeWrites.Fill;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import io.sandstore.host.internal.ScratchDirectory;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The thread that owns a cache's files: it writes the queued ranges, and reopens the directory if
 * it was removed or unusable. After a failure it drops ranges until its next maintenance.
 */
final class CacheWriter {

  static final Duration MAINTENANCE_EVERY = Duration.ofSeconds(5);

  private static final Duration CLOSE_WAIT_MAX = Duration.ofSeconds(5);
  private static final Duration WARN_EVERY = Duration.ofMinutes(10);
  private static final Logger log = Logs.of(CacheWriter.class);

  private final Host host;
  private final String name;
  private final ScratchDirectory.Source source;
  private final long capacity;
  private final FillQueue queue;
  private final LogLimit failures;
  private final CompletableFuture<Boolean> exited = new CompletableFuture<>();
  private volatile @Nullable CacheFiles files;
  private volatile long bytes;
  private volatile boolean closing;
  private @Nullable RangeWrites writes;
  private boolean warnedOfSpace;

  CacheWriter(
      Host host, String name, ScratchDirectory.Source source, long capacity, FillQueue queue) {
    this.host = host;
    this.name = name;
    this.source = source;
    this.capacity = capacity;
    this.queue = queue;
    this.failures = new LogLimit(WARN_EVERY, host.clock()::nanos);
  }

  /**
   * @throws IllegalArgumentException if the directory is not private
   */
  void start() {
    try {
      CacheFiles opened = CacheFiles.open(host, source, capacity);
      files = opened;
      bytes = opened.bytes();
    } catch (IOException e) {
      failed(e);
    }
    host.threads().startDedicated("cache writer", this::run);
  }

  /** Returns empty while the directory is unusable. */
  Optional<CacheFiles> files() {
    return Optional.ofNullable(files);
  }

  long bytes() {
    return bytes;
  }

  private void run() {
    try {
      Deadline due = host.clock().deadline(Duration.ZERO);
      while (true) {
        boolean last = closing;
        if (due.passed()) {
          maintain(true);
          due = host.clock().deadline(MAINTENANCE_EVERY);
        }
        List<Fill> fills = queue.peek();
        if (!fills.isEmpty()) {
          write(fills);
          queue.remove(fills.size());
        } else if (last) {
          break;
        } else {
          queue.await(due.left());
        }
      }
      maintain(false);
      closeFiles();
    } catch (IOException e) {
      failed(e);
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
    } finally {
      exited.complete(true);
    }
  }

  private void maintain(boolean mayReopen) {
    writes = null;
    try {
      CacheFiles current = files;
      if (current == null || !current.isCurrent()) {
        closeFiles();
        if (!mayReopen) {
          return;
        }
        current = CacheFiles.open(host, source, capacity);
        files = current;
      }
      RangeWrites next = new RangeWrites(current, host.telemetry(), capacity);
      next.maintain();
      writes = next;
      bytes = current.bytes();
      if (next.limit() < capacity && bytes >= next.limit() / 10 * 9 && !warnedOfSpace) {
        warnedOfSpace = true;
        log.warn(
            "disk cache {}: free space limits it to {} MiB instead of {} MiB",
            name,
            next.limit() >> 20,
            capacity >> 20);
      }
    } catch (IOException | RuntimeException e) {
      failed(e);
    }
  }

  private void write(List<Fill> fills) {
    RangeWrites target = writes;
    CacheFiles current = files;
    if (target == null || current == null) {
      return;
    }
    try {
      target.write(fills);
      bytes = current.bytes();
    } catch (IOException | RuntimeException e) {
      writes = null;
      failed(e);
    }
  }

  private void closeFiles() throws IOException {
    CacheFiles current = files;
    files = null;
    if (current != null) {
      bytes = closing ? bytes : 0;
      current.close();
    }
  }

  private void failed(Exception e) {
    failures.say(
        more ->
            log.warn(
                "cannot write to disk cache {}, so reads may go to the cluster: {}{}",
                name,
                Failures.describe(e),
                more));
  }

  /** Waits a few seconds at most for the queued ranges. */
  void close() throws InterruptedException {
    closing = true;
    queue.wake();
    Waits.succeeds(host.clock(), exited, CLOSE_WAIT_MAX);
  }
}

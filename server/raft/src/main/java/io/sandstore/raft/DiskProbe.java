package io.sandstore.raft;

import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tests whether this member's disk responds while the leader's is stalled. It uses every kind of
 * operation that the log needs, since a file system can block renames and still complete fsyncs.
 */
final class DiskProbe {

  private static final Logger log = LoggerFactory.getLogger(DiskProbe.class);
  private static final String CREATED = LogStore.DIRECTORY + "/probe-1.tmp";
  private static final String RENAMED = LogStore.DIRECTORY + "/probe-2.tmp";

  private final Host host;
  private final Disk disk;
  private final DiskTasks diskTasks;
  private final Timing timing;
  private final Runnable onResponse;

  /** The maximum while a probe runs. */
  private volatile long nextNanos = Long.MIN_VALUE;

  DiskProbe(Host host, Disk disk, DiskTasks diskTasks, Timing timing, Runnable onResponse) {
    this.host = host;
    this.disk = disk;
    this.diskTasks = diskTasks;
    this.timing = timing;
    this.onResponse = onResponse;
  }

  /** Starts a probe unless one is running or has just ended. Raft thread only. */
  void startIfDue(long at) {
    if (at >= nextNanos) {
      nextNanos = Long.MAX_VALUE;
      host.threads().startDedicated("disk probe", this::run);
    }
  }

  private void run() {
    try (var _ = diskTasks.begin()) {
      probe();
      onResponse.run();
    } catch (NoRoomException e) {
      onResponse.run(); // A full disk has responded too, and the log has its reserve there.
    } catch (IOException e) {
      log.debug("the disk probe failed: {}", e.getMessage());
    }
    nextNanos = host.clock().nanos() + timing.probeNanos();
  }

  private void probe() throws IOException {
    try {
      try (DiskFile file = disk.open(CREATED, true)) {
        file.write(ByteBuffer.allocate(1), 0);
        forceOrHalt(file);
      }
      disk.rename(CREATED, RENAMED);
    } finally {
      removeFiles(disk);
    }
  }

  /** Deletes a probe's file, which a crash can leave behind. */
  static void removeFiles(Disk disk) throws IOException {
    disk.delete(CREATED);
    disk.delete(RENAMED);
  }

  private void forceOrHalt(DiskFile file) throws IOException {
    try {
      file.force();
      disk.forceDirectory(LogStore.DIRECTORY);
    } catch (IOException e) {
      if (!(e instanceof NoRoomException)) {
        host.halt().halt("cannot fsync " + CREATED + ": " + e.getMessage(), e);
      }
      throw e;
    }
  }
}

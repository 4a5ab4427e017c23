package io.sandstore.node.internal.disk;

import io.sandstore.health.internal.DiskChecks;
import io.sandstore.replication.BlockDisks;
import io.sandstore.wire.DiskShare;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.NodeStatus;
import java.util.List;
import java.util.function.Supplier;

/** Adds a node's disks to its status. Thread-safe. */
final class DiskReport {

  private final Supplier<List<DiskStatus>> disks;
  private final String dataPath;
  private volatile boolean restoring;

  /**
   * @param disks returns none for a node that has only its data directory
   */
  DiskReport(Supplier<List<DiskStatus>> disks, String dataPath) {
    this.disks = disks;
    this.dataPath = dataPath;
  }

  /**
   * Sets the disks and whether a lost one is being restored.
   *
   * @param status with the figures of the whole node
   * @param complete true if the node misses no block
   */
  void describe(NodeStatus.Builder status, boolean complete) {
    List<DiskStatus> all = disks.get();
    if (all.isEmpty()) {
      status
          .addDisksBuilder()
          .setId(BlockDisks.DATA)
          .setPath(dataPath)
          .setState(State.ACTIVE)
          .setTotalBytes(status.getDiskTotalBytes())
          .setFreeBytes(status.getDiskFreeBytes())
          .setAvailableBytes(status.getDiskAvailableBytes())
          .setFileSystem(status.getDiskId())
          .setShare(status.getDiskShare())
          .setBlocks(status.getBlocks())
          .setScrubAgeMs(status.getScrubAgeMs());
      return;
    }
    // It stays set when the disk is replaced before the repair ends.
    restoring = !complete && (restoring || all.stream().anyMatch(DiskChecks::isLost));
    status.addAllDisks(all).setRestoring(restoring).setDiskShare(DiskShare.getDefaultInstance());
  }
}

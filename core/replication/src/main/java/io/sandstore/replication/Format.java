package io.sandstore.replication;

/**
 * Formats that an earlier release misreads or rejects, each with the feature level from which a
 * node may write or send it. Below that level a node uses the previous format, so that it can be
 * rolled back. Every format is read at every level.
 *
 * <p>Commands are not listed here: the namespace assigns their levels.
 */
public enum Format {
  /** Version 3 of the Raft snapshot file. */
  SNAPSHOT_FILE_V3(1),

  /** Version 3 of the namespace encoding: packed frames instead of a stream of records. */
  NAMESPACE_V3(1),

  /** Version 4 of the namespace encoding: nanoseconds, devices and names in byte order. */
  NAMESPACE_V4(3),

  /** Version 5 of the namespace encoding: inode flags, quotas, snapshots and clones. */
  NAMESPACE_V5(10),

  /** Version 6 of the namespace encoding, and its rows, for profiles with metadata on disk. */
  NAMESPACE_ON_DISK(10),

  /** Version 7 of the namespace encoding: copy-on-write snapshots. */
  NAMESPACE_V7(11),

  /** Version 8 of the namespace encoding: version 6 with the tables of saved rows. */
  NAMESPACE_ON_DISK_V8(11),

  /** Version 2 of the identity file: that of a node which has changed its profile. */
  IDENTITY_V2(11),

  /**
   * Version 3 of the identity file: that of a node with further disks. A node that lists them in
   * its settings writes it at any level, because earlier releases reject that setting.
   */
  IDENTITY_V3(13),

  /**
   * Blocks that a codec has encoded. A profile with a codec writes them at any level, because
   * earlier releases reject that profile.
   */
  ENCODED_BLOCKS(12),

  /** {@code Batch.elapsed_ms}. A replica that ignores it computes different times. */
  ELAPSED_TIME(1),

  /** {@code Batch.downtime_ms}. A replica that ignores it computes a different date. */
  DOWNTIME(10),

  /** The Raft messages that let one member at a time write a snapshot. */
  SNAPSHOT_TURNS(1),

  /**
   * A log whose last hard state has {@code log_begins_behind}. Release 0.1.0 copies that unknown
   * field into each new segment, where it would invalidate the earlier segments.
   */
  TRAILING_RESET_MARKER(1);

  private final int level;

  Format(int level) {
    this.level = level;
  }

  /** Returns true if a node may write this format while the cluster is at the given level. */
  public boolean isAllowedAt(int featureLevel) {
    return featureLevel >= level;
  }
}

package io.sandstore.replication;

import io.sandstore.host.Disk;
import io.sandstore.wire.DiskShare;
import io.sandstore.wire.DiskStatus;
import java.io.IOException;
import java.util.List;

/**
 * The disks of a block plane. The node finds and identifies them, and the plane uses them.
 * Thread-safe.
 */
public interface BlockDisks {

  /** The id of the data directory. */
  String DATA = "data";

  /** A disk from its attachment until it leaves. One that returns is attached again. */
  interface Attached {

    /**
     * Returns the disk's state and recent figures without waiting for it, and without its path. The
     * states MISSING and FAILED mean that it has left, and so does DRAINED except for the data
     * directory.
     */
    DiskStatus status();

    /** Sets the class, and whether the disk's blocks move to the others. */
    void assign(String diskClass, boolean draining);

    /** Returns true until the disk serves its blocks or has left. */
    boolean isOpening();

    /** Returns true while a call is in flight, which may be long after the disk has left. */
    boolean isBusy();

    /** Returns true until the blocks of a stale disk have been compared with the other disks'. */
    boolean isStale();
  }

  /** Returns the data directory. The first call prepares the plane for more disks. */
  Attached dataDirectory() throws IOException;

  /**
   * Starts to open a disk.
   *
   * @param stale true if the node has lost its log since it used the disk: an id may then stand for
   *     other bytes, so a copy on another disk takes precedence
   */
  Attached attach(String id, Disk disk, String diskClass, boolean draining, boolean stale);

  /** Sets whether a disk may return. Meanwhile no block that this node lacks counts as lost. */
  void awaitDisk(boolean missing);

  /** Returns the sum over some disks, of which each has its part of a file system among all. */
  static BlockPlane.Capacity capacity(List<DiskStatus> some, List<DiskStatus> all) {
    long total = 0;
    long free = 0;
    long available = 0;
    for (DiskStatus disk : some) {
      String id = disk.getFileSystem();
      long users =
          id.isEmpty() ? 1 : all.stream().filter(other -> other.getFileSystem().equals(id)).count();
      long size = disk.getTotalBytes();
      total += Math.min(size, Math.max(size, disk.getShare().getTotalBytes()) / users);
      free += part(disk.getFreeBytes(), disk.getShare(), users);
      available += part(disk.getAvailableBytes(), disk.getShare(), users);
    }
    return new BlockPlane.Capacity(total, Math.min(total, free), available);
  }

  private static long part(long bytes, DiskShare share, long users) {
    long own = share.getAllocatedFreeBytes();
    return Math.min(bytes, own + (bytes + share.getBeyondCapacityBytes() - own) / users);
  }
}

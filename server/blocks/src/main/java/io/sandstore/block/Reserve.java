package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.Disk;
import java.io.IOException;

/** What blocks leave free on a disk, so that the log, snapshots and what is applied have some. */
final class Reserve {

  /** How old an answer to "how much is free" may be. */
  private static final long SAMPLE_NANOS = 20_000_000;

  private final Clock clock;
  private final Disk disk;
  private final long bytes;
  private volatile Free free = new Free(0, 0, 0);

  /** How much was free a moment ago. */
  private record Free(long atNanos, long bytes, long files) {}

  Reserve(Clock clock, Disk disk, long bytes) {
    this.clock = clock;
    this.disk = disk;
    this.bytes = bytes;
  }

  /** Free bytes beyond it; fewer than none if it is not all there. */
  long beyond() throws IOException {
    return disk.freeBytes() - bytes;
  }

  /**
   * Returns the bytes that compaction may write: also a part of the reserve, and the space that the
   * node's limits withhold. Without that, deletes would free nothing once a limit is exceeded.
   */
  long forMoves(int reserveDivisor) throws IOException {
    return beyond() + bytes / reserveDivisor + disk.withheldBytes();
  }

  /** True if there may be more files. */
  boolean hasFiles() throws IOException {
    return disk.freeFiles() > BlockStore.RESERVE_FILES;
  }

  /**
   * Returns true if less than a quarter of the reserved inodes is in use, or limits may hide more.
   */
  boolean hasFilesToLend() throws IOException {
    return disk.freeFiles() > BlockStore.RESERVE_FILES / 4 * 3 || disk.withheldBytes() > 0;
  }

  /** Returns true if the node's limits leave no space at all. */
  boolean isBeyondLimits() throws IOException {
    return disk.withheldBytes() > 0 && disk.freeBytes() == 0;
  }

  /** Returns true if a moment ago, this much was free beyond it. */
  boolean leaves(long moreBytes, long moreFiles) throws IOException {
    Free known = sample();
    return known.bytes - moreBytes >= bytes && known.files - moreFiles > BlockStore.RESERVE_FILES;
  }

  /** As {@link BlockStore#lacks}: half of it is for commands that were taken already. */
  String lacks(long moreBytes) throws IOException {
    Free known = sample();
    if (known.bytes - moreBytes < bytes / 2) {
      return "no space left";
    }
    return known.files < BlockStore.RESERVE_FILES / 2 ? "no inodes left" : "";
  }

  private Free sample() throws IOException {
    long now = clock.nanos();
    Free known = free;
    if (known.atNanos == 0 || now - known.atNanos > SAMPLE_NANOS) {
      known = new Free(now, disk.freeBytes(), disk.freeFiles());
      free = known;
    }
    return known;
  }
}

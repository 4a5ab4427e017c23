package io.sandstore.namespace.internal.state;

import io.sandstore.collection.internal.LruMap;
import io.sandstore.namespace.internal.table.Keys;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Counts the bytes of files that no extent covers, with bounded work for each request. The count of
 * a file with many extents is cached, follows the file's changes, and is continued by the next
 * request until it is complete. It is local to this process, so no command may depend on it.
 *
 * <p>Counting needs the namespace's read lock, and the other methods its write lock.
 */
final class HoleCounts {
  /** The most extents that one request scans, in one file and in all of its files. */
  private static final int FILE_SCAN_MAX = 2048;

  private static final int REQUEST_SCAN_MAX = 16_384;

  /** Shorter scans are repeated instead of cached. */
  private static final int CACHED_SCAN_MIN = 32;

  private static final int FILES_MAX = 1024;

  /** Finds the extents that overlap a range of a file, in order. */
  interface Source {
    Map<Keys.Offset, Keys.Run> touching(long inode, long start, long end);
  }

  /** The bytes that extents cover before {@code end}, which is the largest long once complete. */
  private record Count(long end, long covered) {}

  private static final Count NOT_STARTED = new Count(0, 0);

  private final Source extents;
  private final LruMap<Long, Count> counts = new LruMap<>(FILES_MAX);

  HoleCounts(Source extents) {
    this.extents = extents;
  }

  /**
   * Returns the bytes in a file's holes. What has not been scanned yet counts as data.
   *
   * @param files how many files the request describes
   */
  long holeBytes(long inode, long size, int files) {
    Count count = counts.get(inode).orElse(NOT_STARTED);
    if (count.end < size) {
      count = extend(inode, size, count, Math.clamp(REQUEST_SCAN_MAX / files, 1, FILE_SCAN_MAX));
    }
    return Math.max(0, Math.min(count.end, size) - count.covered);
  }

  private Count extend(long inode, long size, Count start, int limit) {
    long end = Long.MAX_VALUE;
    long covered = start.covered;
    int scanned = 0;
    for (var extent : extents.touching(inode, start.end, size).entrySet()) {
      long offset = extent.getKey().offset();
      if (scanned == limit) {
        end = offset;
        break;
      }
      covered += offset + extent.getValue().length() - Math.max(offset, start.end);
      scanned++;
    }
    Count count = new Count(end, covered);
    if (scanned >= CACHED_SCAN_MIN || start.end > 0) {
      counts.put(inode, count);
    }
    return count;
  }

  /** Follows a change of the extent table. Null stands for an absent row. */
  void changed(Keys.Offset at, Keys.@Nullable Run before, Keys.@Nullable Run after) {
    Count count = counts.get(at.inode()).orElse(NOT_STARTED);
    long room = count.end - at.offset();
    if (room > 0) {
      long added = Math.min(room, length(after)) - Math.min(room, length(before));
      counts.put(at.inode(), new Count(count.end, count.covered + added));
    }
  }

  private static int length(Keys.@Nullable Run run) {
    return run == null ? 0 : run.length();
  }

  void clear() {
    counts.removeIf((_, _) -> true);
  }
}

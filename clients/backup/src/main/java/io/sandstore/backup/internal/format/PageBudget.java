package io.sandstore.backup.internal.format;

import io.sandstore.backup.DamagedBackupException;
import java.util.HashMap;
import java.util.Map;

/**
 * Bounds a walk by the size of the page files. The pages of a valid tree never repeat or overlap,
 * so their lengths in one file add up to no more than the end of the last one.
 */
final class PageBudget {

  private final Map<String, Long> used = new HashMap<>();
  private final Map<String, Long> ends = new HashMap<>();

  /** Throws if a page cannot fit next to those that were read. */
  void require(StoredRange page) throws DamagedBackupException {
    long end = Math.max(page.packEnd(), ends.getOrDefault(page.pack(), 0L));
    if (used.getOrDefault(page.pack(), 0L) + page.length() > end) {
      throw new DamagedBackupException(page.pack(), "has pages that repeat or overlap in a backup");
    }
  }

  /** Counts a page after it was read, which proves that its file is that long. */
  void charge(StoredRange page) {
    used.merge(page.pack(), (long) page.length(), Long::sum);
    ends.merge(page.pack(), page.packEnd(), Long::max);
  }
}

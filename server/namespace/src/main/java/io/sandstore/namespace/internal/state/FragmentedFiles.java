package io.sandstore.namespace.internal.state;

import java.util.LinkedHashSet;
import java.util.List;

/**
 * A queue of the files that were written at an offset, and so may have extents to merge. It is a
 * hint that is local to this process, and drops the oldest file when it is full. Thread-safe.
 */
public final class FragmentedFiles {
  static final int FILES_MAX = 16_384;

  private final LinkedHashSet<Long> inodes = new LinkedHashSet<>();

  synchronized void add(long inode) {
    inodes.add(inode);
    if (inodes.size() > FILES_MAX) {
      inodes.removeFirst();
    }
  }

  /** Removes and returns the oldest files. */
  public synchronized List<Long> take(int atMost) {
    List<Long> taken = inodes.stream().limit(atMost).toList();
    taken.forEach(inodes::remove);
    return taken;
  }
}

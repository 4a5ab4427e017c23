package io.sandstore.console;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.TreeEntry;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Adds up the file sizes below each entry of a directory, as {@code du} does, during a walk. */
final class DirectoryUsage implements Scan.Visitor {
  static final int LARGEST_MAX = 100;

  /** An entry of the directory, with the bytes and entries at and below it. */
  record Share(FileInfo file, long bytes, long entries) {}

  private static final Comparator<Share> BY_SIZE = Comparator.comparingLong(Share::bytes);

  private final PriorityQueue<Share> largest = new PriorityQueue<>(BY_SIZE);

  /** The inodes with several names that were counted. */
  private final Set<Long> counted = new HashSet<>();

  private @Nullable Share current;
  private long totalBytes;

  @Override
  public boolean visit(String path, TreeEntry found) {
    FileStat stat = found.stat();
    boolean counts = !stat.isDirectory() && (stat.links() < 2 || counted.add(stat.inode()));
    long bytes = counts ? stat.size() : 0;
    totalBytes += bytes;
    if (found.depth() == 1 || current == null) {
      finishShare();
      current = new Share(FileInfo.of(path, stat), bytes, 1);
    } else {
      current = new Share(current.file(), current.bytes() + bytes, current.entries() + 1);
    }
    return true;
  }

  private void finishShare() {
    if (current != null) {
      largest.add(current);
      current = null;
    }
    if (largest.size() > LARGEST_MAX) {
      largest.remove();
    }
  }

  long totalBytes() {
    return totalBytes;
  }

  /** Returns the largest entries, in descending order. Call it after the walk. */
  List<Share> largest() {
    finishShare();
    return largest.stream().sorted(BY_SIZE.reversed()).toList();
  }
}

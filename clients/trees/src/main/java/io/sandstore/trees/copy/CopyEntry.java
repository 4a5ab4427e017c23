package io.sandstore.trees.copy;

import io.sandstore.client.FileStat;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A file, directory or link on either side of a copy.
 *
 * @param path relative to the top, whose own path is empty
 * @param parent the inode of its directory in a cluster, or 0
 * @param linkTarget empty unless it is a symbolic link
 * @param layout all extents of a file in a cluster, if its listing had them
 * @param error set if this only marks a path whose attributes or contents cannot be read. The mark
 *     of a directory that cannot be listed follows its entry
 */
public record CopyEntry(
    String path,
    int depth,
    long parent,
    FileStat stat,
    String linkTarget,
    @Nullable List<Extent> layout,
    @Nullable IOException error) {

  private static final FileStat UNKNOWN =
      new FileStat(0, FileStat.Type.FILE, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0);

  public CopyEntry(
      String path,
      int depth,
      long parent,
      FileStat stat,
      String linkTarget,
      @Nullable List<Extent> layout) {
    this(path, depth, parent, stat, linkTarget, layout, null);
  }

  static CopyEntry unreadable(String path, int depth, IOException error) {
    return new CopyEntry(path, depth, 0, UNKNOWN, "", null, error);
  }

  /** Returns true for a relative path and for everything below it. */
  boolean isAtOrBelow(String top) {
    return top.isEmpty() || path.equals(top) || path.startsWith(top + "/");
  }

  /** Orders paths as a walk does: by code point, and a directory's contents right after it. */
  public static int compare(String first, String second) {
    int length = Math.min(first.length(), second.length());
    for (int i = 0; i < length; i++) {
      if (first.charAt(i) != second.charAt(i)) {
        return rank(first.charAt(i)) - rank(second.charAt(i));
      }
    }
    return first.length() - second.length();
  }

  private static int rank(char c) {
    return c == '/' ? -1 : Character.isSurrogate(c) ? c + 0x10000 : c;
  }

  /** Returns true for a FIFO, socket or device. */
  public boolean isSpecial() {
    return !stat.isFile() && !stat.isDirectory() && !stat.isSymlink();
  }

  /** Returns true if a link's target is absolute, or climbs above the top. */
  boolean pointsOutside() {
    int level = depth - 1;
    for (String name : linkTarget.split("/", -1)) {
      level += name.equals("..") ? -1 : name.isEmpty() || name.equals(".") ? 0 : 1;
      if (level < 0) {
        return true;
      }
    }
    return linkTarget.startsWith("/");
  }

  /** Estimates its heap bytes. */
  int weight() {
    return 200
        + 2 * (path.length() + linkTarget.length())
        + (layout == null ? 0 : 400 * layout.size());
  }
}

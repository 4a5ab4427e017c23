package io.sandstore.backup.internal.format;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A path that shares its ancestors, so that a deep tree takes memory only for its names. */
public final class TreePath {

  private final @Nullable TreePath parent;
  private final String name;

  /**
   * @param top an absolute path
   */
  public TreePath(String top) {
    this(null, top);
  }

  private TreePath(@Nullable TreePath parent, String name) {
    this.parent = parent;
    this.name = name;
  }

  /** Splits a path into its names, without empty ones and ".". */
  public static List<String> names(String path) {
    return Arrays.stream(path.split("/")).filter(n -> !n.isEmpty() && !n.equals(".")).toList();
  }

  public TreePath resolve(String child) {
    return new TreePath(this, child);
  }

  @Override
  public String toString() {
    ArrayDeque<String> names = new ArrayDeque<>();
    for (TreePath at = this; at != null; at = at.parent) {
      names.addFirst(at.name.equals("/") && at != this ? "" : at.name);
    }
    return String.join("/", names);
  }
}

package io.sandstore.tree.internal;

import java.util.ArrayList;
import java.util.List;

/**
 * Splits and joins paths in a cluster as text, without resolving or normalizing them. A path is
 * absolute, or relative to a top directory whose own path is empty.
 */
public final class ClusterPaths {
  private ClusterPaths() {}

  /** Returns the text after the last slash. */
  public static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  /** Returns the text before the last slash, which is empty for {@code /a} and for {@code a}. */
  public static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  /** Returns the parent of an absolute path, which is {@code /} at the top level. */
  public static String absoluteParent(String path) {
    String parent = parent(path);
    return parent.isEmpty() ? "/" : parent;
  }

  /** Returns the text before the name, including the last slash. */
  public static String prefix(String path) {
    return path.substring(0, path.lastIndexOf('/') + 1);
  }

  /** Appends a relative path to a directory. If either is empty, returns the other. */
  public static String join(String directory, String path) {
    return directory.isEmpty() || path.isEmpty() || directory.endsWith("/")
        ? directory + path
        : directory + "/" + path;
  }

  /** Returns the directories above a path, innermost first, without the top directory. */
  public static List<String> ancestors(String path) {
    List<String> found = new ArrayList<>();
    for (String above = parent(path); !above.isEmpty(); above = parent(above)) {
      found.add(above);
    }
    return found;
  }
}

package io.sandstore.client.internal.merge;

import java.util.ArrayList;
import java.util.List;

/** Splits relative paths. The top directory is "". */
final class PathParts {
  private PathParts() {}

  static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  static String name(String path) {
    return path.substring(path.lastIndexOf('/') + 1);
  }

  static String child(String directory, String name) {
    return directory.isEmpty() ? name : directory + "/" + name;
  }

  /** Returns the directories above a path, innermost first, without the top directory. */
  static List<String> ancestors(String path) {
    List<String> found = new ArrayList<>();
    for (String above = parent(path); !above.isEmpty(); above = parent(above)) {
      found.add(above);
    }
    return found;
  }
}

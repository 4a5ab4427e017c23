package io.sandstore.cli;

import java.io.File;

/**
 * Decides whether {@code @FILE} stands for the arguments in a local file, or is a name such as
 * {@code @types}. It is a name after {@code --}, and if there is no such local file.
 */
final class ArgumentFiles {

  private ArgumentFiles() {}

  /** Returns true if the arguments refer to local files, and none of those follows {@code --}. */
  static boolean areUsed(String[] args) {
    boolean used = false;
    boolean onlyNames = false;
    for (String argument : args) {
      onlyNames |= argument.equals("--");
      if (refersToLocalFile(argument)) {
        if (onlyNames) {
          return false;
        }
        used = true;
      }
    }
    return used;
  }

  private static boolean refersToLocalFile(String argument) {
    if (!argument.startsWith("@")) {
      return false;
    }
    File file = new File(argument.substring(1));
    return file.canRead() && !file.isDirectory();
  }
}

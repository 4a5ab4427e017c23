package io.sandstore.workspaces;

import io.sandstore.tree.internal.ClusterPaths;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;

/** Derives a workspace's path and user from its name. */
public final class WorkspaceNames {

  /** The directory of the agents' workspaces. */
  public static final String HOME = WorkspaceHome.PATH;

  static final int LENGTH_MAX = 48;

  private static final String USER_PREFIX = WorkspaceUsers.PREFIX;
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9]([\\w.-]*[A-Za-z0-9])?");
  private static final int RANDOM_DIGITS = 8;

  private WorkspaceNames() {}

  static boolean isName(String text) {
    return text.length() <= LENGTH_MAX && NAME.matcher(text).matches();
  }

  public static String require(String name) {
    if (!isName(name)) {
      throw new IllegalArgumentException(
          "invalid workspace name '%s': use up to %d letters, digits, '.', '-' and '_', with a letter or digit at each end"
              .formatted(name, LENGTH_MAX));
    }
    return name;
  }

  /** Returns the source's name, if that is usable, with a random suffix. */
  public static String generate(String source) {
    String suffix = HexFormat.of().toHexDigits(ThreadLocalRandom.current().nextInt());
    String stem = ClusterPaths.name(source);
    return isName(stem) && stem.length() < LENGTH_MAX - RANDOM_DIGITS
        ? stem + "-" + suffix
        : suffix;
  }

  public static String path(String name) {
    return HOME + "/" + name;
  }

  /** Returns the argument for a clone in commands: a workspace's name, or else the path. */
  public static String argument(String path) {
    return nameAt(path).orElse(path);
  }

  public static Optional<String> nameAt(String path) {
    return nameAfter(HOME + "/", path);
  }

  static String user(String name) {
    return USER_PREFIX + name;
  }

  static Optional<String> nameOfUser(String user) {
    return nameAfter(USER_PREFIX, user);
  }

  private static Optional<String> nameAfter(String prefix, String text) {
    return text.startsWith(prefix)
        ? Optional.of(text.substring(prefix.length())).filter(WorkspaceNames::isName)
        : Optional.empty();
  }
}

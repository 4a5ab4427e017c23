package io.sandstore.trees.copy;

import io.sandstore.text.internal.ShellPattern;
import io.sandstore.tree.internal.ClusterPaths;
import java.util.ArrayList;
import java.util.List;

/**
 * Matches paths against patterns in the style of rsync. A pattern matches the last components of a
 * path, or with a leading slash the whole path. With a trailing slash it matches only directories.
 * {@code *}, {@code ?} and {@code [a-z]} stay within one name, and {@code **} does not. Immutable.
 */
final class Excludes {
  private record Rule(ShellPattern pattern, boolean nameOnly, boolean directoryOnly) {}

  private final List<String> patterns;
  private final List<Rule> rules;

  /**
   * @throws IllegalArgumentException if a pattern is malformed
   */
  Excludes(List<String> patterns) {
    this.patterns = List.copyOf(patterns);
    rules = patterns.stream().map(Excludes::parse).toList();
  }

  /**
   * Also accepts patterns that start with the name of the copied directory, as those of rsync do.
   */
  Excludes below(String topName) {
    List<String> all = new ArrayList<>(patterns);
    for (String pattern : patterns) {
      String relative = pattern.replaceFirst("^\\.?/+", "");
      if (relative.replaceFirst("/+$", "").startsWith(topName + "/")) {
        all.add(relative.substring(topName.length()));
      }
    }
    return new Excludes(all);
  }

  /** Applies only the patterns that are a single name. */
  boolean matchesName(String name, boolean directory) {
    return rules.stream()
        .anyMatch(
            rule ->
                rule.nameOnly && (directory || !rule.directoryOnly) && rule.pattern.matches(name));
  }

  boolean matches(CopyEntry entry) {
    return !rules.isEmpty()
        && entry.depth() > 0
        && matches(entry.path(), entry.stat().isDirectory());
  }

  boolean matches(String path, boolean directory) {
    String name = ClusterPaths.name(path);
    for (Rule rule : rules) {
      if ((directory || !rule.directoryOnly) && rule.pattern.matches(rule.nameOnly ? name : path)) {
        return true;
      }
    }
    return false;
  }

  private static Rule parse(String text) {
    String glob = text.replaceAll("^\\.?/+|/+$", "");
    if (glob.isEmpty()) {
      throw new IllegalArgumentException("the exclude pattern '" + text + "' has no name");
    }
    if (glob.matches("(?s).*\\[:[a-z]+:].*")) {
      throw new IllegalArgumentException(
          "the exclude pattern '" + text + "' has a named class; use a range such as [0-9]");
    }
    boolean anchored = text.startsWith("/") || text.startsWith("./");
    boolean nameOnly = !anchored && !glob.contains("/") && !glob.contains("**");
    ShellPattern pattern = new ShellPattern(anchored || nameOnly ? glob : "**/" + glob);
    return new Rule(pattern, nameOnly, text.endsWith("/"));
  }
}

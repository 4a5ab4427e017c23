package io.sandstore.client.internal.merge;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.eclipse.jgit.errors.InvalidPatternException;
import org.eclipse.jgit.ignore.FastIgnoreRule;
import org.eclipse.jgit.ignore.IMatcher;
import org.eclipse.jgit.ignore.IgnoreNode;

/** The patterns of one {@code .gitignore} or {@code info/exclude}. Not thread-safe. */
final class IgnoreFile {
  static final IgnoreFile EMPTY = new IgnoreFile(List.of(), true);

  /** Stands for a file that could include any path again, and therefore ignores none. */
  static final IgnoreFile UNREADABLE = new IgnoreFile(List.of(), false);

  static final int BYTES_MAX = 256 << 10;

  // JGit matches by backtracking, so the time grows exponentially with the wildcards.
  private static final int STARS_PER_NAME_MAX = 4;
  private static final int STARS_MAX = 8;

  /** JGit splits a pattern at every slash, and git does not. */
  private static final Pattern SLASH_IN_BRACKETS = Pattern.compile("\\[[^\\[\\]/]*+/[^\\]]*+]");

  private final IgnoreNode node;
  private final boolean readable;

  private IgnoreFile(List<FastIgnoreRule> rules, boolean readable) {
    this.node = new IgnoreNode(rules);
    this.readable = readable;
  }

  static IgnoreFile parse(String text) {
    List<FastIgnoreRule> rules = new ArrayList<>();
    for (String line : text.replaceFirst("^\uFEFF", "").split("\r?\n", -1)) {
      if (line.isBlank() || line.startsWith("#") || line.equals("/")) {
        continue;
      }
      if (stars(line) > STARS_MAX
          || SLASH_IN_BRACKETS.matcher(line).find()
          || Arrays.stream(line.split("/", -1))
              .anyMatch(name -> stars(name) > STARS_PER_NAME_MAX)) {
        return UNREADABLE;
      }
      if (isValid(line)) {
        rules.add(new FastIgnoreRule(line));
      }
    }
    return new IgnoreFile(rules, true);
  }

  private static long stars(String pattern) {
    return pattern.replace("**", "*").chars().filter(c -> c == '*').count();
  }

  /** As in git, an invalid pattern matches nothing. {@link FastIgnoreRule} would log it. */
  private static boolean isValid(String pattern) {
    try {
      var _ = IMatcher.createPathMatcher(pattern, false);
      return true;
    } catch (InvalidPatternException | IndexOutOfBoundsException _) {
      return false;
    }
  }

  int patterns() {
    return node.getRules().size();
  }

  /** Returns whether the last matching pattern excludes a path, or empty if none matches. */
  Optional<Boolean> excludes(String relativePath, boolean directory) {
    return readable
        ? Optional.ofNullable(node.checkIgnored(relativePath, directory))
        : Optional.of(false);
  }
}

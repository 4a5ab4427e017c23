package io.sandstore.client.internal.merge;

import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Resolves git's references from the text of their files. */
final class GitRefs {
  static final String HEAD = "HEAD";
  static final String PACKED = "packed-refs";
  static final String BRANCHES = "refs/heads/";

  private static final int SYMBOLIC_DEPTH_MAX = 5;
  private static final String ID = "([0-9a-f]{40}(?:[0-9a-f]{24})?)";
  private static final Pattern DIRECT = Pattern.compile(ID);
  private static final Pattern PACKED_REF =
      Pattern.compile(
          "^" + ID + " (.+)(?:\n\\^" + ID + ")?", Pattern.MULTILINE | Pattern.UNIX_LINES);
  private static final Pattern FILE =
      Pattern.compile("HEAD|packed-refs|worktrees/[^/]+/HEAD|refs/.+(?<!\\.lock)", Pattern.DOTALL);

  private GitRefs() {}

  /** Returns true if a path in a git directory holds references. */
  static boolean isRefFile(String path) {
    return FILE.matcher(path).matches();
  }

  /**
   * Returns the object ID of each reference, in hexadecimal. As in git, a broken or unborn
   * reference does not count. A packed tag yields the object that it points to.
   *
   * @param files the text of each {@link #isRefFile file}
   */
  static SortedMap<String, String> resolve(Map<String, String> files) {
    Map<String, String> values = new TreeMap<>();
    Matcher packed = PACKED_REF.matcher(files.getOrDefault(PACKED, ""));
    while (packed.find()) {
      values.put(packed.group(2), packed.group(packed.group(3) == null ? 1 : 3));
    }
    files.forEach((name, text) -> values.put(name, text.strip()));
    values.remove(PACKED);
    SortedMap<String, String> ids = new TreeMap<>();
    values.keySet().forEach(name -> follow(values, name).ifPresent(id -> ids.put(name, id)));
    return ids;
  }

  private static Optional<String> follow(Map<String, String> values, String name) {
    String value = values.getOrDefault(name, "");
    for (int depth = 0; depth < SYMBOLIC_DEPTH_MAX && value.startsWith("ref:"); depth++) {
      value = values.getOrDefault(value.substring("ref:".length()).strip(), "");
    }
    return Optional.of(value).filter(DIRECT.asMatchPredicate());
  }
}

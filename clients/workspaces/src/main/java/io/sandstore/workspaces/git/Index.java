package io.sandstore.workspaces.git;

import java.io.IOException;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The entries of an index, as git lists them.
 *
 * @param sparse the paths that a sparse checkout leaves out
 */
record Index(NavigableMap<String, GitEntry> entries, Set<String> sparse, boolean hasConflicts) {

  /** The time, in seconds, and the size that a file had when git last looked at it. */
  record Recorded(long mtime, long size) {}

  /** The next entry of {@code git ls-files --debug -z}. A name may have line feeds. */
  private static final Pattern ENTRY =
      Pattern.compile(
          "(?d)\\G([^\0]*)\0.*\n  mtime: (\\d+).*\n.*\n.*\n  size: (\\d+)\tflags: (\\w+)\n?");

  /** Leaves out the entries that git does not compare with their files. */
  static Map<String, Recorded> recorded(Git git) throws IOException {
    return recorded(git.run("ls-files", "--debug", "-z"));
  }

  static Map<String, Recorded> recorded(String listing) {
    return ENTRY
        .matcher(listing)
        .results()
        .filter(entry -> entry.group(4).equals("0"))
        .collect(
            Collectors.toMap(
                entry -> entry.group(1),
                entry ->
                    new Recorded(Long.parseLong(entry.group(2)), Long.parseLong(entry.group(3))),
                (first, _) -> first));
  }

  static Index of(Git git) throws IOException {
    NavigableMap<String, GitEntry> entries = new TreeMap<>();
    Set<String> sparse = new HashSet<>();
    boolean conflicts = false;
    for (String line : git.fields("ls-files", "--stage", "-t", "-z")) {
      int tab = line.indexOf('\t');
      String[] words = line.substring(0, tab).split(" ", -1);
      String path = line.substring(tab + 1);
      entries.put(path, new GitEntry(words[1], words[2]));
      conflicts |= !words[3].equals("0");
      if (words[0].equals("S")) {
        sparse.add(path);
      }
    }
    return new Index(entries, sparse, conflicts);
  }

  Optional<GitEntry> at(String path) {
    return Optional.ofNullable(entries.get(path));
  }

  /** Returns true if there is an entry at or below a path. */
  boolean tracks(String path) {
    String below = entries.ceilingKey(path + "/");
    return entries.containsKey(path) || (below != null && below.startsWith(path + "/"));
  }
}

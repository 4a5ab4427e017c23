package io.sandstore.client.internal.merge;

import io.sandstore.tree.internal.ClusterPaths;
import java.util.TreeSet;

/** Chooses valid names for new branches that collide with nothing in a repository. */
final class BranchNames {
  /** At four bytes per character, a name and its suffix fit into a directory entry. */
  private static final int CHARS_MAX = 56;

  /** Paths in the git directory. A directory has a final slash. */
  private final TreeSet<String> taken = new TreeSet<>();

  BranchNames(GitDirectory git) {
    taken.addAll(git.refs().keySet());
    git.entries()
        .subMap("refs/", "refs0")
        .forEach((path, stat) -> taken.add(stat.isDirectory() ? path + "/" : path));
  }

  /** Reserves and returns DIRECTORY/NAME. Either part gets a number if it is taken. */
  String choose(String directory, String name) {
    String parent = clean(directory);
    for (int number = 2; taken.contains(GitRefs.BRANCHES + parent); number++) {
      parent = clean(directory) + "-" + number;
    }
    String branch = parent + "/" + clean(name);
    for (int number = 2; !isFree(branch); number++) {
      branch = parent + "/" + clean(name) + "-" + number;
    }
    taken.add(GitRefs.BRANCHES + branch);
    return branch;
  }

  boolean isFree(String branch) {
    String ref = GitRefs.BRANCHES + branch;
    String below = taken.ceiling(ref + "/");
    return !taken.contains(ref)
        && !taken.contains(ClusterPaths.parent(ref))
        && (below == null || !below.startsWith(ref + "/"));
  }

  /** Keeps only characters that are safe in a reference and in a shell. */
  private static String clean(String name) {
    int end =
        name.offsetByCodePoints(0, Math.min(CHARS_MAX, name.codePointCount(0, name.length())));
    String cleaned =
        name.substring(0, end).replaceAll("[^\\p{L}\\p{N}._-]|^\\.|\\.(?=\\.|lock$|$)", "-");
    return cleaned.isEmpty() ? "-" : cleaned;
  }
}

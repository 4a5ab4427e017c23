package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.Resolution;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/** The merge of a branch into {@code HEAD}, made by git without a working tree. Not thread-safe. */
final class CommitMerge {

  /** A path that git could not merge, with its version on each side. */
  record Conflict(String reason, Optional<GitEntry> ours, Optional<GitEntry> theirs) {}

  /** Those that are not resolved yet. */
  final SortedMap<String, Conflict> conflicts = new TreeMap<>();

  private final Checkout target;
  private final String branch;
  private final String tip;
  private final boolean fastForward;
  private final Git git;
  private String tree;

  /**
   * @param branch a short name for the tip, which appears in markers and in the message
   * @param unrelated whether the two may lack a common commit
   */
  CommitMerge(Checkout target, String branch, String tip, boolean unrelated) throws IOException {
    this.target = target;
    this.branch = branch;
    this.tip = tip;
    boolean follows = target.head.isEmpty() || target.git.isAncestor(target.head.get(), tip);
    this.fastForward =
        follows && (target.head.isEmpty() || target.mirror.settings.mayFastForward());
    List<String> attributes =
        target.index.entries().keySet().stream()
            .filter(path -> !follows && path.endsWith("/.gitattributes"))
            .toList();
    this.git = follows ? target.git : target.withAttributes(attributes);
    this.tree = follows ? git.run("rev-parse", tip + "^{tree}") : merge(unrelated);
  }

  private String merge(boolean unrelated) throws IOException {
    // A tag may have the branch's name.
    String name = git.commitOf(branch).equals(Optional.of(tip)) ? branch : tip;
    List<String> command =
        new ArrayList<>(List.of("merge-tree", "--write-tree", "-z", "HEAD", name));
    if (unrelated) {
      command.add(1, "--allow-unrelated-histories");
    }
    Git.Exit exit = git.attempt("", command.toArray(String[]::new));
    Iterator<String> fields = exit.fields().iterator();
    if (!fields.hasNext()) {
      throw Git.refusal("git merge-tree failed: " + exit.errors());
    }
    String merged = fields.next();
    Map<String, Map<String, GitEntry>> stages = new TreeMap<>();
    for (String line; fields.hasNext() && !(line = fields.next()).isEmpty(); ) {
      String[] words = line.split("[ \t]", 4);
      stages
          .computeIfAbsent(words[3], _ -> new HashMap<>())
          .put(words[2], new GitEntry(words[0], words[1]));
    }
    Map<String, String> reasons = reasons(fields);
    stages.forEach(
        (path, versions) ->
            conflicts.put(
                path,
                new Conflict(
                    reasons.getOrDefault(path, "git reports a conflict"),
                    Optional.ofNullable(versions.get("2")),
                    Optional.ofNullable(versions.get("3")))));
    if (exit.code() != 0 && conflicts.isEmpty()) {
      throw Git.refusal("git cannot merge: " + String.join("; ", new TreeSet<>(reasons.values())));
    }
    return merged;
  }

  /** Each message has a number of paths, the paths, a type and a text. */
  private static Map<String, String> reasons(Iterator<String> fields) {
    Map<String, String> reasons = new HashMap<>();
    for (String count; fields.hasNext() && (count = fields.next()).matches("\\d+"); ) {
      List<String> paths = Stream.generate(fields::next).limit(Long.parseLong(count)).toList();
      boolean conflict = fields.next().startsWith("CONFLICT");
      String text = fields.next().strip();
      if (conflict) {
        paths.forEach(path -> reasons.put(path, text));
      }
    }
    return reasons;
  }

  /** Returns the merged tree. The files of conflicts have git's markers. */
  String tree() {
    return tree;
  }

  boolean isFastForward() {
    return fastForward;
  }

  /** Returns the entry that a resolution gives to a conflicting path. */
  Optional<GitEntry> entryOf(String path, Resolution resolution) throws IOException {
    Conflict conflict = requireNonNull(conflicts.get(path));
    return switch (resolution) {
      case Resolution.Source _ -> conflict.ours;
      case Resolution.Workspace _ -> conflict.theirs;
      case Resolution.Edited edited -> {
        boolean executable =
            Stream.concat(conflict.ours.stream(), conflict.theirs.stream())
                .anyMatch(entry -> entry.mode().equals(GitEntry.EXECUTABLE));
        Git.Exit stored =
            git.feed(
                git.store(edited.contents()), "hash-object", "-w", "--stdin", "--path=" + path);
        yield GitEntry.of(executable ? GitEntry.EXECUTABLE : GitEntry.FILE, stored.text().strip());
      }
    };
  }

  /** Replaces conflicts by entries, or by nothing. */
  void resolve(Map<String, Optional<GitEntry>> entries) throws IOException {
    if (!entries.isEmpty()) {
      Git resolving = git.withIndexOf(tree);
      GitEntry.setAll(resolving, entries);
      tree = resolving.run("write-tree", "--missing-ok");
      conflicts.keySet().removeAll(entries.keySet());
    }
  }

  /** Returns the commit that {@code HEAD} moves to. There must be no conflict. */
  String commit() throws IOException {
    if (!conflicts.isEmpty()) {
      throw new IllegalStateException("unresolved conflict at " + conflicts.firstKey());
    }
    return fastForward
        ? tip
        : git.run(
            "commit-tree",
            tree,
            "-p",
            target.head.orElseThrow(),
            "-p",
            tip,
            "-m",
            "Merge branch '" + branch + "'");
  }
}

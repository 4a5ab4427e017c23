package io.sandstore.workspaces.git;

import io.sandstore.client.MergePlan;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** Brings a workspace's commits into the mirror of its source, as branches. Not thread-safe. */
final class Branches {

  private static final int BRANCHES_MAX = 100;
  private static final int SUBJECTS_MAX = 20;

  /** The objects that the source's references named before. */
  final Set<String> present;

  /** By the short name of a new or moved branch, its commit. */
  final Map<String, String> created = new LinkedHashMap<>();

  private final Checkout source;
  private final Checkout workspace;
  private final String name;

  /**
   * @param directory the name of the workspace's directory
   */
  Branches(Checkout source, Checkout workspace, String directory) throws IOException {
    this.source = source;
    this.workspace = workspace;
    this.name = component(directory);
    this.present = source.tips();
  }

  /** Returns a valid last part of a branch's name. */
  static String component(String text) {
    return text.replaceAll("[^\\p{L}\\p{N}_.-]|^\\.|\\.(?=\\.|lock$|$)", "-");
  }

  /**
   * Copies and verifies the history of the workspace's result and of its other new branches.
   *
   * @return the result's branch, unless the source's {@code HEAD} has its commits already
   */
  Optional<String> receive(Optional<String> tip) throws IOException {
    Map<String, String> others = newBranches();
    List<String> commits = new ArrayList<>(others.values());
    tip.ifPresent(commits::add);
    transfer(workspace.git, source.git, commits, present);
    Optional<String> branch = Optional.empty();
    if (tip.isPresent() && !isMerged(tip.get())) {
      branch = Optional.of(create(List.of("workspace/" + name, "workspace-" + name), tip.get()));
    }
    for (Map.Entry<String, String> other : others.entrySet()) {
      if (tip.isEmpty() || !source.git.isAncestor(other.getValue(), tip.get())) {
        String last = component(other.getKey());
        create(
            List.of("workspace-" + name + "/" + last, "workspace-" + name + "-" + last),
            other.getValue());
      }
    }
    return branch;
  }

  /** The receiver computes each object's name itself, and rejects malformed and missing ones. */
  static void transfer(Git from, Git to, Collection<String> commits, Collection<String> present)
      throws IOException {
    String range = MirrorUpload.range(commits, present);
    Path pack =
        from.feed(range, "pack-objects", "--revs", "--stdout", "--non-empty", "-q").output();
    if (Files.size(pack) > 0) {
      to.feed(pack, "index-pack", "--stdin", "--fsck-objects");
    }
    to.feed(range, "rev-list", "--objects", "--quiet", "--missing=allow-promisor", "--stdin");
  }

  /** Returns the branches whose commits neither a reference nor a reflog of the source leads to. */
  private Map<String, String> newBranches() throws IOException {
    List<String> all =
        workspace.git.lines(
            "for-each-ref", "--format=%(objectname) %(refname:lstrip=2)", "refs/heads");
    Set<String> known = new TreeSet<>(present);
    known.addAll(source.git.lines("rev-list", "--all", "--reflog", "--no-walk"));
    String range =
        MirrorUpload.range(all.stream().map(line -> line.split(" ", 2)[0]).toList(), known);
    Set<String> missing =
        workspace.git.feed(range, "rev-list", "--stdin").text().lines().collect(Collectors.toSet());
    Map<String, String> found = new TreeMap<>();
    for (String line : all) {
      String[] words = line.split(" ", 2);
      if (missing.contains(words[0])) {
        found.put(words[1], words[0]);
      }
    }
    if (found.size() > BRANCHES_MAX) {
      throw Git.refusal(
          "%s has more than %d new branches: delete some"
              .formatted(workspace.files.top(), BRANCHES_MAX));
    }
    return found;
  }

  private boolean isMerged(String commit) throws IOException {
    return source.head.isPresent() && source.git.isAncestor(commit, source.head.get());
  }

  /** Takes the first name that is free, or whose commits stay reachable. */
  private String create(List<String> stems, String commit) throws IOException {
    List<String> taken =
        source.git.lines("for-each-ref", "--format=%(refname:lstrip=2)", "refs/heads");
    String stem =
        taken.contains(ClusterPaths.parent(stems.getFirst())) ? stems.getLast() : stems.getFirst();
    for (int number = 1; ; number++) {
      String branch = number == 1 ? stem : stem + "-" + number;
      String reference = "refs/heads/" + branch;
      boolean free =
          taken.contains(branch)
              ? !reference.equals(source.branch())
                  && (source.git.isAncestor(reference, commit) || isMerged(reference))
              : taken.stream()
                  .noneMatch(
                      other -> other.equalsIgnoreCase(branch) || other.startsWith(branch + "/"));
      if (free && created.putIfAbsent(branch, commit) == null) {
        source.git.run("update-ref", "-m", "sandstore workspace", reference, commit);
        return branch;
      }
    }
  }

  /** Describes the branches for a review. */
  List<MergePlan.Branch> describe(String repository) throws IOException {
    List<MergePlan.Branch> described = new ArrayList<>();
    for (Map.Entry<String, String> branch : created.entrySet()) {
      String range = source.head.map(head -> head + "..").orElse("") + branch.getValue();
      described.add(
          new MergePlan.Branch(
              repository,
              branch.getKey(),
              branch.getValue(),
              Integer.parseInt(source.git.run("rev-list", "--count", range)),
              source.git.fields("log", "-z", "--format=%s", "-" + SUBJECTS_MAX, range, "--")));
    }
    return described;
  }
}

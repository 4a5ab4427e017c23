package io.sandstore.workspaces.git;

import io.sandstore.wire.CloneChange;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * The result of a workspace as a commit: its {@code HEAD}, or a commit of its uncommitted work on
 * top. The same work always gives the same commit. A file that the agent has not touched is no part
 * of it, even if the source had not committed it.
 *
 * @param id empty if there is neither a commit nor a file
 */
record LastCommit(Optional<String> id, WorkingFiles files) {

  /**
   * @param changes by their paths in the repository, the files that the workspace has changed
   * @param submodules the new commit of each submodule that has one
   */
  static LastCommit of(
      Checkout workspace,
      String name,
      Map<String, CloneChange> changes,
      Map<String, String> submodules)
      throws IOException {
    Map<String, Optional<WorkingFiles.Version>> versions = new TreeMap<>();
    changes.forEach(
        (path, change) -> versions.put(path, WorkingFiles.Version.of(change.getOurs())));
    versions.keySet().removeAll(workspace.index.sparse());
    WorkingFiles files = WorkingFiles.add(workspace, versions);
    Map<String, Optional<GitEntry>> links = new TreeMap<>();
    submodules.forEach((path, commit) -> links.put(path, GitEntry.of(GitEntry.SUBMODULE, commit)));
    Git git = files.git();
    GitEntry.setAll(git, links);
    String tree = git.run("write-tree", "--missing-ok");
    if (tree.equals(git.run("rev-parse", workspace.headOrEmpty() + "^{tree}"))) {
      return new LastCommit(workspace.head, files);
    }

    long seconds =
        versions.values().stream()
            .flatMap(Optional::stream)
            .mapToLong(version -> version.stat().ctime().getEpochSecond())
            .max()
            .orElse(0);
    List<String> command = new ArrayList<>(List.of("commit-tree", tree));
    command.addAll(List.of("-m", "Uncommitted work of workspace " + name));
    if (workspace.head.isPresent()) {
      String parent = git.run("log", "-1", "--format=%ct", workspace.head.get(), "--");
      seconds = Math.max(seconds, parent.matches("\\d{1,10}") ? Long.parseLong(parent) : 0);
      command.addAll(List.of("-p", workspace.head.get()));
    }
    for (String role : List.of("GIT_AUTHOR_", "GIT_COMMITTER_")) {
      git =
          git.with(role + "NAME", "Workspace " + name)
              .with(role + "EMAIL", "workspace@localhost")
              .with(role + "DATE", "@" + seconds + " +0000");
    }
    return new LastCommit(Optional.of(git.run(command.toArray(String[]::new))), files);
  }
}

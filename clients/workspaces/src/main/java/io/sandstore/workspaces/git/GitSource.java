package io.sandstore.workspaces.git;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/** Rejects a source whose clone would lead git to another repository (EINVAL). Needs no git. */
public final class GitSource {

  private static final Pattern OUTSIDE_WORKTREE =
      Pattern.compile("(?im)(^|])\\h*worktree\\h*=\\h*\"?/");

  /** Git cannot use a worktree with a longer path. */
  private static final int LOCAL_PATH_CHARS_MAX = 4096;

  private GitSource() {}

  /** Checks the source of a workspace, and the repositories directly below a plain directory. */
  public static void requireSelfContained(SandstoreClient client, String source)
      throws IOException {
    ClusterTree tree = new ClusterTree(client, source);
    if (!requireWritesInside(client, source)) {
      requireNoLinkedWorktree(
          tree, subdirectories(tree, "").stream().map(name -> name + "/.git").toList());
    } else if (tree.find(".git/objects/info/alternates").isPresent()) {
      throw refusal(source, "borrows objects from another repository");
    }
  }

  /**
   * Checks only that git would not write outside the clone of a repository.
   *
   * @return whether the source is a repository
   */
  public static boolean requireWritesInside(SandstoreClient client, String source)
      throws IOException {
    ClusterTree tree = new ClusterTree(client, source);
    Map<String, FileStat> found = tree.findAll(List.of(".git", ".git/commondir", ".git/worktrees"));
    FileStat git = found.get(".git");
    if (git == null) {
      return false;
    } else if (!git.isDirectory() || found.containsKey(".git/commondir")) {
      throw refusal(
          source,
          "is a linked worktree or a submodule, whose commits would go to another repository");
    } else if (hasAbsoluteWorktree(new String(tree.read(".git/config"), UTF_8))) {
      throw refusal(source, "sets core.worktree to a directory outside it");
    } else if (found.containsKey(".git/worktrees")) {
      requireNoLinkedWorktree(tree, possibleWorktrees(tree));
    }
    return true;
  }

  static boolean hasAbsoluteWorktree(String config) {
    return OUTSIDE_WORKTREE.matcher(config).find();
  }

  private static List<String> possibleWorktrees(ClusterTree tree) throws IOException {
    List<String> paths = new ArrayList<>();
    for (String name : subdirectories(tree, ".git/worktrees")) {
      paths.addAll(
          relativeEnds(new String(tree.read(".git/worktrees/" + name + "/gitdir"), UTF_8)));
    }
    return paths;
  }

  /** Git records a local path for each worktree. Any end of it may be its path in the tree. */
  static List<String> relativeEnds(String recorded) {
    List<String> paths = new ArrayList<>();
    for (String rest = recorded.strip();
        rest.endsWith("/.git") && rest.length() <= LOCAL_PATH_CHARS_MAX;
        rest = rest.substring(rest.indexOf('/') + 1)) {
      if (!rest.matches("(?s)/.*|(.*/)?\\.\\.?/.*")) {
        paths.add(rest);
      }
    }
    return paths;
  }

  private static List<String> subdirectories(ClusterTree tree, String directory)
      throws IOException {
    return tree.entries(directory).stream()
        .filter(entry -> entry.stat().isDirectory())
        .map(DirectoryPage.Entry::name)
        .toList();
  }

  /**
   * @param candidates paths that end in {@code .git}
   */
  private static void requireNoLinkedWorktree(ClusterTree tree, List<String> candidates)
      throws IOException {
    for (Map.Entry<String, FileStat> git : tree.findRare(candidates).entrySet()) {
      if (git.getValue().isFile()
          && new String(tree.read(git.getKey()), UTF_8).startsWith("gitdir: /")) {
        throw Git.refusal(
            "%s is a linked worktree, whose commits would go to another repository: remove it, or replace it with the result of 'git clone'"
                .formatted(tree.absolute(ClusterPaths.parent(git.getKey()))));
      }
    }
  }

  private static PosixException refusal(String source, String problem) {
    return Git.refusal(
        "%s %s: store the result of 'git clone --dissociate' instead".formatted(source, problem));
  }
}

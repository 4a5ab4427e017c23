package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * One version of the code in a comparison of versions.
 *
 * @param label its name in results
 * @param source the hash of a git tree, or an image reference
 * @param description identifies the code in the report
 */
record Version(String label, String source, String description) {

  /** The name of the working tree on the command line. */
  static final String WORKING_TREE = ".";

  /** Each version runs its own load generator, which release 0.5.0 introduced. */
  static final String LOAD =
      "tools/bench/src/main/java/io/sandstore/bench/internal/load/LoadJob.java";

  /** Uses an index of its own, so that the user's staged changes stay as they are. */
  private static final String SNAPSHOT =
      """
      cd "$1"
      export GIT_INDEX_FILE="$2/index"
      git read-tree HEAD
      git add --all
      git write-tree
      """;

  /**
   * Resolves a git revision, or takes a snapshot of the working tree, which includes uncommitted
   * changes and the new files that git does not ignore.
   *
   * @throws IllegalArgumentException if there is no such commit, or it is too old
   */
  static Version ofGit(String name) throws IOException {
    return ofGit(name, Checkout.resolve(""));
  }

  static Version ofGit(String name, Path checkout) throws IOException {
    Shell git = Shell.HERE.through("git", "-C", checkout.toString());
    String revision = name.equals(WORKING_TREE) ? "HEAD" : name;
    String commit;
    try {
      commit = git.run("rev-parse", "--verify", "--end-of-options", revision + "^{commit}");
      git.run("cat-file", "-e", commit); // The revision may have been a negation, such as ^HEAD.
    } catch (IOException e) {
      throw new IllegalArgumentException(
          ("cannot compare version '%s': it is not a commit of %s; "
                  + "use a hash, a branch, a tag, HEAD, or . for the working tree")
              .formatted(name, checkout),
          e);
    }
    String hash = git.run("rev-parse", "--short=8", commit);
    String tree = git.run("rev-parse", commit + "^{tree}");
    if (name.equals(WORKING_TREE)) {
      String snapshot = snapshot(checkout);
      String changes =
          snapshot.equals(tree)
              ? "no changes"
              : "%s (git diff %s %.12s)"
                  .formatted(git.run("diff", "--shortstat", tree, snapshot), hash, snapshot);
      return new Version("working tree", snapshot, "commit %s with %s".formatted(hash, changes));
    }
    if (git.run("ls-tree", tree, LOAD).isEmpty()) {
      throw new IllegalArgumentException(
          "cannot compare version '%s': use release 0.5.0 or a later commit".formatted(name));
    }
    String subject = git.run("show", "--no-patch", "--no-show-signature", "--format=%s", commit);
    return new Version(hash, tree, "commit %s (%s)".formatted(hash, subject));
  }

  private static String snapshot(Path checkout) throws IOException {
    Path scratch = Files.createTempDirectory("snapshot");
    try {
      return Shell.HERE.script(SNAPSHOT, checkout.toString(), scratch.toString());
    } finally {
      Files.deleteIfExists(scratch.resolve("index"));
      Files.deleteIfExists(scratch.resolve("index.lock"));
      Files.delete(scratch);
    }
  }
}

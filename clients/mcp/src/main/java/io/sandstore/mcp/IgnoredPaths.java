package io.sandstore.mcp;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.merge.IgnoreRules;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The paths below a directory that are in a {@code .git} or that git ignores. Not thread-safe. */
final class IgnoredPaths {
  private static final String DOT_GIT = ".git";

  private final @Nullable IgnoreRules rules;

  /** The directory's path in the tree of the rules. */
  private final String prefix;

  private IgnoredPaths(@Nullable IgnoreRules rules, String prefix) {
    this.rules = rules;
    this.prefix = prefix;
  }

  static IgnoredPaths none() {
    return new IgnoredPaths(null, "");
  }

  /** A caller who names an ignored directory wants its contents, so outer rules then lapse. */
  static IgnoredPaths below(Cluster cluster, String directory) throws IOException {
    String repository = repositoryAround(cluster, directory).orElse(directory);
    String prefix = String.join("/", Cluster.names(directory.substring(repository.length())));
    IgnoreRules rules = IgnoreRules.of(cluster.client(), repository);
    IgnoredPaths paths =
        rules.isIgnored(prefix, true)
            ? new IgnoredPaths(IgnoreRules.of(cluster.client(), directory), "")
            : new IgnoredPaths(rules, prefix);
    paths.load(List.of(DOT_GIT)); // Any entry of the directory loads its rules.
    return paths;
  }

  private static Optional<String> repositoryAround(Cluster cluster, String directory)
      throws IOException {
    for (String at = directory; ; at = ClusterPaths.absoluteParent(at)) {
      String dotGit = ClusterPaths.join(at, DOT_GIT);
      if (Attempts.get(() -> cluster.find(dotGit).isPresent(), Errno.EACCES, Errno.ENOTDIR)
          .orElse(false)) {
        return Optional.of(at);
      } else if (at.equals("/")) {
        return Optional.empty();
      }
    }
  }

  /** Reads the rules for many paths with few requests. */
  void load(List<String> paths) throws IOException {
    if (rules != null) {
      rules.load(paths.stream().map(path -> ClusterPaths.join(prefix, path)).toList());
    }
  }

  boolean contains(String path, FileStat stat) throws IOException {
    return rules != null
        && !path.isEmpty()
        && (isInDotGit(path)
            || rules.isIgnored(ClusterPaths.join(prefix, path), stat.isDirectory()));
  }

  /** Like {@link #contains}, but false if the rules for the path have not been read. */
  boolean isKnownToContain(String path, FileStat stat) throws IOException {
    return rules != null
        && (isInDotGit(path) || rules.isLoaded(ClusterPaths.join(prefix, path)))
        && contains(path, stat);
  }

  private static boolean isInDotGit(String path) {
    return ("/" + path + "/").contains("/" + DOT_GIT + "/");
  }
}

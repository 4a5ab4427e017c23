package io.sandstore.mcp;

import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.git.IgnoredFiles;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The paths below a directory that are in a {@code .git} or that git ignores. Not thread-safe. */
final class IgnoredPaths implements Closeable {
  private static final String DOT_GIT = ".git";

  private final @Nullable IgnoredFiles rules;

  /** The directory's path in the tree of the rules. */
  private final String prefix;

  private IgnoredPaths(@Nullable IgnoredFiles rules, String prefix) {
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
    IgnoredFiles rules = new IgnoredFiles(cluster.client(), repository);
    try {
      rules.load(Map.of(prefix, true));
    } catch (IOException e) {
      rules.close();
      throw e;
    }
    if (!rules.contains(prefix)) {
      return new IgnoredPaths(rules, prefix);
    }
    rules.close();
    return new IgnoredPaths(new IgnoredFiles(cluster.client(), directory), "");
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

  /**
   * Asks git about many paths at once.
   *
   * @param paths with true for a directory
   */
  void load(Map<String, Boolean> paths) throws IOException {
    if (rules != null) {
      Map<String, Boolean> all = new HashMap<>();
      paths.forEach((path, directory) -> all.put(ClusterPaths.join(prefix, path), directory));
      rules.load(all);
    }
  }

  /** Is false for a path that has not been loaded, unless it is below an ignored one. */
  boolean contains(String path) {
    return rules != null && !path.isEmpty() && rules.contains(ClusterPaths.join(prefix, path));
  }

  @Override
  public void close() {
    if (rules != null) {
      rules.close();
    }
  }
}

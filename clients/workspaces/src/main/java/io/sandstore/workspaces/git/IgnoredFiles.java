package io.sandstore.workspaces.git;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.merge.Repositories;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.Closeable;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Asks git which paths of a tree it ignores. The tree may have any number of repositories, and
 * paths are relative to it. Not thread-safe.
 */
public final class IgnoredFiles implements Closeable {

  private final ClusterTree tree;

  /** For each directory that was examined, the repository at it. */
  private final Map<String, Optional<Checkout>> repositories = new HashMap<>();

  private final Set<String> asked = new HashSet<>();
  private final Set<String> ignored = new HashSet<>();
  private @Nullable Scratch scratch;

  /** Sends no request. */
  public IgnoredFiles(SandstoreClient client, String tree) {
    this.tree = new ClusterTree(client, tree);
  }

  /**
   * Asks about paths and the directories above them.
   *
   * @param paths with true for a directory
   */
  public void load(Map<String, Boolean> paths) throws IOException {
    Map<String, Boolean> all = new TreeMap<>(paths);
    paths
        .keySet()
        .forEach(path -> ClusterPaths.ancestors(path).forEach(above -> all.put(above, true)));
    all.keySet().removeIf(path -> path.isEmpty() || contains(path) || !asked.add(path));
    findRepositories(all.keySet());
    Map<String, Map<String, Boolean>> byRoot = new TreeMap<>();
    all.forEach(
        (path, directory) ->
            Stream.concat(ClusterPaths.ancestors(path).stream(), Stream.of(""))
                .filter(above -> repositories.getOrDefault(above, Optional.empty()).isPresent())
                .findFirst()
                .ifPresent(
                    root ->
                        byRoot
                            .computeIfAbsent(root, _ -> new TreeMap<>())
                            .put(
                                path.substring(root.isEmpty() ? 0 : root.length() + 1),
                                directory)));
    for (Map.Entry<String, Map<String, Boolean>> root : byRoot.entrySet()) {
      Checkout checkout = requireNonNull(repositories.get(root.getKey())).orElseThrow();
      checkout
          .ignored(root.getValue())
          .forEach(path -> ignored.add(ClusterPaths.join(root.getKey(), path)));
    }
  }

  private void findRepositories(Set<String> paths) throws IOException {
    Set<String> probes = new TreeSet<>();
    for (String path : paths) {
      String directory = ClusterPaths.parent(path);
      if (repositories.putIfAbsent(directory, Optional.empty()) == null) {
        probes.add(ClusterPaths.join(directory, Repositories.DOT_GIT));
      }
    }
    for (String git : tree.findRare(probes).keySet()) {
      String root = ClusterPaths.parent(git);
      // Nothing is ignored in a repository that git or the caller cannot read.
      Attempts.get(() -> open(root), Errno.EINVAL, Errno.EACCES)
          .ifPresent(checkout -> repositories.put(root, checkout));
    }
  }

  private Optional<Checkout> open(String root) throws IOException {
    Optional<String> git = Checkout.gitDirectory(tree, root);
    if (git.isEmpty()) {
      return Optional.empty();
    }
    Scratch local = scratch == null ? new Scratch() : scratch;
    scratch = local;
    ClusterTree directory = tree.below(git.get());
    return Optional.of(
        new Checkout(
            tree.below(root), new Mirror(directory, Mirror.settingsOf(directory, local), local)));
  }

  /**
   * Returns true if a path is in a {@code .git}, or if it or a directory above it is known to be
   * ignored.
   */
  public boolean contains(String path) {
    return Repositories.gitDirectory(path).isPresent()
        || ClusterPaths.ancestors(path + "/x").stream().anyMatch(ignored::contains);
  }

  @Override
  public void close() {
    if (scratch != null) {
      scratch.close();
    }
  }
}

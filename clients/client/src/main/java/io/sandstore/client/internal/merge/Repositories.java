package io.sandstore.client.internal.merge;

import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/** Decides the part of a merge that lies in git repositories. */
public interface Repositories {

  String DOT_GIT = ".git";

  /** The entries of a git directory that can name no program and no other repository. */
  Pattern DATA =
      Pattern.compile(
          "[A-Z_]*(HEAD|MSG)|AUTO_MERGE|MERGE_(MODE|RR)|BISECT_[A-Z_]+|index|sharedindex\\.\\w+"
              + "|packed-refs|shallow|description|gc\\.(log|pid)|info(/(exclude|refs|sparse-checkout))?"
              + "|(refs|reftable|logs|rr-cache|lfs|objects(?!/(?i:info/.*alternates)))(/.*)?",
          Pattern.DOTALL);

  /** For programs that have only the client library. */
  Repositories REFUSED =
      (request, scope) -> {
        if (isTouched(request, scope.listing())) {
          throw new PosixException(
              Errno.EINVAL,
              "cannot merge %1$s by path, because it has a git repository: run 'sandstore workspace review %1$s' and 'sandstore workspace merge %1$s'"
                  .formatted(request.workspace()));
        }
      };

  /** For a plan that only lists the changes of the clone, and counts those of its source. */
  Repositories UNMERGED =
      (_, scope) ->
          scope.listing().landing().stream()
              .flatMap(change -> gitDirectory(change.getPath()).stream())
              .forEach(scope::skip);

  /**
   * Fills in the scope. Changes nothing in the cluster.
   *
   * @throws PosixException ESTALE if a tree has changed meanwhile, so that the caller starts again
   */
  void decide(MergeRequest request, MergeScope scope) throws IOException;

  /** Returns the topmost {@code .git} at or above a path. A mount may ignore the case of names. */
  static Optional<String> gitDirectory(String path) {
    for (String at : ClusterPaths.ancestors(path + "/x").reversed()) {
      if (ClusterPaths.name(at).equalsIgnoreCase(DOT_GIT)) {
        return Optional.of(at);
      }
    }
    return Optional.empty();
  }

  /** Returns true if the clone has changed a {@code .git}, or the files of a repository. */
  static boolean isTouched(MergeRequest request, ChangeListing listing) throws IOException {
    return listing.landing().stream().anyMatch(each -> gitDirectory(each.getPath()).isPresent())
        || !ofSource(request, listing).isEmpty();
  }

  /** Returns the source's working trees that have the top or a change in them; "" is the top. */
  static NavigableSet<String> ofSource(MergeRequest request, ChangeListing listing)
      throws IOException {
    Set<String> directories = new TreeSet<>(Set.of(""));
    listing.landing().forEach(each -> directories.addAll(ClusterPaths.ancestors(each.getPath())));
    NavigableSet<String> found = new TreeSet<>();
    OrderedTasks<Optional<String>> probes =
        OrderedTasks.ofQueries(request.client().parts().host(), top -> top.ifPresent(found::add));
    for (String directory : directories) {
      if (directory.isEmpty()
          || (gitDirectory(directory).isEmpty()
              && ChangeListing.isDirectory(listing.get(directory).getTheirs()))) {
        String path = ClusterPaths.join(request.source(), directory);
        probes.add(() -> isAt(request.client(), path) ? Optional.of(directory) : Optional.empty());
      }
    }
    probes.finish();
    return found;
  }

  /** Returns true if a directory is the top of a working tree. */
  static boolean isAt(SandstoreClient client, String directory) throws IOException {
    String git = ClusterPaths.join(directory, DOT_GIT);
    return Attempts.get(
            () -> !client.lstat(git).isDirectory() || !client.lstat(git + "/HEAD").isDirectory(),
            Errno.ENOENT,
            Errno.ENOTDIR)
        .orElse(false);
  }
}

package io.sandstore.client.internal.merge;

import io.sandstore.client.FileStat;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.CloneChange;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/**
 * Keeps a promotion from giving a {@code .git} of the source a hook, a configuration or a link,
 * through which git would run the clone's programs with the owner's rights.
 */
final class GitGuard {

  private static final int PATHS_SHOWN_MAX = 10;
  private static final int COMPARED_BYTES_MAX = 1 << 20;

  /** A submodule's name may have slashes, so any directory here could be its git directory. */
  private static final Pattern MAY_RUN_IN_SUBMODULE =
      Pattern.compile("(?is).*/(config(\\.worktree)?|commondir|(hooks|rebase-merge)/.*)");

  private GitGuard() {}

  /** Fails with EINVAL if the clone has changed more than git's data in a {@code .git}. */
  static void requireOnlyData(MergeRequest request, ChangeListing listing) throws IOException {
    ClusterContents contents = new ClusterContents(request.client(), listing);
    List<String> paths = new ArrayList<>();
    for (CloneChange change : listing.landing()) {
      Optional<String> git = Repositories.gitDirectory(change.getPath());
      FileStat file = ChangeListing.stat(change.getOurs());
      if (git.isEmpty() || file == null) {
        continue;
      }
      boolean harmless =
          file.isDirectory()
              ? !listing.unlisted().contains(change.getPath())
              : (file.isFile() && isData(change.getPath().substring(git.get().length())))
                  || isAsInSource(change, file, contents);
      if (!harmless) {
        paths.add(change.getPath());
      }
    }
    if (!paths.isEmpty()) {
      throw new PosixException(
          Errno.EINVAL,
          ("cannot promote %1$s, because git could run what it has changed: %2$s%3$s; 'sandstore"
                  + " promote --merge' leaves that out, or copy the source's version into %1$s")
              .formatted(
                  request.workspace(),
                  String.join(", ", paths.stream().limit(PATHS_SHOWN_MAX).toList()),
                  paths.size() > PATHS_SHOWN_MAX ? ", ..." : ""));
    }
  }

  /**
   * @param path below a {@code .git}, with a leading slash; empty for the {@code .git} itself
   */
  private static boolean isData(String path) {
    if (!path.startsWith("/modules/")) {
      return !path.isEmpty() && Repositories.DATA.matcher(path.substring(1)).matches();
    }
    return !MAY_RUN_IN_SUBMODULE.matcher(path).matches()
        && IntStream.range(0, path.length())
            .filter(at -> path.charAt(at) == '/')
            .anyMatch(at -> Repositories.DATA.matcher(path.substring(at + 1)).matches());
  }

  /** Git writes its configuration again even if no value changes. */
  private static boolean isAsInSource(CloneChange change, FileStat ours, ClusterContents contents)
      throws IOException {
    FileStat theirs = ChangeListing.stat(change.getTheirs());
    if (theirs == null
        || theirs.type() != ours.type()
        || (ours.mode() & ~theirs.mode() & 0133) != 0
        || theirs.size() != ours.size()) {
      return false;
    }
    return change.getSameContents()
        || (ours.size() <= COMPARED_BYTES_MAX
            && Arrays.equals(contents.read(ours).orElse(null), contents.read(theirs).orElse(null)));
  }
}

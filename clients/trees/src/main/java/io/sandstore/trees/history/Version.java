package io.sandstore.trees.history;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/**
 * A file or directory as one snapshot has it.
 *
 * @param time when the snapshot was taken
 * @param path where it can be read
 */
public record Version(Instant time, String path, FileStat stat) {
  private static final int SYMLINKS_MAX = 40;
  private static final Errno[] UNREACHABLE = {
    Errno.ENOENT, Errno.ENOTDIR, Errno.EACCES, Errno.ESTALE, Errno.ELOOP
  };

  /**
   * Looks a path up in its own snapshots and those of its ancestors, as far as the caller may read
   * them. Returns the versions oldest first.
   */
  public static List<Version> all(SandstoreClient client, String given) throws IOException {
    String path = withRealParent(client, given);
    long live = find(client, path).map(FileStat::inode).orElse(0L);
    List<Version> versions = new ArrayList<>();
    OrderedTasks<Optional<Version>> lookups =
        OrderedTasks.ofRequests(client.parts().host(), found -> found.ifPresent(versions::add));
    for (String top = path; ; top = ClusterPaths.absoluteParent(top)) {
      String below = path.substring(top.length()).replaceFirst("^/", "");
      for (Snapshots.Details snapshot : snapshots(client, top)) {
        String removed = snapshot.removedPath();
        if (!removed.isEmpty() && !(below + "/").startsWith(removed + "/")) {
          continue;
        }
        String inside = below.substring(removed.length()).replaceFirst("^/", "");
        String inSnapshot = ClusterPaths.join(Snapshots.path(top, snapshot.name()), inside);
        lookups.add(
            () ->
                (inside.isEmpty() ? findEnterable(client, inSnapshot) : find(client, inSnapshot))
                    .filter(stat -> stat.inode() != live) // A symlink led out of the snapshot.
                    .map(stat -> new Version(snapshot.created(), inSnapshot, stat)));
      }
      if (top.equals("/")) {
        lookups.finish();
        versions.sort(Comparator.comparing(Version::time));
        return versions;
      }
    }
  }

  /** Resolves the symbolic links above a path, which would lead out of a snapshot. */
  static String withRealParent(SandstoreClient client, String path) throws IOException {
    ArrayDeque<String> rest = new ArrayDeque<>(List.of(path.split("/", -1)));
    String real = "/";
    for (int links = 0; !rest.isEmpty() && links <= SYMLINKS_MAX; ) {
      String name = rest.removeFirst();
      if (name.isEmpty() || name.equals(".") || name.equals("..")) {
        real = name.equals("..") && !real.equals("/") ? ClusterPaths.absoluteParent(real) : real;
        continue;
      }
      String next = ClusterPaths.join(real, name);
      if (rest.isEmpty() || find(client, next).filter(FileStat::isSymlink).isEmpty()) {
        real = next;
        continue;
      }
      String target = client.readlink(next);
      List.of(target.split("/", -1)).reversed().forEach(rest::addFirst);
      real = target.startsWith("/") ? "/" : real;
      links++;
    }
    return rest.isEmpty() ? real : path;
  }

  private static List<Snapshots.Details> snapshots(SandstoreClient client, String directory)
      throws IOException {
    return Attempts.get(() -> new Snapshots(client).listWithoutSizes(directory), UNREACHABLE)
        .orElse(List.of());
  }

  private static Optional<FileStat> find(SandstoreClient client, String path) throws IOException {
    return Attempts.get(() -> client.lstat(path), UNREACHABLE);
  }

  /** Anyone sees the top of a snapshot that only others may enter. */
  private static Optional<FileStat> findEnterable(SandstoreClient client, String top)
      throws IOException {
    Optional<FileStat> found = find(client, top);
    boolean closed =
        found.filter(stat -> (stat.mode() & 077) == 0).isPresent()
            && !Attempts.run(() -> client.access(top, SandstoreClient.EXECUTE), UNREACHABLE);
    return closed ? Optional.empty() : found;
  }

  /** Judges by type, size and modification time, as {@code sync} does. Not for directories. */
  public boolean hasContentsOf(FileStat other) {
    return haveSameContents(stat, other);
  }

  static boolean haveSameContents(FileStat stat, FileStat other) {
    return stat.type() == other.type()
        && stat.size() == other.size()
        && (stat.size() == 0 || stat.mtime().equals(other.mtime()));
  }
}

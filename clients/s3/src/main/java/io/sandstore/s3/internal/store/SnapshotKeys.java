package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
import java.util.Optional;

/**
 * Tells snapshots from ordinary directories named {@code .snapshots}. Paths without that name cost
 * no request.
 */
public final class SnapshotKeys {

  private static final String COMPONENT = "/" + Snapshots.DIRECTORY + "/";

  private SnapshotKeys() {}

  /** Returns true if the file that was found at a path belongs to a snapshot, or is gone. */
  public static boolean contains(SandstoreClient client, String path, FileStat file)
      throws IOException {
    if (!(path + "/").contains(COMPONENT)) {
      return false;
    }
    try {
      client.inode(file.inode()).access(SandstoreClient.WRITE);
      return false;
    } catch (PosixException e) {
      return switch (e.errno()) {
        case EROFS, ESTALE -> true;
        case EACCES -> false;
        default -> throw e;
      };
    }
  }

  /** Returns true if a directory has snapshots that are not deleted with it. */
  public static boolean preventRemovalOf(ObjectStore store, String directory) throws IOException {
    return existIn(store, directory) && !new AutomaticSnapshots(store.client()).allYield(directory);
  }

  /** Returns true if a directory has snapshots, which its listing omits. */
  private static boolean existIn(ObjectStore store, String directory) throws IOException {
    String path = directory + "/" + Snapshots.DIRECTORY;
    Optional<FileStat> found = store.directories().lstat(path);
    return found.isPresent() && isHidden(store.client(), directory, found.get());
  }

  /** Returns true if a directory's entry named {@code .snapshots} holds its snapshots. */
  static boolean isHidden(SandstoreClient client, String directory, FileStat entry)
      throws IOException {
    return contains(client, directory + COMPONENT, entry)
        && !contains(client, directory, client.stat(directory));
  }

  /** Rejects a path in a snapshot, whether or not it exists. */
  static void requireOutside(ObjectStore store, String path) throws IOException {
    for (int at = path.indexOf(COMPONENT); at >= 0; at = path.indexOf(COMPONENT, at + 1)) {
      if (existIn(store, path.substring(0, at))) {
        throw S3Exception.inSnapshot();
      }
    }
  }
}

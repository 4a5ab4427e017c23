package io.sandstore.mount.internal.files;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/**
 * The directory that a mount shows. The mount follows its inode.
 *
 * @param path where it was when it was mounted; only for messages
 */
public record MountRoot(long inode, String path) {

  public static final MountRoot CLUSTER = new MountRoot(1, "/");

  /**
   * Resolves a path, following symbolic links.
   *
   * @throws PosixException unless it leads to a directory that the caller may enter
   */
  public static MountRoot find(SandstoreClient caller, String path) throws IOException {
    if (path.equals(CLUSTER.path)) {
      return CLUSTER;
    }
    try {
      FileStat found = caller.stat(path);
      if (!found.isDirectory()) {
        throw new PosixException(Errno.ENOTDIR, "it is not a directory");
      }
      caller.inode(found.inode()).access(SandstoreClient.EXECUTE);
      return new MountRoot(found.inode(), path);
    } catch (PosixException e) {
      String reason =
          switch (e.errno()) {
            case ENOENT -> "no such directory in the cluster; create it with 'sandstore mkdir'";
            case EACCES -> "you may not enter it, or a directory above it";
            default -> e.getMessage();
          };
      throw new PosixException(e.errno(), "cannot mount %s: %s".formatted(path, reason));
    }
  }

  public boolean isCluster() {
    return inode == CLUSTER.inode;
  }
}

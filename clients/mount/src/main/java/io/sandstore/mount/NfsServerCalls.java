package io.sandstore.mount;

import io.sandstore.client.FileStat;
import io.sandstore.client.InodeCache;
import io.sandstore.mount.internal.files.MountedTree;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Adds what the requests of Linux's NFS server need beyond those of a program (decision 133).
 * Thread-safe.
 */
final class NfsServerCalls {

  /** NFS reports these as stable, but the server sends a FUSE file system no fsync for them. */
  private static final Set<Integer> STABLE =
      Set.of(
          Fuse.SETATTR,
          Fuse.SYMLINK,
          Fuse.MKNOD,
          Fuse.MKDIR,
          Fuse.UNLINK,
          Fuse.RMDIR,
          Fuse.RENAME,
          Fuse.RENAME2,
          Fuse.LINK,
          Fuse.CREATE,
          Fuse.SETXATTR,
          Fuse.REMOVEXATTR);

  /** The other requests that use a node without having it open. */
  private static final Set<Integer> QUERIES =
      Set.of(Fuse.LOOKUP, Fuse.OPEN, Fuse.OPENDIR, Fuse.READLINK, Fuse.GETXATTR, Fuse.LISTXATTR);

  /** The position of the group in the body of SETATTR. */
  private static final int SETATTR_GID_AT = 80;

  private final Callers callers;
  private final InodeCache inodes;
  private final HandleLookups handles;
  private final FileOperations files;
  private final Durability durability;
  private final boolean kernelChecksModes;

  NfsServerCalls(
      Callers callers,
      InodeCache inodes,
      HandleLookups handles,
      FileOperations files,
      Durability durability,
      boolean kernelChecksModes) {
    this.callers = callers;
    this.inodes = inodes;
    this.handles = handles;
    this.files = files;
    this.durability = durability;
    this.kernelChecksModes = kernelChecksModes;
  }

  boolean includes(FuseRequest request) {
    return (STABLE.contains(request.opcode()) || QUERIES.contains(request.opcode()))
        && callers.isNfsServer(request);
  }

  /** Checks the nodes of a request, and gives it the groups that it needs for them. */
  void prepare(FuseRequest request) throws IOException {
    List<Long> nodes =
        switch (request.opcode()) {
          case Fuse.RENAME, Fuse.RENAME2, Fuse.LINK -> List.of(request.node(), request.nextNode());
          default -> List.of(request.node());
        };
    for (long inode : nodes) {
      handles.requireNotMovedOut(inode);
    }
    if (kernelChecksModes && request.uid() != 0) {
      request.setGroups(groups(request.rewind(), nodes));
    }
    request.rewind();
  }

  /**
   * Only the kernel knows the groups of an NFS client's user. It has allowed the request, so the
   * caller counts as a member wherever that can only help.
   */
  private List<Integer> groups(FuseRequest request, List<Long> nodes) throws IOException {
    List<Integer> groups = new ArrayList<>();
    for (long inode : nodes) {
      try {
        FileStat stat = inodes.stat(inode).stat();
        if ((stat.mode() & ~(stat.mode() >> 3) & 7) == 0) {
          groups.add(stat.gid());
        }
      } catch (PosixException e) {
        MountedTree.requireUnreachable(e);
      }
    }
    if (request.opcode() == Fuse.SETATTR && (request.nextInt() & Fuse.FATTR_GID) != 0) {
      groups.add(request.rewind().skip(SETATTR_GID_AT).nextInt());
    }
    return groups;
  }

  /** Makes a change durable before its response is sent. */
  void complete(FuseRequest request, ByteBuffer response) throws IOException {
    if (request.opcode() == Fuse.CREATE) {
      completeCreate(request, response.getLong(Fuse.ENTRY_BYTES));
    } else if (STABLE.contains(request.opcode())) {
      if (request.opcode() == Fuse.SETATTR) {
        files.unflushed().flush(request.node());
      }
      durability.syncDirectory(callers.of(request), request.node(), 0);
    }
  }

  private void completeCreate(FuseRequest request, long handle) throws IOException {
    OpenFile file = files.get(handle);
    try {
      file.flush();
      durability.sync(file);
      files.check(handle);
    } catch (IOException e) {
      files.locks().release(handle);
      throw e;
    } finally { // The thread serves other clients next.
      files.fences().creators().closedBy(files.fences().processOf(request), file);
    }
  }
}

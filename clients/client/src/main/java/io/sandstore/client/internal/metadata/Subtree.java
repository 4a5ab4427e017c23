package io.sandstore.client.internal.metadata;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * Resolves paths below one directory without following symbolic links. It looks up one name at a
 * time by inode, so replacing a directory with a link meanwhile cannot lead outside. It remembers
 * the directories that it has passed, so use one for a single task. Not thread-safe.
 */
public final class Subtree {

  private record Child(long parent, String name) {}

  private final MetadataClient metadata;
  private final String top;
  private final long topInode;
  private final Map<Child, Long> directories = new HashMap<>();

  public Subtree(MetadataClient metadata, String top, long topInode) {
    this.metadata = metadata;
    this.top = top;
    this.topInode = topInode;
  }

  /** Returns the last name of a path in its directory. The caller must not follow that name. */
  public Location entry(String path) throws IOException {
    return path.equals(top)
        ? location(topInode, "")
        : location(inode(ClusterPaths.parent(path)), ClusterPaths.name(path));
  }

  public Location directory(String path) throws IOException {
    return location(inode(path), "");
  }

  private long inode(String directory) throws IOException {
    if (!directory.equals(top) && !directory.startsWith(top + "/")) {
      throw new PosixException(Errno.EACCES, directory + " is outside " + top);
    }
    long inode = topInode;
    for (String name : directory.substring(top.length()).split("/", -1)) {
      if (!name.isEmpty()) {
        inode = child(new Child(inode, name));
      }
    }
    return inode;
  }

  private long child(Child child) throws IOException {
    Long inode = directories.get(child);
    if (inode == null) {
      try {
        inode = metadata.lookupDirectory(location(child.parent, child.name), true);
      } catch (PosixException e) {
        throw e.errno() == Errno.ELOOP
            ? new PosixException(Errno.ENOTDIR, child.name + " is a symbolic link")
            : e;
      }
      directories.put(child, inode);
    }
    return inode;
  }
}

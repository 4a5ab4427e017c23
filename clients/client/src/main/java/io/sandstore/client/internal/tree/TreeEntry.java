package io.sandstore.client.internal.tree;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.DirectoryEntry;

/**
 * A file or directory that a {@link TreeWalk} has reached.
 *
 * @param path relative to the top, whose own path is empty. It may exceed the limit for paths
 * @param parent the inode of its directory, or 0 for the top
 * @param depth 0 for the top
 * @param listed the entry with the details that the walk requested. The first entry of a walk has
 *     none
 * @param leaving true for the second visit of a directory, after its contents
 */
public record TreeEntry(
    String path, long parent, int depth, FileStat stat, DirectoryEntry listed, boolean leaving) {

  /** Returns the name in the parent, which is empty for the top. */
  public String name() {
    return listed.getName();
  }

  /** Returns the full path, given that of the top. */
  public String below(String top) {
    return ClusterPaths.join(top, path);
  }

  TreeEntry child(DirectoryEntry entry) {
    String childPath = depth == 0 ? entry.getName() : path + "/" + entry.getName();
    return new TreeEntry(
        childPath, stat.inode(), depth + 1, FromWire.stat(entry.getAttributes()), entry, false);
  }

  TreeEntry left() {
    return new TreeEntry(path, parent, depth, stat, listed, true);
  }
}

package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Location;
import io.sandstore.wire.Xattr;
import java.util.LongSummaryStatistics;

/**
 * Tracks since when a path has led to its current contents. A modification time cannot tell that:
 * programs set it, and renames, links and restores keep it.
 *
 * <p>The arrival time of a path is the latest {@link Inode#arrivedMs} along it, so renaming a
 * directory changes only that directory's inode.
 */
public final class Arrivals {

  /** The pseudo attribute by which a lookup or listing requests the time, in milliseconds. */
  public static final String XATTR = "sandstore.arrived";

  private Arrivals() {}

  /** Returns the inode to store after a command has given it a name or set its mtime. */
  public static Inode record(NamespaceState state, Inode inode) {
    return state.semantics().recordsArrivals() ? inode.arrived(state.time.dateMs()) : inode;
  }

  /**
   * Returns the latest arrival of the inodes on a path, including its symbolic links and the
   * directories above its base. The caller must have checked that the path is accessible.
   */
  public static long along(Tree tree, Location path, boolean follow) {
    LongSummaryStatistics times = new LongSummaryStatistics();
    for (long id : tree.scopes(path.getBase(), Tree.PATH_BYTES_MAX)) {
      Inode above = tree.inodes.get(id);
      if (above != null) {
        times.accept(above.arrivedMs());
      }
    }
    tree.resolve(
        path,
        follow,
        name ->
            tree.child(name.parent(), name.name()).map(Inode::arrivedMs).ifPresent(times::accept));
    return times.getMax();
  }

  /** Returns the pseudo attribute of an inode, given the result of {@link #along} for its path. */
  public static Xattr xattr(Inode inode, long pathMs) {
    long ownMs = inode.isDirectory() ? inode.ctimeMs() : inode.arrivedMs();
    return Xattr.newBuilder()
        .setName(XATTR)
        .setValue(ByteString.copyFromUtf8(Long.toString(Math.max(ownMs, pathMs))))
        .build();
  }
}

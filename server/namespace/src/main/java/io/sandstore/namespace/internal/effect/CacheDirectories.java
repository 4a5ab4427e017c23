package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether eviction may remove a directory: it must be empty, inside a cache, and carry
 * nothing that was attached to it. An instance serves one scan or one command. Not thread-safe.
 */
public final class CacheDirectories {

  /**
   * A marked directory keeps this many subdirectories. Programs are typically given one each, and
   * create it only when they start.
   */
  public static final int KEPT_BELOW_MARK = 16;

  /** The S3 gateway sets this attribute on its root, unless that is the root directory. */
  static final String BUCKETS = "user.sandstore.buckets";

  /** Stands for a user or group that owns neither a directory nor its parent. */
  private static final int ANYONE = -1;

  private final NamespaceState state;
  private final CacheRules rules;
  private final Bindings bindings;
  private @Nullable Set<Long> referenced;

  public CacheDirectories(NamespaceState state) {
    this.state = state;
    this.bindings = new Bindings(state);
    this.rules = new CacheRules(state);
  }

  public boolean mayRemove(Inode directory) {
    return state.semantics().evictsDirectories()
        && directory.isDirectory()
        && !directory.has(Inode.EXEMPT)
        && state.tree.isEmpty(directory)
        && !state.tree.unnamed.includes(directory)
        && rules.inDirectory(directory.id()).evictable()
        && rules.inDirectory(directory.parent()).evictable()
        && (new ObjectRules(state).isImplicit(directory) || isPlain(directory))
        && !restrictsAccess(directory)
        && !isBucket(directory)
        && state.locks.files.get(directory.id()) == null
        && !bindings.isBound(directory)
        && state.copies.get(directory.id()) == null
        && !referenced().contains(directory.id());
  }

  /** A writer would create the directory again with default permissions. */
  private boolean restrictsAccess(Inode directory) {
    return Access.hidesMore(directory, state.tree.inode(directory.parent()));
  }

  private boolean isBucket(Inode directory) {
    long parent = directory.parent();
    return parent == Inode.ROOT
        || state.xattrs.of(parent).containsKey(new Keys.Xattr(parent, BUCKETS));
  }

  private boolean isPlain(Inode directory) {
    Inode parent = state.tree.inode(directory.parent());
    return (!state.xattrs.hasAny(directory.id()) || new PrefixRules(state).isBareFolder(directory))
        && isReproducible(directory, parent)
        && (!state.xattrs.marked.contains(parent.id()) || parent.links() - 2 > KEPT_BELOW_MARK);
  }

  /** An admin's directory for other users stays if they could not create it again. */
  private static boolean isReproducible(Inode directory, Inode parent) {
    if (directory.uid() != 0) {
      return mayWrite(directory.uid(), directory.gid(), parent);
    }
    int group = directory.gid() == 0 ? ANYONE : directory.gid();
    return IntStream.of(group, ANYONE)
        .allMatch(gid -> !mayWrite(ANYONE, gid, directory) || mayWrite(ANYONE, gid, parent));
  }

  private static boolean mayWrite(int uid, int gid, Inode directory) {
    return new Access.Checked(uid, gid, List.of()).may(directory, Access.WRITE);
  }

  /** Returns the directories that have clones or snapshots. */
  private Set<Long> referenced() {
    if (referenced == null) {
      Set<Long> ids = new HashSet<>(state.copyIndex.snapshotHolders());
      state.copyIndex.clones().forEach(clone -> ids.add(clone.getSource()));
      referenced = ids;
    }
    return referenced;
  }
}

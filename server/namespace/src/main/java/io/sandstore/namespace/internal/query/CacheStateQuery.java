package io.sandstore.namespace.internal.query;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.CacheStates;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.NameState;
import io.sandstore.wire.Xattr;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Describes inodes and names for a client's cache. */
public final class CacheStateQuery {
  /** Of the states in one response. */
  private static final int BYTES_MAX = 1 << 20;

  /** A layout with more extents is sent only on request. */
  private static final int EXTENTS_MAX = 4;

  /** Longer extended attributes of one inode, names included, are sent only on request. */
  private static final int XATTR_BYTES_MAX = 512;

  private CacheStateQuery() {}

  /** Leaves out what the caller may not see, and inodes without a name, which vanish silently. */
  public static CacheStates of(
      NamespaceState state,
      Queries queries,
      Optional<Credentials> credentials,
      Collection<Long> ids,
      Collection<Touched.Name> wantedNames) {
    Access caller;
    try {
      caller =
          Callers.identify(
              state, credentials.isPresent(), credentials.orElse(Credentials.getDefaultInstance()));
    } catch (Refused e) {
      return CacheStates.NONE;
    }
    List<InodeState> inodes = new ArrayList<>();
    Set<Long> searchable = new HashSet<>();
    int bytes = 0;
    for (long id : ids) {
      Inode inode = state.tree.inodes.get(id);
      if (inode != null
          && inode.links() > 0
          && bytes < BYTES_MAX
          && !awaitsReaper(state.tree, inode)
          && mayLease(state, inode, caller)) {
        InodeState.Builder described = describe(state, queries, inode, caller, ids.size());
        if (inode.isDirectory() && caller.may(inode, Access.EXECUTE)) {
          searchable.add(id);
          described.setAllNames(
              caller.may(inode, Access.READ) && hasOnly(state.tree, id, wantedNames));
        }
        inodes.add(described.build());
        bytes += inodes.getLast().getSerializedSize();
      }
    }
    List<NameState> names = new ArrayList<>();
    for (Touched.Name name : wantedNames) {
      if (searchable.contains(name.directory())) {
        names.add(describe(state.tree, name));
      }
    }
    return new CacheStates(inodes, names);
  }

  /** The reaper removes these without an invalidation, and a restore may then revive them. */
  private static boolean awaitsReaper(Tree tree, Inode inode) {
    return (inode.isDirectory() || inode.links() == 1)
        && tree.unnamed.deletedAround(Tree.scope(inode)).isPresent();
  }

  /** A lease shows what changes in a directory, so a confined caller must be able to list it. */
  private static boolean mayLease(NamespaceState state, Inode inode, Access caller) {
    if (!(caller instanceof Confined user)) {
      return true;
    }
    Inode directory = state.tree.inodes.get(Tree.scope(inode));
    return directory != null
        && user.reaches(inode)
        && user.reaches(directory)
        && user.may(directory, Access.READ | Access.EXECUTE);
  }

  private static boolean hasOnly(Tree tree, long directory, Collection<Touched.Name> names) {
    for (Keys.Dentry entry : tree.entries(directory).keySet()) {
      if (!names.contains(new Touched.Name(directory, entry.name()))) {
        return false;
      }
    }
    return true;
  }

  private static InodeState.Builder describe(
      NamespaceState state, Queries queries, Inode inode, Access caller, int described) {
    int allowed = 0;
    for (int bit = Access.EXECUTE; bit <= Access.READ; bit <<= 1) {
      allowed |= caller.may(inode, bit) ? bit : 0;
    }
    allowed &= inode.has(Inode.READ_ONLY) ? ~Access.WRITE : allowed;
    // A confined caller needs capabilities, which it gets only for a file that it may read.
    boolean readable = (allowed & Access.READ) != 0;
    boolean hasXattrs = state.xattrs.hasAny(inode.id());
    boolean hasLayout =
        inode.isRegular()
            && (readable || !(caller instanceof Confined))
            && Table.head(state.extents.of(inode.id()), EXTENTS_MAX + 1).size() <= EXTENTS_MAX;
    Answer.Builder answer =
        hasLayout
            ? queries.extents(inode, 0, inode.size()).toBuilder()
            : Answer.newBuilder().setAttributes(inode.attributes()).setTarget(inode.target());
    return InodeState.newBuilder()
        .setAnswer(answer.setHoleBytes(state.extents.holeBytes(inode, described)))
        .setScope(Tree.scope(inode))
        .setAllowed(allowed)
        .setHasLayout(hasLayout)
        .setHasXattrs(hasXattrs)
        .addAllXattrs(hasXattrs && readable ? shortXattrs(state, inode) : List.of());
  }

  /**
   * Returns all extended attributes if they are short and the same for every reader; otherwise
   * none.
   */
  private static List<Xattr> shortXattrs(NamespaceState state, Inode inode) {
    List<Xattr> all = new ArrayList<>();
    int bytes = 0;
    for (Map.Entry<Keys.Xattr, ByteString> stored : state.xattrs.of(inode.id()).entrySet()) {
      Xattr xattr =
          Xattr.newBuilder().setName(stored.getKey().name()).setValue(stored.getValue()).build();
      bytes += xattr.getSerializedSize();
      if (bytes > XATTR_BYTES_MAX || !xattr.getName().startsWith("user.")) {
        return List.of();
      }
      all.add(xattr);
    }
    return all;
  }

  private static NameState describe(Tree tree, Touched.Name name) {
    NameState.Builder state =
        NameState.newBuilder().setDirectory(name.directory()).setName(name.name());
    Long id = tree.dentries.get(new Keys.Dentry(name.directory(), name.name()));
    return (id == null ? state : state.setInode(id).setType(tree.inode(id).type())).build();
  }
}

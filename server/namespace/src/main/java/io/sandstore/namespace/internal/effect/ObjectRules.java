package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.KeepPermissions;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import java.util.Optional;

/**
 * Keeps permissions intact when files are used as objects: {@code Publish.keep}, {@code
 * Mkdir.implicit} and {@code Rmdir.only_implicit}.
 *
 * <p>Below feature level 10 these fields are ignored instead of rejected, because a primary of an
 * older release passes them into the log and applies the command without them.
 */
public final class ObjectRules {

  /** The mode, uid and gid with which an implicit directory was created. */
  public static final String IMPLICIT = "user.sandstore.implicit";

  private final NamespaceState state;

  ObjectRules(NamespaceState state) {
    this.state = state;
  }

  boolean inForce() {
    return state.semantics().hasObjectRules();
  }

  /** Tells the client that its request took effect. */
  static Outcome honored(Inode inode) {
    return Outcome.newBuilder().setAttributes(inode.attributes()).setValue(1).build();
  }

  /**
   * Returns a file with the permissions of the one that it replaces. A caller that could not have
   * overwritten that one in place stays the owner. From feature level 13 on, a replaced symbolic
   * link stands for its target.
   */
  Inode withKeptPermissions(Inode file, Tree.Place place, KeepPermissions keep) {
    Access caller = state.caller;
    Optional<Inode> replaced = replaced(place, keep);
    boolean replacesLink =
        state.semantics().keepsPermissionsThroughLinks()
            && place.inode().filter(Inode::isSymlink).isPresent();
    if (replacesLink) {
      try {
        replaced = Optional.of(target(place)).filter(Inode::isRegular);
      } catch (Refused unreachable) {
        return unreachable.fault().getErrno() == Errno.EACCES
            ? file.withMode(file.mode() & 0700)
            : file;
      }
    }
    if (replaced.isEmpty() || !caller.owns(file)) {
      return file;
    }
    Inode old = replaced.get();
    int mode = old.mode() & keep.getModeMask() & 0777;
    if (caller.owns(old) || (!replacesLink && caller.may(old, Access.WRITE))) {
      return file.withOwner(mode, old.uid(), old.gid(), file.ctimeMs());
    }
    if (caller.isIn(old.gid())) {
      return file.withOwner(mode, file.uid(), old.gid(), file.ctimeMs());
    }
    return file.withMode(CopyRules.forAnyGroup(mode));
  }

  /** Follows a symbolic link whose own name may be gone. A location cannot have dots as names. */
  private Inode target(Tree.Place link) {
    String target = link.require().target();
    Inode at = target.startsWith("/") ? state.tree.inode(Inode.ROOT) : link.directory();
    for (String name : target.split("/", -1)) {
      if (name.equals("..") && at.isDirectory()) {
        at = state.tree.inode(at.parent());
      } else if (!name.isEmpty() && !name.equals(".")) {
        Location step = Location.newBuilder().setBase(at.id()).setPath(name).build();
        at = state.tree.resolve(step, true, state.caller).require();
      }
    }
    return at;
  }

  /** Pins a file that has no cache mark if it replaces a pinned one, so that it is not evicted. */
  void keepPin(Inode file, Tree.Place place, KeepPermissions keep) {
    if (state.semantics().keepsPins()
        && !state.xattrs.marked.isEmpty()
        && state.xattrs.cacheMark(file.id()).isEmpty()
        && replaced(place, keep)
            .flatMap(old -> state.xattrs.cacheMark(old.id()))
            .filter(mark -> !mark.evictable())
            .isPresent()) {
      state.xattrs.keep(new Keys.Xattr(file.id(), Keys.CACHE_MARK), ByteString.copyFromUtf8("pin"));
    }
  }

  private Optional<Inode> replaced(Tree.Place place, KeepPermissions keep) {
    return place
        .inode()
        .or(() -> state.tree.child(place.directory().id(), keep.getOtherName()))
        .filter(Inode::isRegular);
  }

  /** Checks {@code Publish.unless_file}, which keeps an object from getting a file at each name. */
  void requireNoOtherFile(Publish op) {
    if (op.hasUnlessFile()
        && state.semantics().checksOtherName()
        && leadsToFile(op.getUnlessFile())) {
      throw new Refused(Errno.EEXIST, Reason.PUBLISH_OTHER_NAME);
    }
  }

  private boolean leadsToFile(Location path) {
    try {
      return state
          .tree
          .resolve(path, true, state.caller)
          .inode()
          .filter(Inode::isRegular)
          .isPresent();
    } catch (Refused unreachable) {
      return false;
    }
  }

  void markImplicit(Inode directory) {
    state.xattrs.keep(new Keys.Xattr(directory.id(), IMPLICIT), mark(directory));
  }

  /** Returns true if a directory has the mark, the mode and owner in it, and no other attribute. */
  boolean isImplicit(Inode directory) {
    var xattrs = state.xattrs.of(directory.id());
    return xattrs.size() == 1
        && state.quotas.projectAt(directory).isEmpty()
        && mark(directory).equals(xattrs.get(new Keys.Xattr(directory.id(), IMPLICIT)))
        && !wouldLoseGrant(directory);
  }

  /** Only an empty directory can be removed, so the accounts are not searched for any other. */
  private boolean wouldLoseGrant(Inode directory) {
    return state.semantics().keepsGrantedDirectories()
        && (state.semantics().ignoresSnapshotsOfEmptyDirectories()
            ? BoundedWalk.count(state.tree, directory, 0) == 0 // Snapshots may go with it.
            : state.tree.isEmpty(directory))
        && new Bindings(state).isGranted(directory.id());
  }

  private static ByteString mark(Inode directory) {
    return ByteString.copyFromUtf8(
        String.join(
            " ",
            Integer.toOctalString(directory.mode()),
            Integer.toUnsignedString(directory.uid()),
            Integer.toUnsignedString(directory.gid())));
  }
}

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
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Plans a three-way merge by path (decision 72). "Ours" is the clone, "theirs" its source, and
 * "base" the clone as it was created. It visits only what the clone has changed, and passes each
 * change to a {@link TreeSync}.
 */
final class TreeMerge {

  /**
   * The three versions of one path.
   *
   * @param moved their directory, or one above it, was moved here since the clone was created
   */
  private record Versions(
      String path,
      @Nullable Inode base,
      @Nullable Inode ours,
      @Nullable Inode theirs,
      boolean moved) {
    Versions(String path, @Nullable Inode base, @Nullable Inode ours, @Nullable Inode theirs) {
      this(path, base, ours, theirs, false);
    }
  }

  private final NamespaceState state;
  private final Tree tree;
  private final TreeSync sync;
  private final TreeRecord clone;
  private final OwnerRuns owners;
  private final long copiedMs;
  private final boolean sourceIsUnchanged;
  private final TreeWalk ourWalk;
  private final TreeWalk theirWalk;
  private final TreeWalk baseWalk;
  private final UnchangedFiles unchanged;
  private final ArrayDeque<Versions> pending = new ArrayDeque<>();
  private final TreeSet<String> conflicts = new TreeSet<>();

  /**
   * @param sourceIsUnchanged the caller has checked that, so no path can conflict
   */
  TreeMerge(NamespaceState state, TreeSync sync, TreeRecord clone, boolean sourceIsUnchanged) {
    this.state = state;
    this.tree = state.tree;
    this.sync = sync;
    this.clone = clone;
    this.owners = new OwnerRuns(clone.getOwners());
    this.copiedMs = clone.getSourceMs() == 0 ? clone.getCreatedMs() : clone.getSourceMs();
    this.sourceIsUnchanged = sourceIsUnchanged;
    this.ourWalk = new TreeWalk(tree, state.caller);
    this.theirWalk = new TreeWalk(tree, state.caller);
    this.baseWalk = new TreeWalk(tree, Access.unchecked());
    this.unchanged = new UnchangedFiles(state);
  }

  /**
   * @param listedMax how many characters of conflicting paths the error may have
   * @throws Refused ESTALE if both sides have changed a path
   */
  void plan(Inode source, int listedMax) {
    pending.add(
        new Versions("", tree.inode(clone.getStart()), tree.inode(clone.getRoot()), source));
    while (!pending.isEmpty()) {
      mergeEntries(pending.removeFirst());
    }
    if (conflicts.isEmpty()) {
      return;
    }
    StringBuilder listed = new StringBuilder();
    for (String path : conflicts) {
      listed.append(listed.isEmpty() ? "" : ", ");
      if (listed.length() + path.length() > listedMax) {
        listed.append("...");
        break;
      }
      listed.append(path);
    }
    throw new Refused(Errno.ESTALE, Reason.MERGE_CONFLICT, conflicts.size(), listed.toString());
  }

  /** Ours is a directory. The others are directories, or null. */
  private void mergeEntries(Versions directory) {
    Inode ours = Objects.requireNonNull(directory.ours);
    Inode base = directory.base;
    LongPredicate skipped = base == null ? _ -> false : unchanged.between(base, ours);
    if (directory.theirs != null) {
      TreeWalk.requireRead(state.caller, directory.theirs, directory.path);
    }
    for (TreeWalk.Entry entry : ourWalk.list(ours, directory.path, skipped)) {
      merge(directory, entry.name(), child(base, entry.name()), entry);
    }
    if (base != null) {
      for (TreeWalk.Entry entry : baseWalk.removed(state.history, base, ours)) {
        merge(directory, entry.name(), entry.inode(), null);
      }
    }
  }

  private void merge(
      Versions directory, String name, @Nullable Inode base, TreeWalk.@Nullable Entry entry) {
    String path = directory.path.isEmpty() ? name : directory.path + "/" + name;
    Inode ours = entry == null ? null : entry.inode();
    Inode theirs = child(directory.theirs, name);
    if (ours != null
        && ours.isDirectory()
        && mergeDirectory(new Versions(path, base, ours, theirs, directory.moved), name)) {
      return;
    }
    if (ours == null ? theirs == null : base != null && isOurOriginal(base, ours)) {
      return;
    }
    if (directory.theirs == null
        || (directory.moved && base != null)
        || !isTheirOriginal(base, theirs)) {
      if (ours == null || theirs == null || !areEqualFiles(ours, theirs)) {
        conflicts.add(path);
      }
      return;
    }
    TreeWalk.Entry present =
        theirs == null
            ? null
            : new TreeWalk.Entry(new Keys.Dentry(directory.theirs.id(), name), theirs);
    if (entry != null) {
      sync.plan(entry, directory.theirs, present);
    } else if (present != null) {
      sync.planRemoval(directory.theirs, present);
    }
  }

  /** Returns false if our directory must instead be added or replace theirs as a whole. */
  private boolean mergeDirectory(Versions at, String name) {
    String path = at.path;
    Inode base = at.base;
    Inode ours = Objects.requireNonNull(at.ours);
    Inode theirs = at.theirs;
    if (base != null && !base.isDirectory()) {
      return false;
    }
    boolean changed = base == null || !haveSameAttributes(base, ours, true);
    if (theirs == null || !theirs.isDirectory()) {
      if (base == null) {
        return false;
      }
      // They removed it, which stands unless we have changed something in it.
      if (changed) {
        conflicts.add(path);
      }
      pending.add(new Versions(path, base, ours, null));
      return true;
    }
    if (!sync.matches(new TreeWalk.Entry(new Keys.Dentry(ours.parent(), name), ours), theirs)) {
      return false;
    }
    if (changed
        && (sourceIsUnchanged || (base != null && haveSameAttributes(base, theirs, false)))) {
      sync.planUpdate(ours, theirs, name);
    } else if (changed && !haveSameAttributes(ours, theirs, false)) {
      conflicts.add(path);
    }
    boolean moved = !sourceIsUnchanged && (at.moved || theirs.arrivedMs() > copiedMs);
    pending.add(new Versions(path, base, ours, theirs, moved));
    return true;
  }

  private @Nullable Inode child(@Nullable Inode directory, String name) {
    Inode inode = directory == null ? null : tree.child(directory.id(), name).orElse(null);
    return directory == null || inode == null || inode.isHiddenIn(directory) ? null : inode;
  }

  private boolean isOurOriginal(Inode base, Inode ours) {
    return !ours.isDirectory()
        && state.history.original(base.id()) == ours.id()
        && base.links() == ours.links()
        && base.overwrites() == ours.overwrites()
        && haveSameShape(base, ours)
        && haveSameAttributes(base, ours, true);
  }

  /** Returns true if the source still has at a path what was cloned from there. */
  private boolean isTheirOriginal(@Nullable Inode base, @Nullable Inode theirs) {
    if (sourceIsUnchanged || base == null || theirs == null) {
      return sourceIsUnchanged || (base == null && theirs == null);
    }
    ArrayDeque<Versions> rest = new ArrayDeque<>(List.of(new Versions("", base, null, theirs)));
    while (!rest.isEmpty()) {
      Versions next = rest.removeFirst();
      if (next.base == null || next.theirs == null || !wasCopiedFrom(next.base, next.theirs)) {
        return false;
      }
      if (next.base.isDirectory()) {
        Map<String, Inode> copies = new HashMap<>();
        baseWalk.list(next.base, "").forEach(each -> copies.put(each.name(), each.inode()));
        for (TreeWalk.Entry each : theirWalk.list(next.theirs, next.path)) {
          // What they removed we remove as well, so it is no conflict.
          rest.add(new Versions(each.name(), copies.get(each.name()), null, each.inode()));
        }
      }
    }
    return true;
  }

  /** Any change or rename of a file sets its ctime. The rest tells apart those within 1 ms. */
  private boolean wasCopiedFrom(Inode base, Inode theirs) {

    OwnerRuns.Owner owner = owners.find(state.history, clone, base.id());
    return base.type() == theirs.type()
        && (owner == null || owner.equals(OwnerRuns.Owner.of(theirs)))
        && haveSameAttributes(base, theirs, false)
        && (base.isDirectory()
            ? theirs.arrivedMs() <= copiedMs
            : (theirs.ctimeMs() <= copiedMs
                && theirs.id() < clone.getRoot()
                && base.overwrites() == theirs.overwrites()
                && haveSameShape(base, theirs)));
  }

  private boolean areEqualFiles(Inode ours, Inode theirs) {
    return !ours.isDirectory()
        && ours.hasShapeOf(theirs)
        && haveSameAttributes(ours, theirs, false)
        && state.extents.areEqual(ours.id(), theirs.id());
  }

  private static boolean haveSameShape(Inode one, Inode other) {
    return one.hasShapeOf(other)
        && one.mtimeMs() == other.mtimeMs()
        && one.mtimeNs() == other.mtimeNs();
  }

  /**
   * @param inClone both are in the clone; otherwise what a change of owner drops is left out
   */
  private boolean haveSameAttributes(Inode one, Inode other, boolean inClone) {
    boolean exact = inClone || !clone.getReowned();
    int ignored = exact || one.isDirectory() ? 0 : Access.SET_UID | Access.SET_GID;
    return ((one.mode() ^ other.mode()) & ~ignored) == 0
        && (!exact || (one.uid() == other.uid() && one.gid() == other.gid()))
        && xattrs(one, exact).equals(xattrs(other, exact));
  }

  private Map<String, ByteString> xattrs(Inode inode, boolean exact) {
    Map<String, ByteString> found =
        (exact ? CopyRules.PRESERVE : CopyRules.ADOPT).xattrs(state.xattrs, inode);
    found.keySet().removeAll(CopyRules.DERIVED);
    return found;
  }
}

package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.UnchangedFiles;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.MergeDirective;
import io.sandstore.wire.MergeDirective.Action;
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
 * change to a {@link TreeSync}. A client that has merged contents overrides it with {@link
 * MergeDirectives}.
 */
final class TreeMerge {

  /**
   * The three versions of one path.
   *
   * @param moved their directory, or one above it, was moved here since the clone was created
   * @param directives those that apply to the entries, by name
   */
  private record Versions(
      String path,
      @Nullable Inode base,
      @Nullable Inode ours,
      @Nullable Inode theirs,
      boolean moved,
      Map<String, MergeDirectives> directives) {
    Versions(String path, @Nullable Inode base, @Nullable Inode ours, @Nullable Inode theirs) {
      this(path, base, ours, theirs, false, Map.of());
    }
  }

  private final NamespaceState state;
  private final Tree tree;
  private final TreeSync sync;
  private final TreeRecord clone;
  private final Inode source;
  private final CloneComparison comparison;
  private final boolean sourceIsUnchanged;
  private final BoundedWalk ourWalk;
  private final BoundedWalk theirWalk;
  private final BoundedWalk baseWalk;
  private final UnchangedFiles unchanged;
  private final ArrayDeque<Versions> pending = new ArrayDeque<>();
  private final TreeSet<String> conflicts = new TreeSet<>();

  /**
   * @param sourceIsUnchanged the caller has checked that, so no path can conflict
   */
  TreeMerge(
      NamespaceState state,
      TreeSync sync,
      TreeRecord clone,
      Inode source,
      boolean sourceIsUnchanged) {
    this.state = state;
    this.tree = state.tree;
    this.sync = sync;
    this.clone = clone;
    this.source = source;
    this.comparison = new CloneComparison(state, clone);
    this.sourceIsUnchanged = sourceIsUnchanged;
    this.ourWalk = new BoundedWalk(tree, state.caller);
    this.theirWalk = new BoundedWalk(tree, state.caller);
    this.baseWalk = new BoundedWalk(tree, Access.unchecked());
    this.unchanged = new UnchangedFiles(state);
  }

  /**
   * @param listedMax how many characters of conflicting paths the error may have
   * @throws Refused ESTALE if both sides have changed a path
   */
  void plan(MergeDirectives directives, int listedMax) {
    Inode base = tree.inode(clone.getStart());
    pending.add(
        new Versions("", base, tree.inode(clone.getRoot()), source, false, directives.entries()));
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

  /** Each version is a directory or null. */
  private void mergeEntries(Versions directory) {
    Inode ours = directory.ours;
    Inode base = directory.base;
    LongPredicate skipped =
        base == null || ours == null ? _ -> false : unchanged.between(base, ours);
    if (directory.theirs != null && !sync.isNew(directory.theirs.id())) {
      BoundedWalk.requireRead(state.caller, directory.theirs, directory.path);
    }
    if (ours != null) {
      for (BoundedWalk.Entry entry : ourWalk.list(ours, directory.path, skipped)) {
        merge(directory, entry.name(), tree.visibleChild(base, entry.name()), entry);
      }
    }
    if (base != null) {
      for (BoundedWalk.Entry entry :
          ours == null ? baseWalk.list(base, "") : baseWalk.removed(state.history, base, ours)) {
        merge(directory, entry.name(), entry.inode(), null);
      }
    }
    directory.directives.forEach((name, directives) -> follow(directory, name, directives));
  }

  /** Plans a name that has directives at or below it. */
  private void follow(Versions directory, String name, MergeDirectives directives) {
    MergeDirective directive = directives.own();
    Action action = directive.getAction();
    String path = directory.path.isEmpty() ? name : directory.path + "/" + name;
    BoundedWalk.Entry ours = entry(directory.ours, name);
    BoundedWalk.Entry present = entry(directory.theirs, name);
    Inode theirs = present == null ? null : present.inode();
    if (directive.hasSourceIdentity()
        && !directive
            .getSourceIdentity()
            .equals(CloneComparison.identity(state, state.caller, theirs))) {
      throw new Refused(Errno.ESTALE, Reason.MERGE_OUTDATED);
    }
    Inode parent = directory.theirs;
    if (action == Action.REMOVE) {
      if (parent != null && present != null) {
        sync.planRemoval(parent, present);
      }
    } else if (action != Action.WRITE && action != Action.TAKE) {
      enter(directory, path, name, directives, theirs);
    } else if (parent == null) {
      conflicts.add(path);
    } else if (action == Action.WRITE) {
      new ComposedFiles(state, sync, tree.inode(clone.getRoot()), source)
          .plan(directive, name, parent, present);
    } else if (ours == null) {
      throw new Refused(Errno.ESTALE, Reason.MERGE_OUTDATED);
    } else if (!ours.inode().isDirectory()) {
      sync.plan(ours, parent, present);
    } else if (theirs != null && theirs.isDirectory()) {
      sync.planUpdate(ours.inode(), theirs, name);
      enter(directory, path, name, directives, theirs);
    } else {
      enter(directory, path, name, directives, sync.planDirectory(ours, parent, present));
    }
  }

  /**
   * Continues with the entries of a path that has directives.
   *
   * @param target what the source has there after the merge
   */
  private void enter(
      Versions directory,
      String path,
      String name,
      MergeDirectives directives,
      @Nullable Inode target) {
    boolean skips = directives.own().getAction() == Action.SKIP;
    BoundedWalk.Entry entry = skips ? null : entry(directory.ours, name);
    Inode base = skips ? null : asDirectory(tree.visibleChild(directory.base, name));
    Inode ours = entry == null ? null : asDirectory(entry.inode());
    Inode theirs = asDirectory(target);
    boolean existing = theirs != null && !sync.isNew(theirs.id());
    if (entry != null
        && ours != null
        && theirs != null
        && existing
        && !sync.matches(entry, theirs)) {
      throw new Refused(Errno.EPERM, Reason.MERGE_OTHER_DIRECTORY, path);
    }
    if (!skips || !directives.entries().isEmpty()) {
      boolean moved = directory.moved || (theirs != null && comparison.hasArrived(theirs));
      pending.add(new Versions(path, base, ours, theirs, moved, directives.entries()));
    }
  }

  private BoundedWalk.@Nullable Entry entry(@Nullable Inode directory, String name) {
    Inode inode = tree.visibleChild(directory, name);
    return directory == null || inode == null
        ? null
        : new BoundedWalk.Entry(new Keys.Dentry(directory.id(), name), inode);
  }

  private static @Nullable Inode asDirectory(@Nullable Inode inode) {
    return inode != null && inode.isDirectory() ? inode : null;
  }

  private void merge(
      Versions directory, String name, @Nullable Inode base, BoundedWalk.@Nullable Entry entry) {
    if (directory.directives.containsKey(name)) {
      return;
    }
    String path = directory.path.isEmpty() ? name : directory.path + "/" + name;
    Inode ours = entry == null ? null : entry.inode();
    Inode theirs = tree.visibleChild(directory.theirs, name);
    if (ours != null
        && ours.isDirectory()
        && mergeDirectory(
            new Versions(path, base, ours, theirs, directory.moved, Map.of()), name)) {
      return;
    }
    if (ours == null ? theirs == null : base != null && comparison.isOurOriginal(base, ours)) {
      return;
    }
    if (directory.theirs == null
        || (directory.moved && base != null)
        || !isTheirOriginal(base, theirs)) {
      if (ours == null || theirs == null || !comparison.areEqualFiles(ours, theirs)) {
        conflicts.add(path);
      }
      return;
    }
    BoundedWalk.Entry present =
        theirs == null
            ? null
            : new BoundedWalk.Entry(new Keys.Dentry(directory.theirs.id(), name), theirs);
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
    boolean changed = base == null || !comparison.haveSameAttributes(base, ours, true);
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
    if (!sync.matches(new BoundedWalk.Entry(new Keys.Dentry(ours.parent(), name), ours), theirs)) {
      return false;
    }
    if (changed
        && (sourceIsUnchanged
            || (base != null && comparison.haveSameAttributes(base, theirs, false)))) {
      sync.planUpdate(ours, theirs, name);
    } else if (changed && !comparison.haveSameAttributes(ours, theirs, false)) {
      conflicts.add(path);
    }
    boolean moved = !sourceIsUnchanged && (at.moved || comparison.hasArrived(theirs));
    pending.add(new Versions(path, base, ours, theirs, moved, Map.of()));
    return true;
  }

  /** Returns true if the source still has at a path what was cloned from there. */
  private boolean isTheirOriginal(@Nullable Inode base, @Nullable Inode theirs) {
    if (sourceIsUnchanged || base == null || theirs == null) {
      return sourceIsUnchanged || (base == null && theirs == null);
    }
    ArrayDeque<Versions> rest = new ArrayDeque<>(List.of(new Versions("", base, null, theirs)));
    while (!rest.isEmpty()) {
      Versions next = rest.removeFirst();
      if (next.base == null
          || next.theirs == null
          || !comparison.wasCopiedFrom(next.base, next.theirs)) {
        return false;
      }
      if (next.base.isDirectory()) {
        Map<String, Inode> copies = new HashMap<>();
        baseWalk.list(next.base, "").forEach(each -> copies.put(each.name(), each.inode()));
        for (BoundedWalk.Entry each : theirWalk.list(next.theirs, next.path)) {
          // What they removed we remove as well, so it is no conflict.
          rest.add(new Versions(each.name(), copies.get(each.name()), null, each.inode()));
        }
      }
    }
    return true;
  }
}

package io.sandstore.trees.copy;

import static java.util.Objects.requireNonNull;

import io.sandstore.client.FileStat;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.trees.copy.CopyStep.Kind;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Merges the sorted listings of a source and its target into a plan. It changes neither, and holds
 * only the directories above its position. For one use.
 */
final class ListingMerge {
  /** Entries whose contents are compared together. */
  private static final int WINDOW = 4096;

  /** After this many entries that only the target has, a new listing is cheaper than reading on. */
  private static final int SEEK_AFTER = 8192;

  interface Comparison {
    /** Returns the relative paths of the files that have the same bytes on both sides. */
    Set<String> equalAmong(List<CopyStep> files) throws IOException;
  }

  /** Sees the paths that the copy covers. */
  interface Observer {
    /** Returns false to leave out an entry of the source, with its contents. */
    boolean admits(CopyStep step) throws IOException;

    /** Receives the error of an entry that is left out. Returns to continue with the others. */
    default void fails(String path, IOException error) throws IOException {
      throw error;
    }

    default ModeLimit limit(CopyStep step) throws IOException {
      return ModeLimit.NONE;
    }

    /** Returns false if existing directories keep their modes. */
    default boolean copiesModes() {
      return true;
    }

    /** Returns false to keep an entry that the source's listing lacks. */
    default boolean mayRemove(CopyStep removal) throws IOException {
      return true;
    }

    default void removes(CopyEntry entry, boolean whole) throws IOException {}

    /** Returns true if the target is on this machine. */
    default boolean isLocal() {
      return false;
    }

    /** Returns true if another copy may still need a partial file in the target. */
    default boolean keepsPartial(CopyStep removal) {
      return false;
    }

    default void copiesLink(CopyEntry link) {}
  }

  private static final class Directory {
    final CopyStep step;

    /** The copy adds or removes an entry, which changes the directory's time. */
    boolean changed;

    Directory(CopyStep step) {
      this.step = step;
    }
  }

  private final CopyOptions options;
  private final CopyPlan plan;
  private final CopyStep.Root root;
  private final Entries target;
  private final Comparison comparison;
  private final Observer observer;
  private final ArrayDeque<Directory> open = new ArrayDeque<>();
  private final List<CopyStep> uncompared = new ArrayList<>();

  /** Decisions that wait for a comparison, in the order of the walk. */
  private final List<Spool.Sink<Set<String>>> deferred = new ArrayList<>();

  /** The first entry of the target that is not handled yet. */
  private @Nullable CopyEntry present;

  ListingMerge(
      CopyOptions options,
      CopyPlan plan,
      CopyStep.Root root,
      Entries target,
      Comparison comparison,
      Observer observer) {
    this.options = options;
    this.plan = plan;
    this.root = root;
    this.target = target;
    this.comparison = comparison;
    this.observer = observer;
  }

  void run(CopyEntry top, Entries rest) throws IOException {
    CopyEntry second = rest.next();
    if (second != null && second.error() != null && second.path().isEmpty()) {
      throw second.error();
    }
    present = target.next();
    String leftOut = add(top) ? null : top.path();
    for (CopyEntry entry = second; entry != null; entry = rest.next()) {
      if (leftOut == null || !entry.isAtOrBelow(leftOut)) {
        leftOut = add(entry) ? null : entry.path();
      }
    }
    while (present != null && seeksPartials()) {
      visitSurplus(present);
    }
    leaveTo(0);
    decideDeferred();
  }

  /** Returns false if the entry is left out. What the target has at its path then stays. */
  private boolean add(CopyEntry entry) throws IOException {
    CopyEntry old = advanceTo(entry.path());
    if (entry.error() != null) {
      observer.fails(ClusterPaths.join(root.from(), entry.path()), entry.error());
    } else {
      leaveTo(entry.depth());
      if (visit(entry, old)) {
        return true;
      }
    }
    while (present != null && present.isAtOrBelow(entry.path())) {
      pass(present);
    }
    return false;
  }

  private boolean seeksPartials() {
    return options.syncs() || observer.isLocal();
  }

  /** Returns the target's entry at a path, if it has one. */
  private @Nullable CopyEntry advanceTo(String path) throws IOException {
    for (long passed = 1; present != null && !present.path().equals(path); passed++) {
      if (CopyEntry.compare(present.path(), path) > 0) {
        return null;
      }
      if (passed == SEEK_AFTER && !options.delete && !observer.isLocal()) {
        target.seek(path);
        present = target.next();
      } else {
        visitSurplus(present);
      }
    }
    return present;
  }

  private boolean visit(CopyEntry entry, @Nullable CopyEntry old) throws IOException {
    Directory parent = open.peek();
    FileStat above = parent == null ? null : parent.step.old();
    Kind kind = entry.stat().isFile() ? Kind.FILE : Kind.CREATE;
    CopyStep step =
        new CopyStep(
            kind, root, entry, old == null ? null : old.stat(), above == null ? 0 : above.inode());
    if (!observer.admits(step)) {
      return false;
    }
    boolean inTheWay =
        old != null
            && options.syncs()
            && entry.stat().type() != old.stat().type()
            && !old.isSpecial();
    if (old == null) {
      copy(limited(step), parent);
    } else if (entry.stat().isDirectory() && old.stat().isDirectory()) {
      enter(limited(step), old.stat());
    } else if (inTheWay) {
      if (!removeInTheWay(old)) {
        return false;
      }
      copy(limited(new CopyStep(kind, root, entry, null, step.inode())), parent);
    } else if (entry.stat().isDirectory()) {
      observer.fails(
          step.to(),
          new PosixException(Errno.EEXIST, step.to() + " exists and is not a directory"));
      return false;
    } else {
      pass(old);
      update(limited(step), old, parent);
    }
    return true;
  }

  private CopyStep limited(CopyStep step) throws IOException {
    return step.limited(observer.limit(step));
  }

  private void enter(CopyStep step, FileStat old) throws IOException {
    if (observer.copiesModes() && (old.mode() & ~options.mode(step) & 011) != 0) {
      plan.creations.add(step.as(Kind.RESTRICT, old.inode()));
    }
    open.push(new Directory(step));
    present = target.next();
  }

  private void update(CopyStep step, CopyEntry old, @Nullable Directory parent) throws IOException {
    FileStat wanted = step.stat();
    if (options.way == CopyOptions.Way.KEEP_EXISTING) {
      countKept(step);
    } else if (wanted.isSymlink()) {
      if (!options.syncs() || !step.entry().linkTarget().equals(old.linkTarget())) {
        copy(step, parent);
      }
    } else if (!options.resumes() || !old.stat().isFile() || wanted.size() != old.stat().size()) {
      copy(step, parent);
    } else if (options.syncs() && !options.checksum) {
      keepIf(wanted.mtimeMs() == old.stat().mtimeMs(), step, parent);
    } else {
      uncompared.add(step);
      defer(equal -> keepIf(equal.contains(step.entry().path()), step, parent));
    }
  }

  private void keepIf(boolean equal, CopyStep step, @Nullable Directory parent) throws IOException {
    if (!equal) {
      copy(step, parent);
      return;
    }
    updateAttributes(step, false);
    if (!options.syncs()) {
      countKept(step);
    }
  }

  private void updateAttributes(CopyStep step, boolean changed) throws IOException {
    FileStat old = requireNonNull(step.old());
    if (changed || !options.syncs() || !options.sameAttributes(step, old)) {
      plan.attributes.add(step.as(Kind.ATTRIBUTES, old.inode()));
    }
  }

  private void countKept(CopyStep step) {
    plan.count(step);
    plan.keptFiles++;
    plan.keptBytes += step.stat().isFile() ? step.stat().size() : 0;
  }

  private void copy(CopyStep step, @Nullable Directory parent) throws IOException {
    (step.kind() == Kind.FILE ? plan.contents : plan.creations).add(step);
    plan.count(step);
    if (parent != null) {
      parent.changed = true;
    }
    if (step.stat().isDirectory()) {
      open.push(new Directory(step));
    } else if (step.stat().isSymlink()) {
      observer.copiesLink(step.entry());
    }
  }

  private void leaveTo(int depth) throws IOException {
    while (open.size() > depth) {
      Directory left = open.pop();
      if (left.step.old() == null) {
        plan.creations.add(left.step.as(Kind.LEAVE, 0));
      } else {
        defer(_ -> updateAttributes(left.step, left.changed));
      }
    }
  }

  private void defer(Spool.Sink<Set<String>> decision) throws IOException {
    deferred.add(decision);
    if (deferred.size() == WINDOW) {
      decideDeferred();
    }
  }

  private void decideDeferred() throws IOException {
    Set<String> equal = uncompared.isEmpty() ? Set.of() : comparison.equalAmong(uncompared);
    for (Spool.Sink<Set<String>> decision : deferred) {
      decision.accept(equal);
    }
    uncompared.clear();
    deferred.clear();
  }

  private void visitSurplus(CopyEntry entry) throws IOException {
    leaveTo(entry.depth());
    if (seeksPartials() && PartialFiles.isPartial(entry)) {
      CopyStep removal = removal(Kind.LEFTOVER, entry);
      if (!observer.keepsPartial(removal)) {
        plan.surplus.add(removal);
        open.getFirst().changed = true;
      }
      pass(entry);
    } else if (options.delete
        && !entry.isSpecial()
        && observer.mayRemove(removal(Kind.REMOVE, entry))) {
      boolean whole = remove(entry, plan.surplus);
      open.getFirst().changed |= whole;
      observer.removes(entry, whole);
    } else {
      pass(entry);
    }
  }

  private boolean removeInTheWay(CopyEntry old) throws IOException {
    if (options.delete && remove(old, plan.inTheWay)) {
      return true;
    }
    String path = ClusterPaths.join(root.to(), old.path());
    String remedy =
        options.delete
            ? ", and replacing it would delete excluded files"
            : "; use --delete to replace it";
    if (options.delete) {
      plan.dropped.add(path);
    }
    observer.fails(
        path,
        new PosixException(
            Errno.EEXIST, path + " has a different file type in the target" + remedy));
    return false;
  }

  /** Plans a removal, contents first. Returns false if the entry stays for an exclude pattern. */
  private boolean remove(CopyEntry top, Spool<CopyStep> phase) throws IOException {
    try (Spool<CopyStep> removals = CopyStep.spool(4)) {
      ArrayDeque<CopyEntry> removable = new ArrayDeque<>();
      CopyEntry entry = top;
      do {
        if (options.excludes.matches(entry)) {
          removable.clear(); // All of them are above it.
          pass(entry);
        } else {
          removable.push(entry);
          present = target.next();
        }
        entry = present;
        int depth = Math.max(top.depth() + 1, entry == null ? 0 : entry.depth());
        while (!removable.isEmpty() && removable.getFirst().depth() >= depth) {
          removals.add(removal(Kind.REMOVE, removable.pop()));
        }
      } while (entry != null && entry.depth() > top.depth());
      boolean whole = !removable.isEmpty();
      removals.cursor().forEach(step -> phase.add(whole ? step.as(Kind.IN_TREE, 0) : step));
      if (whole) {
        phase.add(removal(top.stat().isDirectory() ? Kind.REMOVE_TREE : Kind.REMOVE, top));
      }
      return whole;
    }
  }

  private CopyStep removal(Kind kind, CopyEntry entry) {
    return new CopyStep(kind, root, entry, null, 0);
  }

  /** Moves past the target's current entry and its contents. */
  private void pass(CopyEntry entry) throws IOException {
    target.skip();
    do {
      present = target.next();
    } while (present != null && present.depth() > entry.depth());
  }
}

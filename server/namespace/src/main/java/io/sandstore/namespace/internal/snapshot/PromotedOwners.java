package io.sandstore.namespace.internal.snapshot;

import static io.sandstore.namespace.internal.effect.OwnerRuns.isPrivate;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.MoveTargets;
import io.sandstore.namespace.internal.effect.OwnerRuns;
import io.sandstore.namespace.internal.effect.OwnerRuns.Owner;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.History;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides who owns a promoted file, from feature level 12 (decision 95). A file of the source gets
 * its recorded owner wherever the clone has moved it. A private file of uncertain origin stays with
 * its owner in the clone.
 */
public final class PromotedOwners implements OwnerTracking {

  private final NamespaceState state;
  private final History history;
  private final TreeRecord clone;
  private final CopyRules rules;
  private final OwnerRuns runs;
  private final Set<Owner> privateOwners;
  private final long copiedMs;

  /** The clone's directories whose path is no longer that of their original. */
  private final Set<Long> moved = new HashSet<>();

  private @Nullable Boolean nested;

  public PromotedOwners(NamespaceState state, TreeRecord clone, CopyRules rules) {
    this.state = state;
    this.history = state.history;
    this.clone = clone;
    this.rules = rules;
    this.runs = new OwnerRuns(clone.getOwners());
    this.privateOwners = runs.privateOwners();
    this.copiedMs = clone.getSourceMs() == 0 ? clone.getCreatedMs() : clone.getSourceMs();
  }

  @Override
  public boolean matches(BoundedWalk.Entry wanted, Inode present) {
    Inode ours = wanted.inode();
    if (!visit(wanted, present) && isOriginal(ours)) {
      return true;
    }
    Inode directory = state.tree.inode(present.parent());
    boolean sameOwner = owner(wanted, directory, present).equals(Owner.of(present));
    if (isPrivate(ours) || isPrivate(present)) {
      return sameOwner && ours.mode() == present.mode();
    }
    return sameOwner || !rules.equals(CopyRules.ADOPT);
  }

  @Override
  public Inode copy(
      BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced, Inode copy) {
    var _ = visit(wanted, replaced);
    if (rules.owner() == CopyRules.Owner.PROMOTER && clone.getCreator() != rules.user().uid()) {
      requireReadOfOriginal(wanted);
    }
    Inode result = owned(wanted, directory, replaced, copy);
    return hasLostOwner(wanted) ? result.withMode(CopyRules.forAnyGroup(result.mode())) : result;
  }

  /** Like {@link #copy}, but it rejects nothing and takes entries in any order. */
  public Inode owned(
      BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced, Inode copy) {
    if (rules.equals(CopyRules.ADOPT)) {
      return owner(wanted, directory, replaced).assignTo(copy);
    }
    Inode ours = wanted.inode();
    if (rules.preserves() || !isPrivate(ours)) {
      return copy;
    }
    return rules.inGroupOf(
        owner(wanted, directory, replaced).assignTo(ours), copy.withMode(rules.mode(ours)));
  }

  /** Says that a directory is below a new one, for a caller that does not start at the top. */
  void markMoved(long directory) {
    moved.add(directory);
  }

  private Owner owner(BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced) {
    Inode ours = wanted.inode();
    Owner known = clone.getReowned() ? recorded(ours) : Owner.of(ours);
    if (known != null) {
      return known;
    }
    Inode before = predecessor(wanted.key());
    Owner inherited = before == null ? null : recorded(before);
    Owner byPath =
        inherited != null ? inherited : Owner.of(replaced == null ? directory : replaced);
    if (!isPrivate(ours)) {
      return byPath;
    }
    // A user who promotes a new file chooses its group, as when it creates one.
    boolean followsPath =
        rules.equals(CopyRules.ADOPT) || replaced != null || directory.handsOnItsGroup();
    boolean safe =
        ours.uid() == state.tree.inode(clone.getRoot()).uid()
            && !OwnerRuns.isForeign(history, clone, ours.id())
            && ((followsPath && ownsAllPrivateFiles(byPath, ours))
                || isNewVersion(wanted, before, replaced));
    return safe ? byPath : Owner.of(ours);
  }

  /** If so, the file cannot be a copy of something that was hidden from that owner and group. */
  private boolean ownsAllPrivateFiles(Owner owner, Inode ours) {
    boolean groupMatters = (ours.mode() >> 3 & 7) != (ours.mode() & 7);
    return runs.isComplete()
        && privateOwners.stream()
            .allMatch(each -> groupMatters ? each.equals(owner) : each.uid() == owner.uid());
  }

  /** Returns true if an entry has replaced a private file in the way that editors save one. */
  private boolean isNewVersion(
      BoundedWalk.Entry wanted, @Nullable Inode before, @Nullable Inode replaced) {
    Inode ours = wanted.inode();
    if (mayComeFromElsewhere(wanted)) {
      return false;
    }
    if (!runs.isComplete() && ours.has(Inode.CLONED) && !isOriginal(ours)) {
      return false; // A restore may have brought it from another path.
    }
    boolean replacesOriginal = replaced != null && !isNewer(replaced);
    if (before == null) {
      return replacesOriginal
          && isPrivate(Objects.requireNonNull(replaced))
          && clone.getStart() == 0
          && !moved.contains(wanted.key().parent());
    }
    if (isSame(before, ours)) {
      return replacesOriginal;
    }
    Inode remaining = state.tree.inodes.get(history.original(before.id()));
    boolean removedOrBackup =
        remaining == null
            || remaining.links() < before.links()
            || remaining.parent() == history.original(wanted.key().parent());
    return isPrivate(before) && removedOrBackup && (replacesOriginal || recorded(before) != null);
  }

  /** Returns true for a new inode whose name does not tell whose contents it has. */
  private boolean mayComeFromElsewhere(BoundedWalk.Entry wanted) {
    return !isOriginal(wanted.inode())
        && (wanted.inode().isDirectory()
            || MoveTargets.contains(clone, history.original(wanted.key().parent()), wanted.name()));
  }

  /** Returns true for a private file of the source that was moved and has no recorded owner. */
  private boolean hasLostOwner(BoundedWalk.Entry wanted) {
    Inode origin = clone.getReowned() && isPrivate(wanted.inode()) ? origin(wanted) : null;
    return origin != null && recorded(origin) == null && isMoved(wanted);
  }

  private boolean isMoved(BoundedWalk.Entry wanted) {
    return moved.contains(wanted.key().parent()) || isRenamed(wanted);
  }

  /**
   * Returns true if either tree may have another file at an entry's path than the one it came from.
   *
   * @throws Refused EPERM if that would separate a private file from its owner
   */
  private boolean visit(BoundedWalk.Entry wanted, @Nullable Inode present) {
    Inode ours = wanted.inode();
    Inode origin = origin(wanted);
    boolean addsDirectory = ours.isDirectory() && present == null;
    if (isPrivate(ours) && !addsDirectory && isNested() && mayComeFromElsewhere(wanted)) {
      throw new Refused(Errno.EPERM, Reason.PROMOTE_OWNER_NESTED, wanted.name());
    }
    if (!isMoved(wanted) && (present == null || !isNewer(present))) {
      return false;
    }
    if (ours.isDirectory()) {
      moved.add(ours.id());
    }
    if (origin != null && isPrivate(ours)) {
      boolean byCreator =
          rules.owner() == CopyRules.Owner.PROMOTER && clone.getCreator() == rules.user().uid();
      if (!byCreator && hasLostOwner(wanted)) {
        throw new Refused(Errno.EPERM, Reason.PROMOTE_OWNER_UNKNOWN, wanted.name());
      }
      if (isNested()) {
        throw new Refused(Errno.EPERM, Reason.PROMOTE_OWNER_NESTED, wanted.name());
      }
    }
    return true;
  }

  /** A user owns what it promotes, so it must not promote what only an admin could show it. */
  private void requireReadOfOriginal(BoundedWalk.Entry wanted) {
    Inode origin = origin(wanted);
    Owner owner = origin == null ? null : recorded(origin);
    if (origin != null && owner != null) {
      Inode cloned = state.tree.inodes.get(history.inSnapshot(clone.getStart(), origin.id()));
      BoundedWalk.requireRead(
          rules.user(), owner.assignTo(cloned == null ? origin : cloned), wanted.name());
    }
  }

  /** Returns the copy from the source that an entry is or has replaced. */
  private @Nullable Inode origin(BoundedWalk.Entry wanted) {
    return isOriginal(wanted.inode()) ? wanted.inode() : predecessor(wanted.key());
  }

  private boolean isRenamed(BoundedWalk.Entry wanted) {
    Inode ours = wanted.inode();
    if (clone.getStart() == 0) { // Before feature level 11, only the times tell.
      return isOriginal(ours) && ours.ctimeMs() > clone.getCreatedMs();
    }
    Inode before = predecessor(wanted.key());
    return isOriginal(ours) && (before == null || !isSame(before, ours));
  }

  private boolean isOriginal(Inode ours) {
    return clone.getStart() == 0
        ? ours.id() < clone.getRoot() + clone.getFiles()
        : history.inSnapshot(clone.getStart(), ours.id()) != 0 || recorded(ours) != null;
  }

  /** Returns true if a file of the source may have got its name after it was cloned. */
  private boolean isNewer(Inode theirs) {
    return history.original(theirs.id()) > clone.getRoot() || theirs.arrivedMs() > copiedMs;
  }

  /** Returns what had a name when the clone was created, wherever its directory was then. */
  private @Nullable Inode predecessor(Keys.Dentry name) {
    long directory = history.inSnapshot(clone.getStart(), name.parent());
    return directory == 0 ? null : state.tree.child(directory, name.name()).orElse(null);
  }

  private boolean isSame(Inode one, Inode other) {
    return history.original(one.id()) == history.original(other.id());
  }

  private @Nullable Owner recorded(Inode ours) {
    return runs.find(history, clone, ours.id());
  }

  /**
   * Returns true if the source is in a clone, or a clone of one, with private files and several
   * owners. That clone's promotion could not tell where the copies of this one came from.
   */
  private boolean isNested() {
    if (nested == null) {
      nested = false;
      Set<Long> seen = new HashSet<>();
      ArrayDeque<Long> pending = new ArrayDeque<>(List.of(clone.getSource()));
      while (!nested && !pending.isEmpty()) {
        Inode directory = state.tree.inodes.get(pending.pop());
        if (directory != null && seen.add(directory.id())) {
          pending.add(directory.parent());
          TreeRecord outer = state.copies.get(directory.id());
          if (outer != null) {
            pending.add(outer.getSource());
            OwnerRuns theirs = new OwnerRuns(outer.getOwners());
            nested =
                outer.getReowned()
                    && (!theirs.isComplete()
                        || (!theirs.isUniform() && !theirs.privateOwners().isEmpty()));
          }
        }
      }
    }
    return nested;
  }
}

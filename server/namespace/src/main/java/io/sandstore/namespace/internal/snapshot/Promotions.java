package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeDeletion;
import io.sandstore.namespace.internal.effect.TreeVersion;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.UnnamedTree;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Applies the changes of a clone to its source, and removes the clone (decisions 59 and 72). */
public final class Promotions {
  private static final String SAVED_PREFIX =
      SnapshotPurposes.prefix(SnapshotPurpose.BEFORE_PROMOTION);

  private static final long SAVED_TTL_MS = SnapshotPurposes.UNDO_LIFETIME.toMillis();

  /**
   * Per directory and user, below feature level 13. Well below {@link
   * SnapshotCommands#QUOTA_MULTIPLE}.
   */
  private static final int SAVED_MAX = 3;

  /** Likewise for the snapshots that yield, which count toward no limit of other snapshots. */
  private static final int UNDO_MAX = 16;

  /** Bounds the list of conflicts, because an error is stored until the client has it. */
  private static final int CONFLICT_CHARS_MAX = 8192;

  private final NamespaceState state;
  private final Tree tree;
  private final Names names;
  private final SnapshotCommands snapshots;
  private final CloneCommands clones;

  public Promotions(NamespaceState state, Names names) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.snapshots = new SnapshotCommands(state, names);
    this.clones = new CloneCommands(state, names);
  }

  public Outcome promote(PromoteClone op, long heapBytesMax) {
    Tree.Place place = tree.resolve(op.getWorkspace(), false, state.caller);
    TreeRecord clone = clones.cloneAt(place, op.getWorkspaceInode());
    Inode workspace = place.require();
    Inode source = BoundedWalk.directoryToChange(state, op.getSource(), state.caller);
    if (source.id() != clone.getSource()) {
      throw new Refused(Errno.EINVAL, Reason.PROMOTE_WRONG_SOURCE, op.getSource().getPath());
    }
    if (tree.isAbove(source, workspace) || tree.isAbove(workspace, source)) {
      throw new Refused(Errno.EINVAL, Reason.CLONE_NESTED);
    }
    boolean merges = op.getMerge() && clone.getStart() != 0;
    if (!op.getForce() && !merges && !isUnchanged(source, clone)) {
      throw new Refused(
          Errno.ESTALE,
          op.getMerge() ? Reason.MERGE_OLD_CLONE : Reason.PROMOTE_SOURCE_CHANGED,
          op.getSource().getPath());
    }
    if (!op.getVersion().isEmpty()
        && !TreeVersion.toReview(state, workspace, state.caller).equals(op.getVersion())) {
      throw new Refused(Errno.ESTALE, Reason.PROMOTE_CLONE_CHANGED);
    }

    MergeDirectives directives = MergeDirectives.of(op.getDirectivesList());
    if (!op.getChangesDigest().isEmpty() || op.getDirectivesCount() > 0) {
      // This also rejects a clone without a start, which would be promoted whole.
      requireSameChanges(
          op, directives, new CloneChanges(state, state.caller, clone, source, false));
    }

    if (op.getPrepare()) {
      return prepare(clone, source, heapBytesMax);
    }

    CopyRules rules = CopyRules.ofPromotion(state.semantics(), state.caller, clone);
    boolean mustSave =
        op.getForce() && state.semantics().savesBeforeForcedPromotion() && !op.getWithoutSnapshot();
    long number = mustSave || op.getUndoable() ? unusedNumber(source) : 0;
    SnapshotCommands.Planned saved = null;
    if (mustSave) {
      saved = planSnapshot(op, workspace, SnapshotPurpose.BEFORE_PROMOTION, number, heapBytesMax);
    } else if (op.getUndoable()) {
      saved = planUndoSnapshot(op, workspace, number, heapBytesMax);
    }
    // The snapshot takes up to two inode numbers first.
    TreeSync sync =
        new TreeSync(state, names, rules, heapBytesMax, tree.nextInode + (saved == null ? 0 : 2));
    if (op.hasPrepared()) {
      sync.use(new PreparedCopy(state, op.getPrepared(), clone));
    }
    if (saved != null) {
      sync.reserve(saved.heapBytes());
      sync.expectSnapshot();
    }
    if (visitsChangesOnly(state, op, clone)) {
      TreeMerge merge = new TreeMerge(state, sync, clone, source, !merges);
      sync.planChanges(
          clone, () -> merge.plan(directives, Math.clamp(heapBytesMax / 4, 0, CONFLICT_CHARS_MAX)));
    } else {
      sync.planOnto(clone, source);
    }
    TreeDeletion deletion = clones.planDeletion(place, sync.demand, false);
    sync.reserve(deletion.savedBytes());
    sync.demand.require();

    if (saved != null) {
      snapshots.apply(saved);
      if (!state.semantics().keepsUndo()) {
        deleteOldestSaved(source, saved.snapshot());
      }
    }
    sync.apply();
    deletion.apply();
    return Outcomes.value(saved == null ? 0 : number);
  }

  /** A {@link PreparedCopy} has its own proof that the new directories have not changed. */
  private static void requireSameChanges(
      PromoteClone op, MergeDirectives directives, CloneChanges changes) {
    boolean staged = op.getPrepare() || op.hasPrepared();
    if (!op.getChangesDigest().isEmpty()
        && !changes.digest(directives, !staged).equals(op.getChangesDigest())) {
      throw new Refused(Errno.ESTALE, Reason.MERGE_OUTDATED);
    }
  }

  /** Starts a {@link PreparedCopy}, which then continues as a clone does. */
  private Outcome prepare(TreeRecord clone, Inode source, long heapBytesMax) {
    if (clone.getStart() == 0) {
      throw new Refused(Errno.E2BIG, Reason.TOO_MANY_ENTRIES, tree.walkLimit);
    }
    CloneTree.Builder request = CloneTree.newBuilder();
    if (CopyRules.ofPromotion(state.semantics(), state.caller, clone).equals(CopyRules.ADOPT)) {
      request.setUid(source.uid()).setGid(source.gid());
    }
    Inode top = tree.inode(clone.getRoot());
    Outcome started =
        new SteppedClones(state, names)
            .start(request.build(), top, source, TreeRecord.getDefaultInstance(), heapBytesMax);
    UnnamedTree.Builder unnamed =
        Objects.requireNonNull(tree.unnamed.records.get(started.getValue())).toBuilder();
    unnamed.getCloneBuilder().setSince(clone.getStart());
    tree.unnamed.records.put(unnamed.getRoot(), unnamed.build());
    return started;
  }

  /** Returns true if a promotion visits what the clone has changed, instead of both trees. */
  public static boolean visitsChangesOnly(NamespaceState state, PromoteClone op, TreeRecord clone) {
    boolean large =
        clone.getFiles() > state.tree.walkLimit / 2 || BoundedWalk.isSlowToWalk(state, clone);
    return clone.getStart() != 0 && (op.getMerge() || (!op.getForce() && large));
  }

  private void deleteOldestSaved(Inode source, TreeRecord newest) {
    int creator = newest.getCreator();
    SnapshotDirectories directories = new SnapshotDirectories(state);
    List<TreeRecord> oldest =
        directories
            .of(source, SAVED_PREFIX)
            .filter(each -> SnapshotPurposes.of(each) == SnapshotPurposes.of(newest))
            .filter(each -> each.getCreator() == creator && each.getTtlMs() == SAVED_TTL_MS)
            .sorted(Comparator.comparingLong(TreeRecord::getRoot).reversed())
            .skip(SnapshotPurposes.yields(newest) ? UNDO_MAX : SAVED_MAX)
            .toList();
    oldest.forEach(directories::delete);
  }

  private long unusedNumber(Inode source) {
    long number = tree.nextInode;
    while (new SnapshotDirectories(state).find(source, SAVED_PREFIX + number).isPresent()) {
      number++;
    }
    return number;
  }

  /** Below feature level 13, returns null if a limit or a name is in the way. */
  private SnapshotCommands.@Nullable Planned planUndoSnapshot(
      PromoteClone op, Inode workspace, long number, long heapBytesMax) {
    try {
      return planSnapshot(op, workspace, SnapshotPurpose.UNDO_PROMOTION, number, heapBytesMax);
    } catch (Refused refused) {
      if (state.semantics().keepsUndo()) {
        throw refused;
      }
      if (op.getOnlyUndoably()) {
        throw new Refused(Errno.ESTALE, Reason.MERGE_NOT_UNDOABLE, refused.fault().getMessage());
      }
      return null;
    }
  }

  private SnapshotCommands.Planned planSnapshot(
      PromoteClone op, Inode workspace, SnapshotPurpose purpose, long number, long heapBytesMax) {
    if (tree.visibleChild(workspace, Tree.SNAPSHOTS) != null
        || op.getDirectivesList().stream()
            .anyMatch(each -> each.getPath().equals(Tree.SNAPSHOTS))) {
      throw SnapshotDirectories.nameTaken();
    }
    try {
      return snapshots.plan(
          SnapshotPurposes.request(op.getSource(), purpose, Long.toString(number), SAVED_TTL_MS),
          heapBytesMax);
    } catch (Refused e) {
      throw e.causing(
          state.semantics().keepsUndo()
              ? Reason.UNDO_SNAPSHOT_FAILED
              : Reason.PROMOTE_SNAPSHOT_FAILED);
    }
  }

  private boolean isUnchanged(Inode source, TreeRecord clone) {
    Inode base = tree.inodes.get(clone.getBase());
    if (base != null && state.history.original(base.id()) == source.id()) {
      boolean untouched =
          state.semantics().skipsUnchangedParts() && state.history.areSame(base.id(), source.id());
      return untouched || TreeVersion.isUnchanged(state, base, source);
    }
    boolean tooLarge = state.semantics().handlesLargeTrees() && BoundedWalk.isLarge(tree, source);
    return !tooLarge
        && TreeVersion.of(state, source, state.caller).equals(clone.getSourceVersion());
  }
}

package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkLimit;
import static io.sandstore.namespace.internal.command.Checks.checkLocation;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.RecursiveDelete;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeDeletion;
import io.sandstore.namespace.internal.effect.TreeVersion;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.MergeDirectives;
import io.sandstore.namespace.internal.snapshot.Promotions;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.snapshot.UndoableDelete;
import io.sandstore.namespace.internal.snapshot.UndoableRestore;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.tree.internal.ChangeDigest;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.Command;
import io.sandstore.wire.CopyTree;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.SetQuota;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;

/** The commands for snapshots, clones, quotas and tree copies. */
final class WorkspaceOperations {
  /** 100 years. */
  private static final long TTL_MS_MAX = 36_525L * 86_400_000;

  private WorkspaceOperations() {}

  static final class CreateSnapshotOp extends TreeOperation<CreateSnapshot> {
    CreateSnapshotOp(Command command, CreateSnapshot op) {
      Charge cost = copies(command);
      List<Location> trees = List.of(op.getDirectory());
      super(command, op, WRITERS, cost, trees);
    }

    @Override
    public void validate() {
      super.validate();
      checkName(op.getName());
      checkLimit("snapshot lifetime in ms", op.getTtlMs(), TTL_MS_MAX);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.snapshot(op.getDirectory());
    }

    @Override
    public Outcome apply(Effects effects) {
      // Not in validate: below level 12 the field must be ignored, as older members ignore it.
      if (effects.state().semantics().recordsPurposes()
          && (op.getPurpose() == SnapshotPurpose.UNRECOGNIZED
              || (op.getPurpose() == SnapshotPurpose.BEFORE_RESTORE
                  && !effects.state().semantics().keepsUndo())
              || op.getPurpose() == SnapshotPurpose.SCHEDULED
              || op.getPurpose() == SnapshotPurpose.UNDO_PROMOTION)) {
        throw new Refused(Errno.EINVAL, Reason.SNAPSHOT_PURPOSE_INVALID, op.getPurposeValue());
      }
      return effects.capture().createSnapshot(op, command.getHeapBytesMax());
    }
  }

  static final class DeleteSnapshotOp extends TreeOperation<DeleteSnapshot> {
    DeleteSnapshotOp(Command command, DeleteSnapshot op) {
      super(command, op, WRITERS, FREES, List.of());
    }

    @Override
    public void validate() {
      super.validate();
      checkLocation(op.getDirectory());
      checkName(op.getName());
      checkLimit("snapshot lifetime in ms", op.getKeepForMs(), TTL_MS_MAX);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.snapshot(op.getDirectory());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.snapshots().delete(op);
    }
  }

  static final class RestoreSnapshotOp extends TreeOperation.Replacing<RestoreSnapshot> {
    RestoreSnapshotOp(Command command, RestoreSnapshot op) {
      Charge cost = copies(command);
      List<Location> trees = List.of(op.getDirectory());
      super(command, op, WRITERS, cost, trees, Trait.COPIES_PERMISSIONS);
    }

    @Override
    public void validate() {
      super.validate();
      Tree.checkPath(op.getAfter());
      Tree.checkPath(op.getUndelete());
      if (!op.getSaveAs().isEmpty()) {
        checkName(op.getSaveAs());
      }
      checkName(op.getName());
    }

    @Override
    void footprint(CommandFootprint footprint) {
      NamespaceState state = footprint.state;
      Optional<Location> removed = removedDirectory(state);
      if (removed.isPresent()) {
        footprint.content(0, op.getDirectory());
        footprint.name(removed.get());
        footprint.subtree(removed.get());
      } else {
        addTrees(footprint, List.of());
      }
      if (state.semantics().revivesInodes() && maySucceed(state)) {
        Inode top = state.tree.find(op.getDirectory(), true, Access.unchecked());
        long root = new SnapshotDirectories(state).find(top, op.getName()).orElseThrow().getRoot();
        state.orphans.live.keySet().stream()
            .filter(id -> state.history.inSnapshot(root, id) != 0)
            .forEach(footprint::inode);
      }
    }

    /** Returns the path that a relocated snapshot restores. */
    private Optional<Location> removedDirectory(NamespaceState state) {
      if (!maySucceed(state)) {
        return Optional.empty();
      }
      Inode holder = state.tree.find(op.getDirectory(), true, Access.unchecked());
      return new SnapshotDirectories(state)
          .find(holder, op.getName())
          .filter(SnapshotPurposes::isRelocated)
          .map(RestoreSnapshotOp::removedDirectory);
    }

    private static Location removedDirectory(TreeRecord snapshot) {
      return Location.newBuilder()
          .setBase(snapshot.getSource())
          .setPath(snapshot.getRemovedPath())
          .build();
    }

    @Override
    Inode openTop(NamespaceState state, Location top, Access caller) {
      return SnapshotCommands.directoryToRestore(state, op, caller);
    }

    @Override
    public Outcome apply(Effects effects) {
      return new UndoableRestore(effects.state(), effects.snapshots())
          .apply(op, command.getHeapBytesMax());
    }

    @Override
    boolean namesItsCopy(NamespaceState state, List<Inode> tops) {
      return new SnapshotDirectories(state).find(tops.getFirst(), op.getName()).isPresent();
    }

    @Override
    long deletedRows(AffectedRows rows) {
      if (op.hasUndelete()) {
        return 0;
      }
      Inode live = rows.find(op.getDirectory());
      TreeRecord snapshot =
          new SnapshotDirectories(rows.state).find(live, op.getName()).orElseThrow();
      if (SnapshotPurposes.isRelocated(snapshot)) {
        return rows.ofDiscardedTree(removedDirectory(snapshot));
      }
      return snapshot.getInodes() == 0
          ? super.deletedRows(rows)
          : rows.ofChanges(rows.state.tree.inode(snapshot.getRoot()), live, live);
    }
  }

  static final class CloneTreeOp extends TreeOperation<CloneTree> {
    CloneTreeOp(Command command, CloneTree op) {
      super(command, op, WRITERS, copies(command), List.of(op.getSource()));
    }

    @Override
    public void validate() {
      super.validate();
      checkLocation(op.getTarget());
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.newName(op.getTarget());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.clones().create(op, command.getHeapBytesMax());
    }

    @Override
    Inode openTop(NamespaceState state, Location top, Access caller) {
      return BoundedWalk.directory(state, top, caller);
    }
  }

  static final class PromoteCloneOp extends TreeOperation.Replacing<PromoteClone> {
    PromoteCloneOp(Command command, PromoteClone op) {
      Charge cost = copies(command);
      List<Location> trees = List.of(op.getWorkspace(), op.getSource());
      super(command, op, WRITERS, cost, trees, Trait.COPIES_PERMISSIONS);
    }

    @Override
    public void validate() {
      super.validate();
      checkLimit("version length", op.getVersion().size(), TreeVersion.BYTES);
      if (op.getMerge() && op.getForce()) {
        throw new Refused(Errno.EINVAL, Reason.MERGE_FORCED);
      }
      checkLimit("digest length", op.getChangesDigest().size(), ChangeDigest.BYTES);
      MergeDirectives.validate(op);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      addTrees(footprint, List.of(op.getWorkspace()));
    }

    @Override
    public Outcome apply(Effects effects) {
      return new Promotions(effects.state(), effects.names())
          .promote(op, command.getHeapBytesMax());
    }

    @Override
    boolean namesItsCopy(NamespaceState state, List<Inode> tops) {
      TreeRecord clone = state.copies.get(tops.getFirst().id());
      return clone != null && clone.getName().isEmpty() && clone.getSource() == tops.getLast().id();
    }

    @Override
    long deletedRows(AffectedRows rows) {
      Inode live = rows.find(op.getWorkspace());
      Tree tree = rows.state.tree;
      TreeRecord clone = Objects.requireNonNull(rows.state.copies.get(live.id()));
      return Promotions.visitsChangesOnly(rows.state, op, clone)
          ? rows.ofDiscardedTree(op.getWorkspace())
              + rows.ofChanges(tree.inode(clone.getStart()), live, rows.find(op.getSource()))
              + rows.ofDirectives(op)
          : super.deletedRows(rows);
    }
  }

  static final class DiscardCloneOp extends TreeOperation.Replacing<DiscardClone> {
    DiscardCloneOp(Command command, DiscardClone op) {
      super(command, op, WRITERS, FREES, List.of(op.getWorkspace()));
    }

    @Override
    void footprint(CommandFootprint footprint) {
      addTrees(footprint, List.of(op.getWorkspace()));
    }

    @Override
    public Outcome apply(Effects effects) {
      new UndoableDelete(effects.state(), effects.snapshots())
          .plan(op.getWorkspace(), op.getSavedIn(), () -> effects.clones().planDiscard(op))
          .apply();
      return Outcome.getDefaultInstance();
    }

    @Override
    long deletedRows(AffectedRows rows) {
      return rows.ofDiscardedTree(op.getWorkspace());
    }

    @Override
    boolean namesItsCopy(NamespaceState state, List<Inode> tops) {
      TreeRecord clone = state.copies.get(tops.getFirst().id());
      return clone != null && clone.getName().isEmpty();
    }
  }

  static final class DeleteTreeOp extends TreeOperation.Replacing<DeleteTree> {
    /** The record of a detached tree, which frees nothing until it is reaped. */
    private static final int DETACHED_BYTES = 512;

    DeleteTreeOp(Command command, DeleteTree op) {
      super(command, op, WRITERS, FREES, List.of(op.getLocation()));
    }

    @Override
    public Charge cost() {
      return charge(Charge.Growth.FREES, DETACHED_BYTES);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      addTrees(footprint, trees);
    }

    @Override
    public Outcome apply(Effects effects) {
      NamespaceState state = effects.state();
      TreeDeletion deletion =
          new UndoableDelete(state, effects.snapshots())
              .plan(
                  op.getLocation(),
                  op.getSavedIn(),
                  () -> new RecursiveDelete(state, state.caller, op).plan(effects.names()));
      deletion.apply();
      deletion.keepEmptiedPrefixes();
      return Outcome.getDefaultInstance();
    }

    @Override
    Inode openTop(NamespaceState state, Location top, Access caller) {
      return new RecursiveDelete(state, caller, op).top();
    }

    @Override
    long deletedRows(AffectedRows rows) {
      return rows.ofDiscardedTree(op.getLocation());
    }

    @Override
    boolean namesItsCopy(NamespaceState state, List<Inode> tops) {
      return openTop(state, op.getLocation(), Access.unchecked()).equals(tops.getFirst());
    }

    @Override
    boolean isDenial(Errno errno) {
      return super.isDenial(errno) || errno == Errno.EPERM;
    }
  }

  static final class SetQuotaOp extends TreeOperation<SetQuota> {
    SetQuotaOp(Command command, SetQuota op) {
      // For a user's quota, the directory is the root.
      List<Location> trees = List.of(op.getDirectory());
      super(command, op, ADMINS, adjusts(0), trees, Trait.SETS_QUOTA);
    }

    @Override
    public void validate() {
      super.validate();
      checkLimit("byte limit", op.getBytesMax(), Limits.FILE_BYTES_MAX);
      checkLimit("file limit", op.getFilesMax(), Limits.FILE_BYTES_MAX);
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.content(0, op.getDirectory());
    }

    @Override
    public Outcome apply(Effects effects) {
      return new QuotaCommands(effects.state()).set(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return rows -> rows.ofQuota(op);
    }
  }

  static final class CopyTreeOp extends Operation<CopyTree> {
    CopyTreeOp(Command command, CopyTree op) {
      Charge cost = grows(TreeOperation.peakBytes(op.getBytesMax()));
      super(command, op, ADMINS, cost, Trait.GLOBAL);
    }

    @Override
    public void validate() {
      checkLocation(op.getLocation());
      if (op.getBytesMax() <= 0 || op.getBytesMax() > TreeOperation.COPY_BYTES_MAX) {
        throw new Refused(
            Errno.EINVAL, Reason.TREE_COPY_LIMIT_INVALID, TreeOperation.COPY_BYTES_MAX);
      }
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.everything();
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.capture().createUnnamedCopy(op);
    }

    @Override
    public OptionalLong heapLimit() {
      return OptionalLong.of(op.getBytesMax());
    }

    @Override
    public Command withHeapLimit(long bytes) {
      return command.toBuilder().setCopyTree(op.toBuilder().setBytesMax(bytes)).build();
    }
  }

  private static void checkName(String name) {
    if (name.isEmpty() || name.contains("/")) {
      throw new Refused(Errno.EINVAL, Reason.SNAPSHOT_NAME_INVALID);
    }
    Tree.checkPath(name);
  }
}

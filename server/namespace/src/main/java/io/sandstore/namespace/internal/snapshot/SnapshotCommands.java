package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.Bindings;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.CopyRules;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.effect.TreeReaper;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Creates, restores and deletes named snapshots of directories (decisions 59 and 71). */
public final class SnapshotCommands {
  /** The snapshots that users take under a quota may add up to this multiple of its limits. */
  public static final int QUOTA_MULTIPLE = 8;

  public static final int PER_DIRECTORY_MAX = 1000;

  /** The most heap that a copy-on-write snapshot takes when it is created, with its bindings. */
  public static final long RECORD_BYTES_MAX = 576 << 10;

  /** The hidden directory, two names and the {@link Moment}. */
  private static final long OVERHEAD_BYTES = 1536;

  private final NamespaceState state;
  private final Tree tree;
  private final Names names;
  private final SnapshotDirectories snapshots;

  public SnapshotCommands(NamespaceState state, Names names) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.snapshots = new SnapshotDirectories(state);
  }

  /** A snapshot that has passed all checks, and the hidden directory that will hold it. */
  public record Planned(TreeRecord snapshot, Inode hidden) {
    long heapBytes() {
      return Weights.message(0L, snapshot) + OVERHEAD_BYTES;
    }
  }

  /** Checks a copy-on-write snapshot. Its bindings name live directories until it is applied. */
  Planned plan(CreateSnapshot op, long heapBytesMax) {
    return plan(op, heapBytesMax, PER_DIRECTORY_MAX);
  }

  Planned plan(CreateSnapshot op, long heapBytesMax, int countMax) {
    Inode directory = BoundedWalk.directoryToChange(state, op.getDirectory(), state.caller);
    TreeRecord.Builder described = described(op, directory);
    boolean undo = state.semantics().keepsUndo() && SnapshotPurposes.isUndo(described.build());
    Inode hidden = hiddenDirectoryFor(directory, op.getName(), undo ? Integer.MAX_VALUE : countMax);
    BoundedWalk.requireRead(state.caller, directory, op.getName());
    state.history.requireNumbers(tree);
    TreeRecord snapshot =
        described
            .setReaders(undo ? TreeRecord.Readers.CREATOR_AND_OWNER : TreeRecord.Readers.BY_MODE)
            .addAllBindings(new Bindings(state).below(directory))
            .build();
    Planned planned = new Planned(snapshot, hidden);
    if (planned.heapBytes() > heapBytesMax) {
      throw new Refused(Errno.E2BIG, Reason.TREE_TOO_LARGE, heapBytesMax);
    }
    new SnapshotAllowance(state, snapshots.isExempt(snapshot)).requireCopyOnWrite(directory);
    return planned;
  }

  Outcome apply(Planned planned) {
    Inode hidden = planned.hidden;
    snapshots.addHidden(hidden);
    tree.nextInode = Math.max(tree.nextInode, hidden.id() + 1);
    Moment moment = state.history.take(tree, planned.snapshot.getSource(), hidden.id(), true);
    TreeRecord.Builder snapshot =
        planned.snapshot.toBuilder().setRoot(moment.root()).setInodes(moment.number());
    snapshot.getBindingsBuilderList().forEach(each -> each.setCopy(moment.base() + each.getCopy()));
    tree.link(new Keys.Dentry(hidden.id(), snapshot.getName()), moment.root());
    tree.touch(hidden.id(), 1, state.time.dateMs());
    state.copies.put(moment.root(), snapshot.build());
    return Outcome.newBuilder()
        .setAttributes(tree.inode(moment.root()).attributes())
        .setValue(state.semantics().keepsUndo() ? snapshot.getCreatedMs() : 0)
        .build();
  }

  /**
   * Takes a snapshot of a live directory that has no name and does not prevent its removal. The
   * caller reserves {@link Weights#MOMENT}, and must delete it.
   *
   * @return the inode number of its top directory
   */
  public long takeHidden(Inode directory) {
    state.history.requireNumbers(tree);
    return state.history.take(tree, directory.id(), 0, true).root();
  }

  public void deleteHidden(long root) {
    state.history.deleteHidden(root);
  }

  TreeRecord.Builder described(CreateSnapshot op, Inode directory) {
    return TreeRecord.newBuilder()
        .setSource(directory.id())
        .setSourcePath(op.getDirectory().getPath())
        .setCreatedMs(state.time.dateMs())
        .setCreator(Callers.ids(state.caller).uid())
        .setName(op.getName())
        .setTtlMs(op.getTtlMs())
        .setPurposeValue(state.semantics().recordsPurposes() ? op.getPurposeValue() : 0)
        .setQuotaDirectory(
            state.quotas.projects(directory.project()).stream()
                .mapToLong(QuotaRecord::getDirectory)
                .findFirst()
                .orElse(0))
        .setExpiresAgeMs(op.getTtlMs() == 0 ? 0 : state.time.ageMs() + op.getTtlMs());
  }

  /** Returns the directory, stored or not, in which a new snapshot can have a name. */
  Inode hiddenDirectoryFor(Inode directory, String name, int countMax) {
    Optional<Inode> present = tree.snapshotsOf(directory);
    Keys.Dentry hiddenName = new Keys.Dentry(directory.id(), Tree.SNAPSHOTS);
    if (present.isEmpty() && tree.dentries.get(hiddenName) != null) {
      throw SnapshotDirectories.nameTaken();
    }
    if (snapshots.find(directory, name).isPresent()) {
      throw new Refused(Errno.EEXIST, Reason.SNAPSHOT_EXISTS, name);
    }
    Inode hidden = present.orElseGet(() -> snapshots.draftHidden(directory));
    if (hidden.links() - 2 >= countMax
        && snapshots.of(directory, "").filter(each -> !snapshots.isExempt(each)).count()
            >= countMax) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_SNAPSHOTS, countMax);
    }
    return hidden;
  }

  /**
   * Resolves the directory of a restore. The caller must be able to change it or, for an undelete,
   * the deepest existing directory on the path.
   */
  public static Inode directoryToRestore(NamespaceState state, RestoreSnapshot op, Access caller) {
    Inode top = BoundedWalk.directory(state, op.getDirectory(), caller);
    Inode changed = top;
    String path = op.getDirectory().getPath();
    List<String> names = new ArrayList<>();
    new SnapshotDirectories(state)
        .find(top, op.getName())
        .ifPresent(snapshot -> names.addAll(RestorePart.names(snapshot.getRemovedPath())));
    names.addAll(RestorePart.names(op.getUndelete()));
    for (String name : names) {
      BoundedWalk.requireRead(caller, changed, path);
      Inode next = state.tree.child(changed.id(), name).orElse(null);
      if (next == null || !next.isDirectory()) {
        break;
      }
      changed = next;
      path = name;
    }
    BoundedWalk.requireChange(caller, changed, path);
    return top;
  }

  public Outcome restore(RestoreSnapshot op, long heapBytesMax) {
    Inode directory = directoryToRestore(state, op, state.caller);
    TreeRecord snapshot =
        snapshots.find(directory, op.getName()).orElseThrow(() -> missing(op.getName()));
    CopyRules rules = CopyRules.ofRestore(state.semantics(), state.caller);
    TreeSync sync = new TreeSync(state, names, rules, heapBytesMax, tree.nextInode);
    if (state.semantics().revivesInodes() && snapshot.getInodes() != 0) {
      sync.revive(new Revival(state, rules, op, snapshot));
    }
    Inode top = tree.inode(snapshot.getRoot());
    if (top.isRestricted()) {
      BoundedWalk.requireRead(state.caller, top, op.getName());
    }
    if (SnapshotPurposes.isRelocated(snapshot)) {
      return restoreRemoved(op, snapshot, directory, sync);
    }
    // A non-owner restores the contents alone, unless that would expose them.
    if (state.semantics().restoresTop()
        && !op.hasUndelete()
        && !op.hasSavedIn() // The first part has restored it.
        && (state.caller.owns(directory) || Access.hidesMore(top, directory))) {
      sync.planTop(top, directory);
    }
    if (op.hasAfter() || op.hasUndelete()) {
      return outcomeOfPart(sync, new RestorePart(state, sync, op, "").run(snapshot, directory));
    }
    sync.planOnto(snapshot, directory);
    return applyWhole(sync);
  }

  /** Restores the removed directory that a relocated snapshot was taken of, at its former path. */
  private Outcome restoreRemoved(
      RestoreSnapshot op, TreeRecord snapshot, Inode holder, TreeSync sync) {
    List<String> path = RestorePart.names(snapshot.getRemovedPath());
    Inode at = holder;
    boolean exposed = snapshot.getGuarded();
    for (String name : path.subList(0, path.size() - 1)) {
      at = tree.visibleChild(at, name);
      if (at == null || !at.isDirectory()) {
        throw new Refused(
            Errno.ENOENT, Reason.SNAPSHOT_HOME_MISSING, op.getName(), snapshot.getRemovedPath());
      }
      exposed &= (at.mode() & 077) != 0;
    }
    if (exposed) {
      sync.close(snapshot.getRoot());
    }
    Inode parent = at;
    Keys.Dentry name = new Keys.Dentry(parent.id(), path.getLast());
    Inode present = tree.child(parent.id(), name.name()).orElse(null);
    if (present != null && (!present.isDirectory() || present.isHiddenIn(parent))) {
      throw new Refused(Errno.EEXIST, Reason.EXISTS, name.name());
    }
    if (op.hasAfter() || op.hasUndelete()) {
      return outcomeOfPart(
          sync, new RestorePart(state, sync, op, name.name()).run(snapshot, parent));
    }
    BoundedWalk.Entry wanted = new BoundedWalk.Entry(name, tree.inode(snapshot.getRoot()));
    sync.planChanges(
        snapshot,
        () ->
            sync.plan(
                wanted, parent, present == null ? null : new BoundedWalk.Entry(name, present)));
    return applyWhole(sync);
  }

  private Outcome outcomeOfPart(TreeSync sync, Outcome part) {
    return sync.awaitsDeletion() ? postponed() : part;
  }

  private Outcome applyWhole(TreeSync sync) {
    if (sync.awaitsDeletion()) {
      return postponed();
    }
    sync.demand.require();
    sync.apply();
    return Outcome.getDefaultInstance();
  }

  private Outcome postponed() {
    long position = new TreeReaper(state).position();
    return Outcome.newBuilder().setPostponed(true).setValue(position).build();
  }

  public Outcome delete(DeleteSnapshot op) {
    Inode directory = tree.find(op.getDirectory(), true, state.caller);
    TreeRecord snapshot =
        snapshots
            .find(directory, op.getName())
            .filter(found -> op.getRoot() == 0 || op.getRoot() == found.getRoot())
            .orElseThrow(() -> missing(op.getName()));
    snapshots.requireDelete(state.caller, directory, snapshot);
    if (op.getKeepForMs() != 0) {
      if (snapshot.getExpiresAgeMs() != 0) {
        extend(state, snapshot, op.getKeepForMs());
      }
    } else if (!op.getKeepAsBase()) {
      snapshots.delete(snapshot);
    } else if (SnapshotPurposes.of(snapshot) == SnapshotPurpose.BACKUP) {
      TreeRecord.Builder base = snapshot.toBuilder().setPurpose(SnapshotPurpose.BACKUP_BASE);
      if (state.semantics().keepsUndo()) {
        // It must not keep a file readable after a chmod. Until now, the backup needed its mode.
        base.setReaders(TreeRecord.Readers.CREATOR_AND_OWNER);
      }
      state.copies.put(snapshot.getRoot(), base.build());
    }
    return Outcome.getDefaultInstance();
  }

  /** Postpones a snapshot's expiry to at least a time from now, and returns the new record. */
  static TreeRecord extend(NamespaceState state, TreeRecord snapshot, long keepMs) {
    long addedMs = Math.max(0, state.time.ageMs() + keepMs - snapshot.getExpiresAgeMs());
    TreeRecord extended =
        snapshot.toBuilder()
            .setExpiresAgeMs(snapshot.getExpiresAgeMs() + addedMs)
            .setTtlMs(snapshot.getTtlMs() + addedMs)
            .build();
    state.copies.put(extended.getRoot(), extended);
    return extended;
  }

  private static Refused missing(String name) {
    return new Refused(Errno.ENOENT, Reason.NO_SUCH_SNAPSHOT, name);
  }

  /**
   * Returns the commands that delete the snapshots expired at a cluster age, a limited number at a
   * time.
   */
  public static List<DeleteSnapshot> expired(NamespaceState state, long ageMs) {
    return state.copies.live.values().stream()
        .filter(copy -> copy.getExpiresAgeMs() != 0 && copy.getExpiresAgeMs() <= ageMs)
        // A schedule that keeps failing must not leave its directory unprotected.
        .filter(
            copy ->
                state.schedules.of(copy.getSource()).stream()
                    .noneMatch(
                        schedule ->
                            copy.getScheduled() && schedule.getNewest().equals(copy.getName())))
        .limit(PER_DIRECTORY_MAX)
        .map(SnapshotCommands::deletion)
        .toList();
  }

  /** Likewise, for those that go at feature level 12 when space is short, oldest first. */
  public static List<DeleteSnapshot> yielding(NamespaceState state, boolean onlyWithData) {
    if (state.semantics().keepsUndo()) {
      return List.of();
    }
    return state.copies.live.values().stream()
        .filter(SnapshotPurposes::yields)
        .filter(
            each -> {
              Moment moment = state.history.moments.of(each.getRoot());
              return !onlyWithData || (moment != null && moment.heldBytes() > 0);
            })
        .sorted(Comparator.comparingLong(TreeRecord::getRoot))
        .limit(PER_DIRECTORY_MAX)
        .map(SnapshotCommands::deletion)
        .toList();
  }

  private static DeleteSnapshot deletion(TreeRecord snapshot) {
    return DeleteSnapshot.newBuilder()
        .setDirectory(Location.newBuilder().setBase(snapshot.getSource()))
        .setName(snapshot.getName())
        .setRoot(snapshot.getRoot())
        .build();
  }
}

package io.sandstore.namespace.internal.effect;

import com.google.protobuf.ByteString;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CloneTree;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.TreeRecord;
import java.util.Comparator;
import java.util.List;

/** Creates, promotes and discards writable clones of directories (decision 59). */
public final class CloneCommands {
  /** Starts the name of the snapshot that precedes a forced promotion. Clients rely on it. */
  private static final String SAVED_PREFIX = "before-promote-";

  private static final long SAVED_TTL_MS = 7 * 86_400_000L;

  /** Per directory and user. Well below {@link SnapshotCommands#QUOTA_MULTIPLE}. */
  private static final int SAVED_MAX = 3;

  private final NamespaceState state;
  private final Tree tree;
  private final Names names;
  private final SnapshotCommands snapshots;

  public CloneCommands(NamespaceState state, Names names) {
    this.state = state;
    this.tree = state.tree;
    this.names = names;
    this.snapshots = new SnapshotCommands(state, names);
  }

  public Outcome create(CloneTree op, long heapBytesMax) {
    Inode source = TreeWalk.directory(state, op.getSource(), state.caller);
    Tree.Place place = names.free(op.getTarget(), true);
    state.caller.requireAdd(place.directory());
    if (tree.isAbove(source, place.directory())) {
      throw new Refused(Errno.EINVAL, Reason.CLONE_INTO_ITSELF);
    }
    if (op.hasUid() && !state.caller.isRoot()) {
      throw new Refused(Errno.EPERM, Reason.ROOT_ONLY_CLONE_OWNER);
    }
    CopyRules rules =
        op.hasUid()
            ? new CopyRules(
                CopyRules.Owner.USER, new Access.Checked(op.getUid(), op.getGid(), List.of()))
            : CopyRules.of(state.caller);

    TreeSync sync = new TreeSync(state, names, rules, heapBytesMax, tree.nextInode);
    TreeRecord clone =
        sync.planCopy(source, place.directory(), place.name())
            .setReowned(!rules.preserves())
            .mergeFrom(origin(source, op.getSource()))
            .build();
    sync.reserve(Weights.message(0L, clone));
    sync.demand.require();

    sync.apply();
    // Such as the public policy of a bucket.
    state
        .xattrs
        .matching(
            clone.getRoot(),
            (name, _) -> !name.startsWith("system.") && !name.equals(Keys.CACHE_MARK))
        .keySet()
        .forEach(name -> state.xattrs.drop(new Keys.Xattr(clone.getRoot(), name)));
    state.copies.put(clone.getRoot(), clone);
    return Outcomes.attributes(tree.inode(clone.getRoot()));
  }

  /** The clone of a snapshot is promoted over the directory that the snapshot was taken of. */
  private TreeRecord origin(Inode source, Location location) {
    TreeRecord snapshot = source.has(Inode.READ_ONLY) ? state.copies.get(source.id()) : null;
    TreeRecord.Builder origin = TreeRecord.newBuilder();
    return snapshot == null
        ? origin.setSourcePath(location.getPath()).build()
        : origin
            .setSource(snapshot.getSource())
            .setSourcePath(snapshot.getSourcePath())
            .setSourceVersion(snapshot.getSourceVersion())
            .build();
  }

  public Outcome promote(PromoteClone op, long heapBytesMax) {
    Tree.Place place = tree.resolve(op.getWorkspace(), false, state.caller);
    TreeRecord clone = cloneAt(place);
    Inode workspace = place.require();
    Inode source = TreeWalk.directoryToChange(state, op.getSource(), state.caller);
    if (source.id() != clone.getSource()) {
      throw new Refused(Errno.EINVAL, Reason.PROMOTE_WRONG_SOURCE, op.getSource().getPath());
    }
    if (tree.isAbove(source, workspace) || tree.isAbove(workspace, source)) {
      throw new Refused(Errno.EINVAL, Reason.CLONE_NESTED);
    }
    if (!op.getForce()) {
      requireVersion(
          source,
          clone.getSourceVersion(),
          Reason.PROMOTE_SOURCE_CHANGED,
          op.getSource().getPath());
    }
    if (!op.getVersion().isEmpty()) {
      requireVersion(workspace, op.getVersion(), Reason.PROMOTE_CLONE_CHANGED);
    }

    CopyRules rules = CopyRules.ofPromotion(state.level, state.caller, clone);
    boolean saves = op.getForce() && state.level.includes(FeatureLevel.RELEASE_0_4);
    long number = saves ? unusedNumber(source) : 0;
    SnapshotCommands.Planned saved =
        saves ? planSnapshot(op, workspace, number, heapBytesMax) : null;
    TreeSync sync =
        saved == null
            ? new TreeSync(state, names, rules, heapBytesMax, tree.nextInode)
            : saved.sync().next(names, rules);
    sync.planOnto(clone, source);
    TreeDeletion deletion = planDeletion(place, sync.demand);
    sync.demand.require();

    if (saved != null) {
      snapshots.apply(saved);
      deleteOldestSaved(source, saved.snapshot().getCreator());
    }
    sync.apply();
    deletion.apply();
    return Outcomes.value(number);
  }

  private void deleteOldestSaved(Inode source, int creator) {
    SnapshotDirectories directories = new SnapshotDirectories(state);
    List<TreeRecord> oldest =
        directories
            .of(source, SAVED_PREFIX)
            .filter(each -> each.getName().startsWith(SAVED_PREFIX))
            .filter(each -> each.getCreator() == creator && each.getTtlMs() == SAVED_TTL_MS)
            .sorted(Comparator.comparingLong(TreeRecord::getRoot).reversed())
            .skip(SAVED_MAX)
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

  private SnapshotCommands.Planned planSnapshot(
      PromoteClone op, Inode workspace, long number, long heapBytesMax) {
    if (tree.snapshotsOf(workspace).isEmpty()
        && tree.dentries.get(new Keys.Dentry(workspace.id(), Tree.SNAPSHOTS)) != null) {
      throw SnapshotDirectories.nameTaken();
    }
    try {
      return snapshots.plan(
          CreateSnapshot.newBuilder()
              .setDirectory(op.getSource())
              .setName(SAVED_PREFIX + number)
              .setTtlMs(SAVED_TTL_MS)
              .build(),
          heapBytesMax);
    } catch (Refused e) {
      throw e.causing(Reason.PROMOTE_SNAPSHOT_FAILED);
    }
  }

  private void requireVersion(
      Inode directory, ByteString version, Reason otherwise, Object... arguments) {
    if (!TreeVersion.of(state, directory, state.caller).equals(version)) {
      throw new Refused(Errno.ESTALE, otherwise, arguments);
    }
  }

  public Outcome discard(DiscardClone op) {
    Tree.Place place = tree.resolve(op.getWorkspace(), false, state.caller);
    var _ = cloneAt(place);
    planDeletion(place, new QuotaDemand(state.quotas)).apply();
    return Outcome.getDefaultInstance();
  }

  private TreeRecord cloneAt(Tree.Place place) {
    TreeRecord clone = state.copies.get(place.require().id());
    if (place.isBase() || clone == null || !clone.getName().isEmpty()) {
      throw new Refused(
          Errno.EINVAL, Reason.NOT_CLONE, place.isBase() ? "the directory" : place.name());
    }
    return clone;
  }

  private TreeDeletion planDeletion(Tree.Place place, QuotaDemand demand) {
    TreeDeletion deletion =
        new TreeDeletion(state, names, demand, new TreeWalk(tree, state.caller), true);
    deletion.add(place.directory(), new TreeWalk.Entry(place.key(), place.require()));
    return deletion;
  }
}

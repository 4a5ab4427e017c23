package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Optional;

/** Creates, restores and deletes named snapshots of directories (decision 59). */
public final class SnapshotCommands {
  /** The snapshots that users take under a quota may add up to this multiple of its limits. */
  public static final int QUOTA_MULTIPLE = 8;

  public static final int PER_DIRECTORY_MAX = 1000;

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
  public record Planned(TreeSync sync, TreeRecord snapshot, Inode hidden) {}

  public Outcome create(CreateSnapshot op, long heapBytesMax) {
    return apply(plan(op, heapBytesMax));
  }

  Planned plan(CreateSnapshot op, long heapBytesMax) {
    Inode directory = TreeWalk.directoryToChange(state, op.getDirectory(), state.caller);
    Optional<Inode> present = tree.snapshotsOf(directory);
    Keys.Dentry hiddenName = new Keys.Dentry(directory.id(), Tree.SNAPSHOTS);
    if (present.isEmpty() && tree.dentries.get(hiddenName) != null) {
      throw SnapshotDirectories.nameTaken();
    }
    if (snapshots.find(directory, op.getName()).isPresent()) {
      throw new Refused(Errno.EEXIST, Reason.SNAPSHOT_EXISTS, op.getName());
    }
    Inode hidden = present.orElseGet(() -> newHiddenDirectory(directory));
    if (hidden.links() - 2 >= PER_DIRECTORY_MAX) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_SNAPSHOTS, PER_DIRECTORY_MAX);
    }

    TreeSync sync =
        new TreeSync(state, names, CopyRules.PRESERVE, heapBytesMax, tree.nextInode + 1);
    TreeRecord snapshot =
        sync.planCopy(directory, hidden, op.getName())
            .setSourcePath(op.getDirectory().getPath())
            .setName(op.getName())
            .setTtlMs(op.getTtlMs())
            .setQuotaDirectory(
                state.quotas.projects(directory.project()).stream()
                    .mapToLong(QuotaRecord::getDirectory)
                    .findFirst()
                    .orElse(0))
            .setExpiresAgeMs(op.getTtlMs() == 0 ? 0 : state.time.ageMs() + op.getTtlMs())
            .build();
    sync.reserve(Weights.message(0L, snapshot));
    if (!state.caller.isRoot()) {
      state
          .quotas
          .limits(directory.project(), snapshot.getCreator())
          .forEach(quota -> requireAllowance(quota, snapshot));
    }

    return new Planned(sync, snapshot, hidden);
  }

  Outcome apply(Planned planned) {
    Inode hidden = planned.hidden;
    TreeRecord snapshot = planned.snapshot;
    if (tree.inodes.get(hidden.id()) == null) {
      tree.inodes.put(hidden.id(), hidden);
      tree.link(new Keys.Dentry(hidden.parent(), Tree.SNAPSHOTS), hidden.id());
      tree.directories++;
    }
    planned.sync.apply();
    state.copies.put(snapshot.getRoot(), snapshot);
    return Outcomes.attributes(tree.inode(snapshot.getRoot()));
  }

  private Inode newHiddenDirectory(Inode directory) {
    Inode.Draft draft = new Inode.Draft(FileType.DIRECTORY, 0555, 0, 0);
    return Inode.create(tree.nextInode, draft, directory.id(), state.time.dateMs())
        .tagged(Inode.SNAPSHOT, 0);
  }

  /** Snapshots do not count as usage, or a full directory could not be saved before a cleanup. */
  private void requireAllowance(QuotaRecord quota, TreeRecord wanted) {
    long bytes = 0;
    long files = 0;
    for (TreeRecord other : state.copies.live.values()) {
      if (!other.getName().isEmpty()
          && other.getCreator() != 0
          && state.quotas.limits(chargedProject(other), other.getCreator()).contains(quota)) {
        bytes = Usage.saturate(bytes + other.getBytes());
        files += other.getFiles();
      }
    }
    QuotaDemand.requireRoom(
        quota, "bytes for snapshots", bytes, wanted.getBytes(), allowance(quota.getBytesMax()));
    QuotaDemand.requireRoom(
        quota, "files for snapshots", files, wanted.getFiles(), allowance(quota.getFilesMax()));
  }

  /** Moving a directory away does not free the allowance that its snapshots have used. */
  private int chargedProject(TreeRecord snapshot) {
    Inode charged = tree.inodes.get(snapshot.getQuotaDirectory());
    Inode directory = charged == null ? tree.inodes.get(snapshot.getSource()) : charged;
    return directory == null ? 0 : directory.project();
  }

  private static long allowance(long limit) {
    return Math.min(limit, Long.MAX_VALUE / QUOTA_MULTIPLE) * QUOTA_MULTIPLE;
  }

  public Outcome restore(RestoreSnapshot op, long heapBytesMax) {
    Inode directory = TreeWalk.directoryToChange(state, op.getDirectory(), state.caller);
    TreeRecord snapshot =
        snapshots.find(directory, op.getName()).orElseThrow(() -> missing(op.getName()));
    TreeSync sync =
        new TreeSync(
            state,
            names,
            CopyRules.ofRestore(state.level, state.caller),
            heapBytesMax,
            tree.nextInode);
    Inode top = tree.inode(snapshot.getRoot());
    // A non-owner restores the contents alone, unless that would expose them.
    if (state.level.includes(FeatureLevel.RELEASE_0_4)
        && (state.caller.owns(directory) || Access.hidesMore(top, directory))) {
      sync.planTop(top, directory);
    }
    sync.planOnto(snapshot, directory);
    sync.demand.require();
    sync.apply();
    return Outcome.getDefaultInstance();
  }

  public Outcome delete(DeleteSnapshot op) {
    Inode directory = tree.find(op.getDirectory(), true, state.caller);
    TreeRecord snapshot =
        snapshots
            .find(directory, op.getName())
            .filter(found -> op.getRoot() == 0 || op.getRoot() == found.getRoot())
            .orElseThrow(() -> missing(op.getName()));
    snapshots.requireDelete(directory, snapshot);
    snapshots.delete(snapshot);
    return Outcome.getDefaultInstance();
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
        .limit(PER_DIRECTORY_MAX)
        .map(
            copy ->
                DeleteSnapshot.newBuilder()
                    .setDirectory(Location.newBuilder().setBase(copy.getSource()))
                    .setName(copy.getName())
                    .setRoot(copy.getRoot())
                    .build())
        .toList();
  }
}

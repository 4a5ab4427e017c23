package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.Usage;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Moment;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.TreeRecord;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Limits what users' snapshots hold under a quota. They do not count as usage, or a full directory
 * could not be saved before a cleanup.
 */
record SnapshotAllowance(NamespaceState state, boolean countsUndo) {

  /** What decides the quotas that a snapshot or clone counts toward. */
  private record Charge(long quotaDirectory, long directory, int creator) {
    static Charge of(TreeRecord copy) {
      long directory = copy.getName().isEmpty() ? copy.getRoot() : copy.getSource();
      return new Charge(copy.getQuotaDirectory(), directory, copy.getCreator());
    }
  }

  /** Snapshots that undo a command only limit each other. */
  SnapshotAllowance(NamespaceState state) {
    this(state, false);
  }

  /** A copy holds its full size. */
  void requireCopy(Inode directory, TreeRecord copy) {
    limits(directory).forEach(quota -> require(quota, copy.getBytes(), copy.getFiles()));
  }

  /** Until the next one is taken, snapshots can come to hold at most the present usage more. */
  void requireCopyOnWrite(Inode directory) {
    for (QuotaRecord quota : limits(directory)) {
      Usage usage = state.quotas.usage(quota.getId());
      require(
          quota,
          Math.clamp(usage.bytes(), 0, quota.getBytesMax()),
          Math.clamp(usage.files(), 0, quota.getFilesMax()));
    }
  }

  private List<QuotaRecord> limits(Inode directory) {
    return state.caller.isRoot()
        ? List.of()
        : state.quotas.limits(directory.project(), Callers.ids(state.caller).uid());
  }

  private void require(QuotaRecord quota, long wantedBytes, long wantedFiles) {
    long bytes = 0;
    long files = 0;
    SnapshotDirectories directories = new SnapshotDirectories(state);
    Map<Charge, Boolean> charged = new HashMap<>();
    for (TreeRecord other : state.copies.live.values()) {
      if (other.getCreator() == 0
          || (!countsUndo && directories.isExempt(other))
          || !charged.computeIfAbsent(Charge.of(other), charge -> limits(charge).contains(quota))) {
        continue;
      }
      boolean isClone = other.getName().isEmpty();
      Moment moment = state.history.moments.of(isClone ? other.getStart() : other.getRoot());
      if (moment != null || !isClone) {
        bytes = Usage.saturate(bytes + (moment == null ? other.getBytes() : moment.heldBytes()));
        files += moment == null ? other.getFiles() : Math.max(1, moment.heldFiles());
      }
    }
    QuotaDemand.requireRoom(
        quota, "bytes for snapshots", bytes, wantedBytes, allowance(quota.getBytesMax()));
    QuotaDemand.requireRoom(
        quota, "files for snapshots", files, wantedFiles, allowance(quota.getFilesMax()));
  }

  /** Moving a directory away does not free the allowance that its snapshots have used. */
  private List<QuotaRecord> limits(Charge charge) {
    Inode charged = state.tree.inodes.get(charge.quotaDirectory);
    Inode directory = charged == null ? state.tree.inodes.get(charge.directory) : charged;
    return state.quotas.limits(directory == null ? 0 : directory.project(), charge.creator);
  }

  private static long allowance(long limit) {
    int multiple = SnapshotCommands.QUOTA_MULTIPLE;
    return Math.min(limit, Long.MAX_VALUE / multiple) * multiple;
  }
}

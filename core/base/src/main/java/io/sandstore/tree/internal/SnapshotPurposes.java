package io.sandstore.tree.internal;

import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.Location;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.time.Duration;
import java.util.List;

/** The names and rules of automatic snapshots, which nodes and clients share. */
public final class SnapshotPurposes {
  private static final List<SnapshotPurpose> RECOGNIZED_BY_NAME =
      List.of(
          SnapshotPurpose.BEFORE_DELETE,
          SnapshotPurpose.BEFORE_PROMOTION,
          SnapshotPurpose.BEFORE_TOOL_CALL,
          SnapshotPurpose.BACKUP);

  /** The lifetime of every snapshot that undoes a command. Replicated commands depend on it. */
  public static final Duration UNDO_LIFETIME = Duration.ofDays(7);

  private SnapshotPurposes() {}

  /** Returns how the names of such snapshots start. Replicated commands depend on these. */
  public static String prefix(SnapshotPurpose purpose) {
    return switch (purpose) {
      case SCHEDULED -> "auto-";
      case BEFORE_DELETE -> "before-delete-";
      case BEFORE_PROMOTION, UNDO_PROMOTION -> "before-promote-";
      case BEFORE_RESTORE -> "before-restore-";
      case BEFORE_TOOL_CALL -> "mcp-auto-";
      case BACKUP, BACKUP_BASE -> "backup-";
      case NAMED, PURPOSE_UNRECORDED, UNRECOGNIZED -> "";
    };
  }

  /** Returns the recorded purpose, or infers it from the name of a snapshot that expires. */
  public static SnapshotPurpose of(TreeRecord snapshot) {
    if (snapshot.getPurpose() != SnapshotPurpose.PURPOSE_UNRECORDED) {
      return snapshot.getPurpose();
    }
    if (snapshot.getScheduled()) {
      return SnapshotPurpose.SCHEDULED;
    }
    return RECOGNIZED_BY_NAME.stream()
        .filter(each -> snapshot.getTtlMs() != 0 && snapshot.getName().startsWith(prefix(each)))
        // Users of earlier releases may have chosen this prefix.
        .filter(
            each ->
                each != SnapshotPurpose.BEFORE_DELETE
                    || snapshot.getName().matches(".*-[0-9]+-[0-9a-f]{8}"))
        .findFirst()
        .orElse(SnapshotPurpose.NAMED);
  }

  /** Returns true if the snapshot is automatic, and so does not prevent a recursive delete. */
  public static boolean isDisposable(TreeRecord snapshot) {
    return switch (of(snapshot)) {
      case SCHEDULED, BEFORE_DELETE, BEFORE_PROMOTION, BEFORE_TOOL_CALL, BACKUP_BASE -> true;
      case UNDO_PROMOTION, BEFORE_RESTORE -> true;
      case NAMED, BACKUP, PURPOSE_UNRECORDED, UNRECOGNIZED -> false;
    };
  }

  /** Returns true if the snapshot was taken to undo a command (decision 124). */
  public static boolean isUndo(TreeRecord snapshot) {
    return switch (of(snapshot)) {
      case BEFORE_DELETE, BEFORE_PROMOTION, BEFORE_RESTORE, BEFORE_TOOL_CALL, UNDO_PROMOTION ->
          true;
      case SCHEDULED, NAMED, BACKUP, BACKUP_BASE, PURPOSE_UNRECORDED, UNRECOGNIZED -> false;
    };
  }

  /** Returns true if the snapshot has outlived the directory that it was taken of. */
  public static boolean isRelocated(TreeRecord snapshot) {
    return !snapshot.getRemovedPath().isEmpty();
  }

  /**
   * Returns true if, at feature level 12, anyone who may remove the snapshot's directory deletes it
   * with that, and the cluster does so when space is short.
   */
  public static boolean yields(TreeRecord snapshot) {
    return snapshot.getPurpose() == SnapshotPurpose.UNDO_PROMOTION;
  }

  /** Returns true if a schedule took the snapshot, or it replaces those of a deleted tree. */
  public static boolean isForUndelete(TreeRecord snapshot) {
    return snapshot.getScheduled() || of(snapshot) == SnapshotPurpose.BEFORE_DELETE;
  }

  /** Returns the request for a snapshot whose name is the purpose's prefix and a suffix. */
  public static CreateSnapshot request(
      Location directory, SnapshotPurpose purpose, String suffix, long ttlMs) {
    return CreateSnapshot.newBuilder()
        .setDirectory(directory)
        .setName(prefix(purpose) + suffix)
        .setPurpose(purpose)
        .setTtlMs(ttlMs)
        .build();
  }
}

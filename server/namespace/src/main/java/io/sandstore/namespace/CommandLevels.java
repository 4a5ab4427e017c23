package io.sandstore.namespace;

import static io.sandstore.namespace.FeatureLevel.ACCOUNTS;
import static io.sandstore.namespace.FeatureLevel.BASE;
import static io.sandstore.namespace.FeatureLevel.BEFORE_LEVELS;
import static io.sandstore.namespace.FeatureLevel.CACHE;
import static io.sandstore.namespace.FeatureLevel.LOCKS;
import static io.sandstore.namespace.FeatureLevel.MERGE;
import static io.sandstore.namespace.FeatureLevel.OBJECTS;
import static io.sandstore.namespace.FeatureLevel.POSIX;
import static io.sandstore.namespace.FeatureLevel.RELEASE_0_3;
import static io.sandstore.namespace.FeatureLevel.RELEASE_0_4;
import static io.sandstore.namespace.FeatureLevel.RELEASE_0_5;
import static io.sandstore.namespace.FeatureLevel.RELEASE_0_6;
import static io.sandstore.namespace.FeatureLevel.TREE_COPIES;

import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.DiscardClone;
import io.sandstore.wire.PromoteClone;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.RestoreSnapshot;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Write;

/**
 * The feature level that each command needs. Replicas reject a command below it, so the level of a
 * released command or field never changes. See {@link Semantics} for how commands apply.
 */
public final class CommandLevels {

  private CommandLevels() {}

  /** Returns the level of any command, valid or not. */
  public static FeatureLevel of(Command command) {
    return switch (command.getOpCase()) {
      case CREATE,
          MKDIR,
          SYMLINK,
          RMDIR,
          RENAME,
          SET_ATTRIBUTES,
          OPEN_SESSION,
          EXPIRE_SESSIONS,
          RETAIN_ORPHANS,
          ALLOCATE_BLOCKS,
          RAISE_BLOCK_FLOOR,
          ADD_HOLDER,
          RAISE_LEVEL,
          OP_NOT_SET ->
          BEFORE_LEVELS;
      case CLOSE_SESSION -> BASE;
      case MERGE -> MERGE;
      case CREATE_UNNAMED, MAKE_NODE, LINK, EXCHANGE, ALLOCATE, COPY_RANGE, SET_XATTR -> POSIX;
      case KEEP_SESSION, LOCK_FILE, CANCEL_LOCK, EXPIRE_LOCKS -> LOCKS;
      case EVICT -> CACHE;
      case PUBLISH -> command.getPublish().getExtentsCount() > 0 ? RELEASE_0_6 : OBJECTS;
      case COPY_TREE -> TREE_COPIES;
      case SET_ACCOUNT -> ACCOUNTS;
      case CREATE_SNAPSHOT, SET_QUOTA, RESERVE_INODES, MOVE_HOLDER, COMPACT -> RELEASE_0_3;
      case CONTINUE_CLONE,
          RESERVE_QUOTA,
          ADVANCE_QUOTAS,
          SET_SCHEDULE,
          REMOVE_SCHEDULE,
          RUN_SCHEDULE,
          TRIGGER_SCHEDULE,
          DELEGATE_LOCKS,
          RETURN_LOCKS,
          RECORD_LOSS ->
          RELEASE_0_4;
      case WRITE -> of(command.getWrite());
      case UNLINK -> of(command.getUnlink());
      case DELETE_SNAPSHOT -> of(command.getDeleteSnapshot());
      case RESTORE_SNAPSHOT -> of(command.getRestoreSnapshot());
      case CLONE_TREE -> command.getCloneTree().getKeepBase() ? RELEASE_0_5 : RELEASE_0_3;
      case PROMOTE_CLONE -> of(command.getPromoteClone());
      case DISCARD_CLONE -> of(command.getDiscardClone());
      case DELETE_TREE -> of(command.getDeleteTree());
      case REAP_ORPHANS -> of(command.getReapOrphans());
      case COMPOUND -> of(command.getCompound());
    };
  }

  private static FeatureLevel of(Write op) {
    boolean scatters =
        op.getInlineRangesCount() > 0
            || op.getExtentsList().stream().anyMatch(block -> block.getRangesCount() > 0);
    return scatters || op.getTimeMs() != 0 ? RELEASE_0_4 : BEFORE_LEVELS;
  }

  private static FeatureLevel of(Unlink op) {
    if (op.getSavedIn() != 0) {
      return RELEASE_0_6;
    }
    return op.hasExpected() ? OBJECTS : BEFORE_LEVELS;
  }

  private static FeatureLevel of(DeleteTree op) {
    return op.getPurge() || op.hasSavedIn() ? RELEASE_0_6 : RELEASE_0_5;
  }

  private static FeatureLevel of(DeleteSnapshot op) {
    return op.getKeepAsBase() || op.getKeepForMs() != 0 ? RELEASE_0_5 : RELEASE_0_3;
  }

  private static FeatureLevel of(RestoreSnapshot op) {
    if (!op.getSaveAs().isEmpty() || op.hasSavedIn()) {
      return RELEASE_0_6;
    }
    if (op.hasUndelete() || op.getAwaitDeletion()) {
      return RELEASE_0_5;
    }
    return op.hasAfter() ? RELEASE_0_4 : RELEASE_0_3;
  }

  private static FeatureLevel of(PromoteClone op) {
    if (op.getWithoutSnapshot() || op.getWorkspaceInode() != 0) {
      return RELEASE_0_6;
    }
    if (op.getUndoable()
        || op.getOnlyUndoably()
        || !op.getChangesDigest().isEmpty()
        || op.getDirectivesCount() > 0) {
      return RELEASE_0_5;
    }
    return op.getMerge() || op.hasPrepare() || op.hasPrepared() ? RELEASE_0_4 : RELEASE_0_3;
  }

  private static FeatureLevel of(DiscardClone op) {
    return op.getPurge() || op.getInode() != 0 || op.getSavedIn() != 0 ? RELEASE_0_6 : RELEASE_0_3;
  }

  private static FeatureLevel of(ReapOrphans op) {
    if (op.getPartialUploadsCount() > 0 || op.getSmallStep()) {
      return RELEASE_0_5;
    }
    return op.getSnapshots() ? RELEASE_0_4 : BEFORE_LEVELS;
  }

  private static FeatureLevel of(Compound op) {
    if (op.getStepsList().stream().anyMatch(step -> step.getUnlink().getSavedIn() != 0)) {
      return RELEASE_0_6;
    }
    return op.getStepsList().stream().anyMatch(Compound.Step::hasLink) ? RELEASE_0_5 : RELEASE_0_3;
  }
}

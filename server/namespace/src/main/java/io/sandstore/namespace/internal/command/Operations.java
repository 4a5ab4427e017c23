package io.sandstore.namespace.internal.command;

import io.sandstore.wire.Command;

/** Selects the class of a command. A new command does not compile until it is listed here. */
public final class Operations {
  private Operations() {}

  /** Returns the definition of any command, valid or not, in constant time. */
  public static Operation<?> of(Command c) {
    return switch (c.getOpCase()) {
      case CREATE -> new DirectoryOperations.CreateOp(c, c.getCreate());
      case CREATE_UNNAMED -> new DirectoryOperations.CreateUnnamedOp(c, c.getCreateUnnamed());
      case MKDIR -> new DirectoryOperations.MkdirOp(c, c.getMkdir());
      case SYMLINK -> new DirectoryOperations.SymlinkOp(c, c.getSymlink());
      case MAKE_NODE -> new DirectoryOperations.MakeNodeOp(c, c.getMakeNode());
      case LINK -> new DirectoryOperations.LinkOp(c, c.getLink());
      case PUBLISH -> new DirectoryOperations.PublishOp(c, c.getPublish());
      case UNLINK -> new DirectoryOperations.UnlinkOp(c, c.getUnlink());
      case RMDIR -> new DirectoryOperations.RmdirOp(c, c.getRmdir());
      case RENAME -> new DirectoryOperations.RenameOp(c, c.getRename());
      case EXCHANGE -> new DirectoryOperations.ExchangeOp(c, c.getExchange());
      case WRITE -> new FileOperations.WriteOp(c, c.getWrite());
      case ALLOCATE -> new FileOperations.AllocateOp(c, c.getAllocate());
      case COPY_RANGE -> new FileOperations.CopyRangeOp(c, c.getCopyRange());
      case SET_ATTRIBUTES -> new FileOperations.SetAttributesOp(c, c.getSetAttributes());
      case SET_XATTR -> new FileOperations.SetXattrOp(c, c.getSetXattr());
      case CREATE_SNAPSHOT -> new WorkspaceOperations.CreateSnapshotOp(c, c.getCreateSnapshot());
      case DELETE_SNAPSHOT -> new WorkspaceOperations.DeleteSnapshotOp(c, c.getDeleteSnapshot());
      case RESTORE_SNAPSHOT -> new WorkspaceOperations.RestoreSnapshotOp(c, c.getRestoreSnapshot());
      case CLONE_TREE -> new WorkspaceOperations.CloneTreeOp(c, c.getCloneTree());
      case PROMOTE_CLONE -> new WorkspaceOperations.PromoteCloneOp(c, c.getPromoteClone());
      case DELETE_TREE -> new WorkspaceOperations.DeleteTreeOp(c, c.getDeleteTree());
      case DISCARD_CLONE -> new WorkspaceOperations.DiscardCloneOp(c, c.getDiscardClone());
      case CONTINUE_CLONE -> new ContinueCloneOp(c, c.getContinueClone());
      case SET_QUOTA -> new WorkspaceOperations.SetQuotaOp(c, c.getSetQuota());
      case RESERVE_QUOTA -> new QuotaOperations.ReserveQuotaOp(c, c.getReserveQuota());
      case ADVANCE_QUOTAS -> new QuotaOperations.AdvanceQuotasOp(c, c.getAdvanceQuotas());
      case COPY_TREE -> new WorkspaceOperations.CopyTreeOp(c, c.getCopyTree());
      case SET_SCHEDULE -> new ScheduleOperations.SetScheduleOp(c, c.getSetSchedule());
      case REMOVE_SCHEDULE -> new ScheduleOperations.RemoveScheduleOp(c, c.getRemoveSchedule());
      case RUN_SCHEDULE -> new ScheduleOperations.RunScheduleOp(c, c.getRunSchedule());
      case TRIGGER_SCHEDULE -> new ScheduleOperations.TriggerScheduleOp(c, c.getTriggerSchedule());
      case OPEN_SESSION -> new SessionOperations.OpenSessionOp(c, c.getOpenSession());
      case KEEP_SESSION -> new SessionOperations.KeepSessionOp(c, c.getKeepSession());
      case CLOSE_SESSION -> new SessionOperations.CloseSessionOp(c, c.getCloseSession());
      case EXPIRE_SESSIONS -> new SessionOperations.ExpireSessionsOp(c, c.getExpireSessions());
      case RESERVE_INODES -> new SessionOperations.ReserveInodesOp(c, c.getReserveInodes());
      case LOCK_FILE -> new SessionOperations.LockFileOp(c, c.getLockFile());
      case CANCEL_LOCK -> new SessionOperations.CancelLockOp(c, c.getCancelLock());
      case DELEGATE_LOCKS -> new SessionOperations.DelegateLocksOp(c, c.getDelegateLocks());
      case RETURN_LOCKS -> new SessionOperations.ReturnLocksOp(c, c.getReturnLocks());
      case EXPIRE_LOCKS -> new SessionOperations.ExpireLocksOp(c, c.getExpireLocks());
      case RETAIN_ORPHANS -> new SessionOperations.RetainOrphansOp(c, c.getRetainOrphans());
      case REAP_ORPHANS -> new SessionOperations.ReapOrphansOp(c, c.getReapOrphans());
      case ALLOCATE_BLOCKS -> new BlockOperations.AllocateBlocksOp(c, c.getAllocateBlocks());
      case RAISE_BLOCK_FLOOR -> new BlockOperations.RaiseBlockFloorOp(c, c.getRaiseBlockFloor());
      case ADD_HOLDER -> new BlockOperations.AddHolderOp(c, c.getAddHolder());
      case MOVE_HOLDER -> new BlockOperations.MoveHolderOp(c, c.getMoveHolder());
      case RECORD_LOSS -> new BlockOperations.RecordLossOp(c, c.getRecordLoss());
      case MERGE -> new BlockOperations.MergeOp(c, c.getMerge());
      case COMPACT -> new BlockOperations.CompactOp(c, c.getCompact());
      case SET_ACCOUNT -> new ClusterOperations.SetAccountOp(c, c.getSetAccount());
      case EVICT -> new ClusterOperations.EvictOp(c, c.getEvict());
      case RAISE_LEVEL -> new ClusterOperations.RaiseLevelOp(c, c.getRaiseLevel());
      case COMPOUND -> new CompoundOp(c, Operations::of);
      case OP_NOT_SET -> new ClusterOperations.UnknownOp(c);
    };
  }
}

package io.sandstore.namespace.internal.command;

import io.sandstore.wire.Command;

/** Selects the class of a command. A new command does not compile until it is listed here. */
public final class Operations {
  private Operations() {}

  /** Returns the definition of any command, valid or not, in constant time. */
  public static Operation<?> of(Command command) {
    return switch (command.getOpCase()) {
      case CREATE -> new DirectoryOperations.CreateOp(command);
      case CREATE_UNNAMED -> new DirectoryOperations.CreateUnnamedOp(command);
      case MKDIR -> new DirectoryOperations.MkdirOp(command);
      case SYMLINK -> new DirectoryOperations.SymlinkOp(command);
      case MAKE_NODE -> new DirectoryOperations.MakeNodeOp(command);
      case LINK -> new DirectoryOperations.LinkOp(command);
      case PUBLISH -> new DirectoryOperations.PublishOp(command);
      case UNLINK -> new DirectoryOperations.UnlinkOp(command);
      case RMDIR -> new DirectoryOperations.RmdirOp(command);
      case RENAME -> new DirectoryOperations.RenameOp(command);
      case EXCHANGE -> new DirectoryOperations.ExchangeOp(command);
      case WRITE -> new FileOperations.WriteOp(command);
      case ALLOCATE -> new FileOperations.AllocateOp(command);
      case COPY_RANGE -> new FileOperations.CopyRangeOp(command);
      case SET_ATTRIBUTES -> new FileOperations.SetAttributesOp(command);
      case SET_XATTR -> new FileOperations.SetXattrOp(command);
      case CREATE_SNAPSHOT -> new WorkspaceOperations.CreateSnapshotOp(command);
      case DELETE_SNAPSHOT -> new WorkspaceOperations.DeleteSnapshotOp(command);
      case RESTORE_SNAPSHOT -> new WorkspaceOperations.RestoreSnapshotOp(command);
      case CLONE_TREE -> new WorkspaceOperations.CloneTreeOp(command);
      case PROMOTE_CLONE -> new WorkspaceOperations.PromoteCloneOp(command);
      case DISCARD_CLONE -> new WorkspaceOperations.DiscardCloneOp(command);
      case SET_QUOTA -> new WorkspaceOperations.SetQuotaOp(command);
      case COPY_TREE -> new WorkspaceOperations.CopyTreeOp(command);
      case OPEN_SESSION -> new SessionOperations.OpenSessionOp(command);
      case KEEP_SESSION -> new SessionOperations.KeepSessionOp(command);
      case CLOSE_SESSION -> new SessionOperations.CloseSessionOp(command);
      case EXPIRE_SESSIONS -> new SessionOperations.ExpireSessionsOp(command);
      case RESERVE_INODES -> new SessionOperations.ReserveInodesOp(command);
      case LOCK_FILE -> new SessionOperations.LockFileOp(command);
      case CANCEL_LOCK -> new SessionOperations.CancelLockOp(command);
      case EXPIRE_LOCKS -> new SessionOperations.ExpireLocksOp(command);
      case RETAIN_ORPHANS -> new SessionOperations.RetainOrphansOp(command);
      case REAP_ORPHANS -> new SessionOperations.ReapOrphansOp(command);
      case ALLOCATE_BLOCKS -> new BlockOperations.AllocateBlocksOp(command);
      case RAISE_BLOCK_FLOOR -> new BlockOperations.RaiseBlockFloorOp(command);
      case ADD_HOLDER -> new BlockOperations.AddHolderOp(command);
      case MOVE_HOLDER -> new BlockOperations.MoveHolderOp(command);
      case MERGE -> new BlockOperations.MergeOp(command);
      case COMPACT -> new BlockOperations.CompactOp(command);
      case SET_ACCOUNT -> new ClusterOperations.SetAccountOp(command);
      case EVICT -> new ClusterOperations.EvictOp(command);
      case RAISE_LEVEL -> new ClusterOperations.RaiseLevelOp(command);
      case COMPOUND -> new CompoundOp(command, Operations::of);
      case OP_NOT_SET -> new ClusterOperations.UnknownOp(command);
    };
  }
}

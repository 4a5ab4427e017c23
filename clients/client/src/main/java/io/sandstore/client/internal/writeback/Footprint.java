package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.CachedNames;
import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Location;
import io.sandstore.wire.SetAttributes;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The inodes that a command changes, as far as the cache tells, and the directories they are in.
 */
final class Footprint {

  final Set<Long> inodes = new LinkedHashSet<>();

  /** The directories whose exclusive leases the command needs to complete locally. */
  final Set<Long> directories = new LinkedHashSet<>();

  /** False if a name or inode is not cached, so that the command cannot complete locally. */
  boolean complete = true;

  /** True if a name is not cached, so that the command may change an inode that is not listed. */
  boolean hasUnknownName;

  /** True if the command may change the terms or access rights under which leases were granted. */
  final boolean outdatesLeases;

  private final CacheView view;

  Footprint(Command command, CacheView view) {
    this.view = view;
    switch (command.getOpCase()) {
      case CREATE -> name(command.getCreate().getLocation());
      case MKDIR -> name(command.getMkdir().getLocation());
      case SYMLINK -> name(command.getSymlink().getLocation());
      case MAKE_NODE -> name(command.getMakeNode().getLocation());
      case UNLINK -> name(command.getUnlink().getLocation());
      case RMDIR -> name(command.getRmdir().getLocation());
      case RENAME -> {
        name(command.getRename().getFrom());
        name(command.getRename().getTo());
      }
      case EXCHANGE -> {
        name(command.getExchange().getFirst());
        name(command.getExchange().getSecond());
      }
      case LINK -> {
        inode(command.getLink().getInode());
        name(command.getLink().getTo());
      }
      case PUBLISH -> {
        inode(command.getPublish().getInode());
        name(command.getPublish().getTo());
      }
      case SET_ATTRIBUTES -> inode(command.getSetAttributes().getInode());
      case SET_XATTR -> inode(command.getSetXattr().getInode());
      case WRITE -> inode(command.getWrite().getInode());
      case ALLOCATE -> inode(command.getAllocate().getInode());
      case COPY_RANGE -> inode(command.getCopyRange().getTarget());
      case COMPOUND -> {
        command.getCompound().getStepsList().stream()
            .filter(Compound.Step::hasPublish)
            .forEach(step -> name(step.getPublish().getTo()));
        complete = false;
      }
      default -> complete = false;
    }
    outdatesLeases =
        switch (command.getOpCase()) {
          case RENAME -> movesDirectory(command.getRename().getFrom(), command.getRename().getTo());
          case SET_ATTRIBUTES -> changesDirectoryAccess(command.getSetAttributes());
          case EXCHANGE, SET_QUOTA, CREATE_SNAPSHOT, RESTORE_SNAPSHOT, PROMOTE_CLONE -> true;
          default -> false;
        };
  }

  private boolean movesDirectory(Location from, Location to) {
    CachedNames.Target moved = view.find(from.getBase(), from.getPath());
    boolean stays = from.getBase() == to.getBase() && CachedQueries.isOneName(to.getPath());
    return moved == null || (moved.type() == FileType.DIRECTORY && !stays);
  }

  private boolean changesDirectoryAccess(SetAttributes op) {
    CachedInode inode = view.inode(op.getInode());
    return (op.hasMode() || op.hasUid() || op.hasGid())
        && (inode == null || inode.attributes().getType() == FileType.DIRECTORY);
  }

  private void name(Location name) {
    inode(name.getBase());
    CachedNames.Target target = view.find(name.getBase(), name.getPath());
    if (target == null) {
      hasUnknownName = true;
      complete = false;
    } else if (target.inode() != 0) {
      inode(target.inode());
    }
  }

  private void inode(long id) {
    inodes.add(id);
    CachedInode inode = view.inode(id);
    if (inode == null) {
      complete = false;
    } else {
      directories.add(inode.scope);
    }
  }
}

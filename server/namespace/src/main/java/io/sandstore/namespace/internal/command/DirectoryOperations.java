package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkExtents;
import static io.sandstore.namespace.internal.command.Checks.checkFile;
import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.command.Checks.checkLimit;
import static io.sandstore.namespace.internal.command.Checks.checkLocation;
import static io.sandstore.namespace.internal.table.Limits.checkCount;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.query.Consulted;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.Xattrs;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Create;
import io.sandstore.wire.CreateUnnamed;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Exchange;
import io.sandstore.wire.Expected;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.MakeNode;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Publish;
import io.sandstore.wire.Rename;
import io.sandstore.wire.Rmdir;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Unlink;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The commands that create files, and that add, move or remove directory entries. */
final class DirectoryOperations {
  /** An extended attribute without the bytes of its name and value. */
  private static final int XATTR_BYTES = 144;

  private DirectoryOperations() {}

  /** A writer's command that changes the names at the given paths, and uses no open file. */
  abstract static class OnNames<T> extends Operation<T> {
    final List<Location> names;

    OnNames(Command command, T op, List<Location> names, Charge cost, Trait... traits) {
      super(command, op, WRITERS, cost, traits);
      this.names = names;
    }

    @Override
    public void validate() {
      names.forEach(Checks::checkLocation);
    }

    @Override
    public void checkScope(Confined user) {}

    @Override
    void footprint(CommandFootprint footprint) {
      names.forEach(footprint::name);
    }
  }

  /** A command that creates an empty file, and never replaces one. */
  abstract static class Creating<T> extends OnNames<T> {
    Creating(Command command, T op, Location name, Charge cost) {
      super(command, op, List.of(name), cost);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.newName(names.getFirst());
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      quotas.named(names.getFirst(), 0);
    }
  }

  static final class CreateOp extends Creating<Create> {
    CreateOp(Command command, Create op) {
      Charge cost = op.getNoCreate() ? FREES : grows(0);
      super(command, op, op.getLocation(), cost);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      if (op.getNoCreate()) {
        footprint.content(0, op.getLocation());
      } else {
        footprint.newName(op.getLocation());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().create(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk && op.getTruncate()
          ? rows -> rows.truncated(0, op.getLocation(), 0)
          : AffectedRows.NONE;
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      if (!op.getNoCreate()) {
        quotas.named(op.getLocation(), 0);
      }
    }
  }

  static final class CreateUnnamedOp extends Operation<CreateUnnamed> {
    CreateUnnamedOp(Command command, CreateUnnamed op) {
      super(
          command, op, WRITERS, grows(op.getResumeKey().isEmpty() ? 0 : PartialUploads.MARK_BYTES));
    }

    @Override
    public void validate() {
      checkLocation(op.getDirectory());
    }

    @Override
    public void checkScope(Confined user) {}

    @Override
    void footprint(CommandFootprint footprint) {}

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().createUnnamed(op);
    }

    @Override
    public void consult(Consulted consulted) {
      consulted.file(0, op.getDirectory(), true);
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      quotas.unnamed(op.getDirectory());
    }
  }

  static final class MkdirOp extends Creating<Mkdir> {
    MkdirOp(Command command, Mkdir op) {
      Charge cost = grows((op.getImplicit() ? 2L * XATTR_BYTES : 0) + (op.getForParts() ? 512 : 0));
      super(command, op, op.getLocation(), cost);
    }

    @Override
    public void checkScope(Confined user) {
      if (op.getQuotaOf() != 0) {
        user.requireGateway(command.getCredentials());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().mkdir(op);
    }
  }

  static final class SymlinkOp extends Creating<Symlink> {
    private static final int TARGET_BYTES_MAX = 4095;

    SymlinkOp(Command command, Symlink op) {
      super(command, op, op.getLocation(), grows(0));
    }

    @Override
    public void validate() {
      super.validate();
      String target = op.getTarget();
      if (target.isEmpty() || target.indexOf('\0') >= 0) {
        throw new Refused(Errno.EINVAL, Reason.SYMLINK_TARGET_MISSING);
      }
      if (target.getBytes(StandardCharsets.UTF_8).length > TARGET_BYTES_MAX) {
        throw new Refused(Errno.ENAMETOOLONG, Reason.SYMLINK_TARGET_TOO_LONG, TARGET_BYTES_MAX);
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().symlink(op);
    }
  }

  static final class MakeNodeOp extends Creating<MakeNode> {
    MakeNodeOp(Command command, MakeNode op) {
      super(command, op, op.getLocation(), grows(0));
    }

    @Override
    public void validate() {
      super.validate();
      switch (op.getType()) {
        case REGULAR, FIFO, SOCKET, CHARACTER_DEVICE, BLOCK_DEVICE -> {}
        case DIRECTORY, SYMLINK, FILE_TYPE_UNKNOWN, UNRECOGNIZED ->
            throw new Refused(Errno.EINVAL, Reason.MKNOD_TYPE, op.getTypeValue());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().makeNode(op);
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {}
  }

  static final class LinkOp extends Operation<Link> {
    LinkOp(Command command, Link op) {
      super(command, op, WRITERS, grows(0));
    }

    @Override
    public void validate() {
      checkFile(op.getInode(), op.getFrom());
      checkLocation(op.getTo());
    }

    @Override
    public void checkScope(Confined user) {
      // Like protected_hardlinks on Linux: a new name could put the file into another tree.
      Inode linked = user.find(op.getInode(), op.getFrom(), op.getFollow());
      user.requireOpen(linked.id(), Access.READ | Access.WRITE);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.content(op.getInode(), op.getFrom());
      footprint.name(op.getTo());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().link(op);
    }
  }

  static final class PublishOp extends Operation<Publish> {
    PublishOp(Command command, Publish op) {
      long extentBytes = (long) FileOperations.WriteOp.WRITTEN_BYTES * op.getExtentsCount();
      Charge cost = grows((long) XATTR_BYTES * op.getXattrsCount() + extentBytes);
      super(command, op, WRITERS, cost);
    }

    @Override
    public void validate() {
      checkLocation(op.getTo());
      checkExpected(op.getExpected());
      checkCount("inline bytes", op.getData().size(), 0, Limits.INLINE_BYTES_MAX);
      if (op.getInode() != 0) {
        checkId("inode", op.getInode());
        checkCount("inline bytes for an existing file", op.getData().size(), 0, 0);
      }
      boolean lacksData = op.getInode() == 0 && op.getData().isEmpty();
      checkCount("extents", op.getExtentsCount(), 0, lacksData ? Limits.PUBLISHED_EXTENTS_MAX : 0);
      checkExtents(op.getExtentsList());
      for (NewExtent extent : op.getExtentsList()) {
        checkLimit("offset of a published block", extent.getOffset(), 0);
        checkCount("ranges of a published block", extent.getRangesCount(), 0, 0);
      }
      checkCount("attributes", op.getXattrsCount(), 0, Limits.PUBLISHED_XATTRS_MAX);
      Set<String> names = new HashSet<>();
      long bytes = 0;
      for (Xattr xattr : op.getXattrsList()) {
        Xattrs.checkName(xattr.getName());
        boolean ofUsers = xattr.getName().startsWith("user.") && !xattr.getName().equals("user.");
        if (!ofUsers || !names.add(xattr.getName())) {
          throw new Refused(Errno.EINVAL, Reason.PUBLISH_XATTR_INVALID, xattr.getName());
        }
        bytes += Xattrs.bytes(xattr);
      }
      if (bytes > Xattrs.TOTAL_BYTES_MAX) {
        throw new Refused(Errno.ENOSPC, Reason.PUBLISH_XATTRS_TOO_LARGE, Xattrs.TOTAL_BYTES_MAX);
      }
    }

    @Override
    public void checkScope(Confined user) {
      user.requireOpen(op.getInode(), Access.READ | Access.WRITE);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      if (op.getInode() != 0) {
        footprint.inode(op.getInode());
      }
      if (op.getWhileLinked() != 0) {
        // A write-back client may have unlinked it in its cache.
        footprint.inode(op.getWhileLinked());
      }
      if (op.hasUnlessFile()) {
        footprint.content(0, op.getUnlessFile());
      }
      footprint.name(op.getTo());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().publish(op);
    }

    @Override
    int inlineBytes() {
      return op.getData().size();
    }

    @Override
    void forecast(QuotaForecast quotas, long sharedBytes) {
      if (op.getInode() == 0) {
        quotas.named(op.getTo(), sharedBytes + Names.size(op));
      } else {
        quotas.moved(op.getInode(), op.getTo());
      }
    }

    @Override
    public boolean hasNewBlocks() {
      return op.getExtentsCount() > 0;
    }

    @Override
    public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
      Publish.Builder updated = op.toBuilder();
      replicator.topUp(updated.getExtentsBuilderList());
      return command.toBuilder().setPublish(updated).build();
    }
  }

  static final class UnlinkOp extends OnNames<Unlink> {
    UnlinkOp(Command command, Unlink op) {
      super(command, op, List.of(op.getLocation()), FREES);
    }

    @Override
    public void validate() {
      super.validate();
      checkExpected(op.getExpected());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().unlink(op);
    }
  }

  static final class RmdirOp extends OnNames<Rmdir> {
    RmdirOp(Command command, Rmdir op) {
      super(command, op, List.of(op.getLocation()), FREES);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().rmdir(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return onDisk ? rows -> rows.ofInode(op.getLocation()) : AffectedRows.NONE;
    }
  }

  static final class RenameOp extends OnNames<Rename> {
    RenameOp(Command command, Rename op) {
      List<Location> paths = List.of(op.getFrom(), op.getTo());
      super(command, op, paths, adjusts(0), Trait.MOVES_NAMES);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().rename(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return rows -> rows.ofMove(op.getFrom(), op.getTo());
    }

    @Override
    public Errno errnoIfTooLarge() {
      return Errno.EXDEV; // Programs such as mv then move the files one by one.
    }
  }

  static final class ExchangeOp extends OnNames<Exchange> {
    ExchangeOp(Command command, Exchange op) {
      List<Location> paths = List.of(op.getFirst(), op.getSecond());
      super(command, op, paths, adjusts(0), Trait.MOVES_NAMES);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.names().exchange(op);
    }

    @Override
    public AffectedRows.Estimate affectedRows(boolean onDisk) {
      return rows ->
          rows.ofMove(op.getFirst(), op.getSecond()) + rows.ofMove(op.getSecond(), op.getFirst());
    }
  }

  private static void checkExpected(Expected expected) {
    if (expected.getInode() < 0) {
      throw new Refused(Errno.EINVAL, Reason.NO_SUCH_INODE, expected.getInode());
    }
  }
}

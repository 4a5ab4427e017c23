package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Arrivals;
import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.RecursiveDelete;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.GetXattr;
import io.sandstore.wire.Layout;
import io.sandstore.wire.ListXattrs;
import io.sandstore.wire.Lookup;
import io.sandstore.wire.LookupRanges;
import io.sandstore.wire.Query;
import io.sandstore.wire.ReadLink;
import io.sandstore.wire.StatFs;
import java.util.HashSet;
import java.util.Set;

/** Reads of the namespace. Every answer is bounded; longer ones come in pages. */
public final class Queries {

  private static final int EXTENTS_MAX = 1000;

  /** Of each range of a {@code LookupRanges} query. */
  private static final int RANGE_EXTENTS_MAX = 8;

  private final NamespaceState namespace;
  private final LockCommands lockCommands;
  private final SnapshotSizes sizes = new SnapshotSizes();

  public Queries(NamespaceState namespace, LockCommands lockCommands) {
    this.namespace = namespace;
    this.lockCommands = lockCommands;
  }

  public Answer answer(Ask ask) {
    Query query = ask.getQuery();
    try {
      Access caller = Callers.identify(namespace, ask.hasCredentials(), ask.getCredentials());
      if (caller instanceof Confined user) {
        user.check(query);
      }
      return switch (query.getOpCase()) {
        case LOOKUP -> withHoles(ask, lookup(ask, caller));
        case LOOKUP_RANGES -> lookupRanges(query.getLookupRanges(), caller);
        case READ_DIRECTORY ->
            new DirectoryQueries(namespace, caller).answer(query.getReadDirectory());
        case READ_TREE -> new DirectoryQueries(namespace, caller).answer(query.getReadTree());
        case CHECK_DELETION -> {
          RecursiveDelete delete = new RecursiveDelete(namespace, caller, query.getCheckDeletion());
          yield Answer.newBuilder().setDeletion(delete.check()).build();
        }
        case LIST_CLONE_CHANGES ->
            CloneChangesQuery.answer(namespace, query.getListCloneChanges(), caller);
        case LAYOUT -> withHoles(ask, layout(query.getLayout()));
        case READ_LINK -> readLink(query.getReadLink(), caller);
        case STAT_FS -> statFs(query.getStatFs(), caller);
        case LIST_SNAPSHOTS, DESCRIBE_TREE, DIFF_TREES, LIST_QUOTAS ->
            TreeQueries.answer(namespace, sizes, query, caller);
        case WATCH ->
            WatchQuery.answer(namespace.tree, namespace.changes, query.getWatch(), caller);
        case GET_XATTR -> getXattr(query.getGetXattr(), caller);
        case LIST_XATTRS -> listXattrs(query.getListXattrs(), caller);
        case ACCESS -> access(query.getAccess(), caller);
        case GET_LOCK -> lockCommands.answer(query.getGetLock());
        case LIST_SCHEDULES -> ScheduleQuery.answer(namespace, query.getListSchedules(), caller);
        case GET_HELD_SPACE -> HeldSpaceQuery.answer(namespace, query.getGetHeldSpace(), caller);
        case INSPECT -> InspectQuery.answer(namespace, query.getInspect());
        case GET_GRANTS ->
            GrantsQuery.answer(
                namespace, query.getGetGrants(), caller, ask.getCredentials().getUser());
        case GET_ACCOUNTS -> namespace.accounts.answer(query.getGetAccounts());
        case OP_NOT_SET -> throw new Refused(Errno.EPROTO, Reason.UNKNOWN_QUERY);
      };
    } catch (Refused refused) {
      return Answer.newBuilder().setFault(refused.fault()).build();
    }
  }

  private Answer withHoles(Ask ask, Answer answer) {
    long holes =
        ask.hasCache() && !ask.getCache().getNarrow()
            ? namespace.extents.holeBytes(
                namespace.tree.inode(answer.getAttributes().getInode()), 1)
            : 0;
    return holes == 0 ? answer : answer.toBuilder().setHoleBytes(holes).build();
  }

  private Answer lookup(Ask ask, Access caller) {
    Lookup op = ask.getQuery().getLookup();
    Tree.Place place =
        namespace.tree.look(op.getInode(), op.getLocation(), !op.getNoFollow(), caller);
    Inode inode = place.require();
    boolean opensDirectory = inode.isDirectory() && (op.getMask() & Access.WRITE) != 0;
    if (!opensDirectory) { // which the client refuses
      caller.require(inode, op.getMask() & (Access.READ | Access.WRITE), place.name());
    }
    if (op.getBelow() != 0) {
      return attributes(inode).toBuilder().setParent(parentBelow(op.getBelow(), inode)).build();
    }
    long first =
        ask.getCache().getNarrow() ? Long.MAX_VALUE : Integer.toUnsignedLong(ask.getFirstBytes());
    boolean reads = inode.isRegular() && (op.getMask() & Access.READ) != 0;
    Answer answer = first > 0 && reads ? extents(inode, 0, first) : attributes(inode);
    if (op.getXattrsCount() == 0) {
      return answer;
    }
    Answer.Builder described =
        answer.toBuilder()
            .addAllXattrs(
                namespace.xattrs.among(inode, DirectoryQueries.wanted(op.getXattrsList()), caller));
    if (op.getInode() == 0 && op.getXattrsList().contains(Arrivals.XATTR)) {
      long pathMs = Arrivals.along(namespace.tree, op.getLocation(), !op.getNoFollow());
      described.addXattrs(Arrivals.xattr(inode, pathMs));
    }
    return described.build();
  }

  private long parentBelow(long top, Inode inode) {
    if (inode.links() > 0 && inode.id() != top && !isHeldWithoutName(inode)) {
      Set<Long> seen = new HashSet<>();
      for (long parent : namespace.linked.allDirectories(inode)) {
        Inode at = namespace.tree.inodes.get(parent);
        while (at != null && seen.add(at.id()) && !isHeldWithoutName(at)) {
          if (at.id() == top) {
            return parent;
          }
          at = namespace.tree.inodes.get(at.parent());
        }
      }
    }
    throw new Refused(Errno.ESTALE, Reason.FILE_REMOVED);
  }

  /** Such an inode still refers to the directory that it was in. */
  private boolean isHeldWithoutName(Inode inode) {
    return inode.isDirectory() && (inode.isGoing() || namespace.orphans.get(inode.id()) != null);
  }

  private Answer lookupRanges(LookupRanges op, Access caller) {
    Limits.checkCount("ranges", op.getRangesCount(), 1, Limits.LOOKUP_RANGES_MAX);
    Answer.Builder answer = Answer.newBuilder();
    for (LookupRanges.Range range : op.getRangesList()) {
      try {
        answer.addFiles(lookupRange(range, caller));
      } catch (Refused refused) {
        answer.addFiles(Answer.newBuilder().setFault(refused.fault()));
      }
    }
    return answer.build();
  }

  private Answer lookupRange(LookupRanges.Range range, Access caller) {
    Tree.Place place = namespace.tree.look(range.getLocation(), true, caller);
    Inode file = place.require();
    caller.require(file, Access.READ, place.name());
    if (!file.isRegular()) {
      throw new Refused(
          file.isDirectory() ? Errno.EISDIR : Errno.ENXIO, Reason.NAME_NOT_REGULAR, place.name());
    }
    if (range.getOffset() < 0 || range.getLength() < 0) {
      throw new Refused(Errno.EINVAL, Reason.RANGE_NEGATIVE);
    }
    long offset = Math.min(range.getOffset(), file.size());
    Answer found = Layouts.of(namespace, file, offset, range.getLength(), RANGE_EXTENTS_MAX);
    return found.getMore() ? found.toBuilder().clearExtents().build() : found;
  }

  private Answer access(io.sandstore.wire.Access op, Access caller) {
    if ((op.getMask() & ~7) != 0) {
      throw new Refused(Errno.EINVAL, Reason.ACCESS_MASK_INVALID, op.getMask());
    }
    Tree.Place place = namespace.tree.look(op.getInode(), op.getLocation(), true, caller);
    caller.require(place.require(), op.getMask(), place.name());
    return attributes(place.require());
  }

  private static Answer attributes(Inode inode) {
    return Answer.newBuilder().setAttributes(inode.attributes()).build();
  }

  private Answer layout(Layout op) {
    Inode inode = namespace.tree.open(op.getInode());
    if (op.getOffset() < 0 || op.getLength() < 0) {
      throw new Refused(Errno.EINVAL, Reason.RANGE_NEGATIVE);
    }
    return extents(inode, op.getOffset(), op.getLength());
  }

  Answer extents(Inode inode, long offset, long length) {
    return Layouts.of(namespace, inode, offset, length, EXTENTS_MAX);
  }

  private Answer readLink(ReadLink op, Access caller) {
    Inode inode = namespace.tree.find(op.getInode(), op.getLocation(), false, caller);
    if (!inode.isSymlink()) {
      throw new Refused(Errno.EINVAL, Reason.NOT_SYMLINK);
    }
    return Answer.newBuilder().setAttributes(inode.attributes()).setTarget(inode.target()).build();
  }

  private Answer getXattr(GetXattr op, Access caller) {
    Inode inode = namespace.tree.find(op.getInode(), op.getLocation(), !op.getNoFollow(), caller);
    return Answer.newBuilder().setValue(namespace.xattrs.get(inode, op.getName(), caller)).build();
  }

  private Answer listXattrs(ListXattrs op, Access caller) {
    Inode inode = namespace.tree.find(op.getInode(), op.getLocation(), !op.getNoFollow(), caller);
    return Answer.newBuilder().addAllNames(namespace.xattrs.names(inode.id(), caller)).build();
  }

  private Answer statFs(StatFs op, Access caller) {
    Tree tree = namespace.tree;
    Access.Checked ids = Callers.ids(caller);
    return Answer.newBuilder()
        .setCaller(Credentials.newBuilder().setUid(ids.uid()).setGid(ids.gid()))
        .addAllQuotas(new QuotaCommands(namespace).at(op, caller))
        .setStats(
            FileSystemStats.newBuilder()
                .setFiles(tree.inodes.size() - tree.directories)
                .setDirectories(tree.directories)
                .setBlocks(namespace.blocks.blocks.size())
                .setUnderReplicatedBlocks(namespace.blocks.underReplicatedCount()))
        .build();
  }
}

package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CacheView;
import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.CachedNames;
import io.sandstore.client.internal.cache.CachedQueries;
import io.sandstore.tree.internal.NewModes;
import io.sandstore.wire.Allocate;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound.Precondition;
import io.sandstore.wire.Compound.Step;
import io.sandstore.wire.Create;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Link;
import io.sandstore.wire.Location;
import io.sandstore.wire.Rename;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Symlink;
import io.sandstore.wire.Write;
import io.sandstore.wire.WriteBackTerms;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Computes the result of one command from cached state, exactly as the cluster will. It handles
 * only the plain cases that are sure to succeed. For all others, including every error, it returns
 * null, and the cluster decides.
 *
 * @param newInode the number for a file that the command creates
 */
record LocalCommands(Overlay.View view, Writer writer, long nowMs, long newInode) {

  private static final int SET_IDS = 06000;
  private static final int SET_GID = 02000;
  private static final int STICKY = 01000;
  private static final int CREATED = 01777 | NewModes.BY_DIRECTORY;
  private static final int OWNER_ALL = 0700;
  private static final int NANOS_MAX = 999_999;
  private static final int TARGET_BYTES_MAX = 4095;
  private static final long FILE_BYTES_MAX = 1L << 60;

  /**
   * Returns false if no state lets this command complete locally, so no lease is worth a request.
   */
  static boolean mayHandle(Command command) {
    return switch (command.getOpCase()) {
      case CREATE, SYMLINK, UNLINK, SET_ATTRIBUTES -> true;
      case RENAME -> !command.getRename().getOnlyFile();
      case MKDIR -> !command.getMkdir().getImplicit() && command.getMkdir().getQuotaOf() == 0;
      case RMDIR -> !command.getRmdir().getOnlyImplicit();
      case LINK -> command.getLink().getInode() != 0;
      case WRITE -> command.getWrite().getExtentsCount() == 0;
      case ALLOCATE -> command.getAllocate().getHow() == Allocate.How.EXTEND;
      default -> false;
    };
  }

  /**
   * The command must pass {@link #mayHandle}, and the writer must hold the leases of its {@link
   * Footprint}.
   */
  @Nullable LocalChange apply(Command command) {
    Step.Builder step = Step.newBuilder().setTimeMs(nowMs);
    return switch (command.getOpCase()) {
      case CREATE -> {
        Create op = command.getCreate();
        step.setCreate(op.toBuilder().setExclusive(true));
        yield (op.getNoCreate() || (op.getMode() & SET_IDS) != 0)
            ? null
            : create(step, op.getLocation(), FileType.REGULAR, op.getMode() & CREATED);
      }
      case MKDIR ->
          create(
              step.setMkdir(command.getMkdir()),
              command.getMkdir().getLocation(),
              FileType.DIRECTORY,
              command.getMkdir().getMode() & CREATED);
      case SYMLINK -> {
        Symlink op = command.getSymlink();
        int bytes = op.getTargetBytes().size();
        yield (bytes == 0 || bytes > TARGET_BYTES_MAX || op.getTarget().indexOf('\0') >= 0)
            ? null
            : create(step.setSymlink(op), op.getLocation(), FileType.SYMLINK, 0777);
      }
      case UNLINK ->
          command.getUnlink().hasExpected() || command.getUnlink().getSavedIn() != 0
              ? null
              : remove(step.setUnlink(command.getUnlink()), command.getUnlink().getLocation());
      case RMDIR -> remove(step.setRmdir(command.getRmdir()), command.getRmdir().getLocation());
      case LINK -> link(step, command.getLink());
      case RENAME -> rename(step, command.getRename());
      case SET_ATTRIBUTES -> setAttributes(step, command.getSetAttributes());
      case ALLOCATE -> allocate(step, command.getAllocate());
      case WRITE -> write(step, command.getWrite());
      default -> null;
    };
  }

  /** Binds a step to its subject, the first inode, as it is until it is next deleted. */
  private static LocalChange change(
      Step.Builder step, List<CachedInode> inodes, Map<Location, CachedNames.Target> names) {
    step.setRevivals(inodes.getFirst().attributes().getRevivals());
    return new LocalChange(step.build(), inodes, names);
  }

  // --- Names ---

  private @Nullable LocalChange create(Step.Builder step, Location name, FileType type, int mode) {
    CachedInode parent = parent(name);
    if (parent == null || !isFree(name) || (mode & NewModes.BY_DIRECTORY) != 0) {
      return null;
    }
    boolean isDirectory = type == FileType.DIRECTORY;
    boolean inheritsGroup = (parent.attributes().getMode() & SET_GID) != 0;
    Attributes.Builder attributes =
        Attributes.newBuilder()
            .setInode(newInode)
            .setType(type)
            .setMode(isDirectory && inheritsGroup ? mode | SET_GID : mode)
            .setUid(writer.uid())
            .setGid(inheritsGroup ? parent.attributes().getGid() : writer.gid())
            .setSize(step.getSymlink().getTargetBytes().size())
            .setLinks(isDirectory ? 2 : 1)
            .setAtimeMs(nowMs)
            .setMtimeMs(nowMs)
            .setCtimeMs(nowMs);
    Answer answer =
        Answer.newBuilder()
            .setAttributes(attributes)
            .setTarget(step.getSymlink().getTarget())
            .build();
    CachedInode created = new CachedInode(answer, isDirectory ? newInode : parent.id(), false);
    return change(
        step.setInode(newInode),
        List.of(created, touched(parent, isDirectory ? 1 : 0)),
        Map.of(name, new CachedNames.Target(newInode, type)));
  }

  /** Adds a second name next to the first, as git and mail servers do to publish a file. */
  private @Nullable LocalChange link(Step.Builder step, Link op) {
    CachedInode parent = parent(op.getTo());
    CachedInode file = plain(op.getInode());
    if (parent == null
        || file == null
        || file.scope != parent.id()
        || file.attributes().getType() != FileType.REGULAR
        || !writer.owns(file.attributes())
        || !isFree(op.getTo())) {
      return null;
    }
    CachedInode linked = file.with(file.attributes().toBuilder().setLinks(2).setCtimeMs(nowMs));
    return change(
        step.setLink(op).setInode(file.id()),
        List.of(linked, touched(parent, 0)),
        Map.of(op.getTo(), new CachedNames.Target(file.id(), FileType.REGULAR)));
  }

  private @Nullable LocalChange remove(Step.Builder step, Location name) {
    CachedInode parent = parent(name);
    CachedInode file = parent == null ? null : removable(parent, name, step.hasRmdir());
    if (parent == null || file == null || (step.hasRmdir() && !isEmpty(file.id()))) {
      return null;
    }
    if (step.hasUnlink()) {
      step.setPrecondition(sameContent(file));
    }
    return change(
        step.setInode(file.id()),
        List.of(unlinked(file), touched(parent, step.hasRmdir() ? -1 : 0)),
        Map.of(name, CachedNames.MISSING));
  }

  private boolean isEmpty(long directory) {
    return view.isEmpty(directory) && !writer.terms(directory).getHasSnapshots();
  }

  private @Nullable LocalChange rename(Step.Builder step, Rename op) {
    CachedInode from = parent(op.getFrom());
    CachedInode to = parent(op.getTo());
    CachedInode moved = from == null ? null : removable(from, op.getFrom(), false);
    if (from == null
        || to == null
        || moved == null
        || moved.attributes().getLinks() != 1
        || writer.terms(from.id()).getProject() != writer.terms(to.id()).getProject()) {
      return null;
    }
    List<CachedInode> changed = new ArrayList<>();
    changed.add(moved.with(moved.attributes().toBuilder().setCtimeMs(nowMs), to.id()));
    changed.add(touched(from, 0));
    changed.add(touched(to, 0));
    if (!isFree(op.getTo())) {
      CachedInode replaced = removable(to, op.getTo(), false);
      if (replaced == null || replaced.id() == moved.id() || op.getNoReplace()) {
        return null;
      }
      step.setReplaced(replaced.id()).setPrecondition(sameContent(replaced));
      step.setReplacedRevivals(replaced.attributes().getRevivals());
      changed.add(unlinked(replaced));
    }
    CachedNames.Target target = new CachedNames.Target(moved.id(), moved.attributes().getType());
    return change(
        step.setRename(op).setInode(moved.id()),
        changed,
        Map.of(op.getFrom(), CachedNames.MISSING, op.getTo(), target));
  }

  /** Returns the directory of a name, if the writer may change it. */
  private @Nullable CachedInode parent(Location name) {
    CachedInode directory = view.inode(name.getBase());
    return (directory != null
            && CachedQueries.isOneName(name.getPath())
            && !name.getPath().equals(CachedNames.SNAPSHOTS)
            && directory.attributes().getType() == FileType.DIRECTORY
            && writer.may(directory.attributes(), CacheView.WRITE | CacheView.EXECUTE))
        ? directory
        : null;
  }

  private boolean isFree(Location name) {
    CachedNames.Target target = view.find(name.getBase(), name.getPath());
    return target != null && target.inode() == 0;
  }

  /**
   * Returns the file of a name, if it has none in another directory and the writer may remove it.
   */
  private @Nullable CachedInode removable(CachedInode parent, Location name, boolean directory) {
    CachedNames.Target target = view.find(name.getBase(), name.getPath());
    CachedInode file = target == null ? null : view.inode(target.inode());
    if (file == null || directory != (file.attributes().getType() == FileType.DIRECTORY)) {
      return null;
    }
    boolean sticky = (parent.attributes().getMode() & STICKY) != 0;
    int links = file.attributes().getLinks();
    return ((directory || links == 1 || (links == 2 && view.hasPendingSibling(name, file.id())))
            && (!sticky || writer.owns(parent.attributes()) || writer.owns(file.attributes())))
        ? file
        : null;
  }

  private CachedInode touched(CachedInode directory, int linkChange) {
    Attributes was = directory.attributes();
    return directory.with(modified(was).setLinks(was.getLinks() + linkChange));
  }

  private CachedInode unlinked(CachedInode file) {
    Attributes was = file.attributes();
    int links = was.getType() == FileType.DIRECTORY ? 0 : was.getLinks() - 1;
    return file.with(was.toBuilder().setLinks(links).setCtimeMs(nowMs));
  }

  private Attributes.Builder modified(Attributes was) {
    return was.toBuilder().setMtimeMs(nowMs).setMtimeNs(0).setCtimeMs(nowMs);
  }

  // --- Attributes and data ---

  /** Returns a file that a change does not strip of set-id bits or extended attributes. */
  private @Nullable CachedInode plain(long id) {
    CachedInode file = view.inode(id);
    if (file == null || file.hasXattrs) {
      return null;
    }
    Attributes is = file.attributes();
    return (is.getType() == FileType.DIRECTORY
            || (is.getLinks() == 1 && (is.getMode() & SET_IDS) == 0))
        ? file
        : null;
  }

  private @Nullable LocalChange setAttributes(Step.Builder step, SetAttributes op) {
    CachedInode file = plain(op.getInode());
    if (file == null
        || !mayChange(file.attributes(), op)
        || (op.hasSize() && !mayTruncate(file, op))) {
      return null;
    }
    Attributes was = file.attributes();
    Attributes.Builder now =
        op.hasSize() ? modified(was).setSize(op.getSize()) : was.toBuilder().setCtimeMs(nowMs);
    now.setOverwrites(was.getOverwrites() + (now.getSize() < was.getSize() ? 1 : 0));
    now.setMode(op.hasMode() ? op.getMode() & 07777 : now.getMode());
    now.setUid(op.hasUid() ? op.getUid() : now.getUid());
    now.setGid(op.hasGid() ? op.getGid() : now.getGid());
    if (op.getNowAtime()) {
      now.setAtimeMs(nowMs).setAtimeNs(0);
    } else if (op.hasAtimeMs()) {
      now.setAtimeMs(op.getAtimeMs()).setAtimeNs(op.getAtimeNs());
    }
    if (op.getNowMtime()) {
      now.setMtimeMs(nowMs).setMtimeNs(0);
    } else if (op.hasMtimeMs()) {
      now.setMtimeMs(op.getMtimeMs()).setMtimeNs(op.getMtimeNs());
    }
    step.setPrecondition(op.hasSize() ? sameContent(file) : sameAttributes(file, op));
    CachedInode changed = file.withHoles(now, now.getSize() - was.getSize());
    return change(step.setSetAttributes(op), List.of(changed), Map.of());
  }

  /** The cluster reserves no space, so this only sets the size. */
  private @Nullable LocalChange allocate(Step.Builder step, Allocate op) {
    CachedInode file = view.inode(op.getInode());
    if (file == null
        || op.getOffset() < 0
        || op.getLength() <= 0
        || op.getLength() > FILE_BYTES_MAX - op.getOffset()) {
      return null;
    }
    long end = op.getKeepSize() ? 0 : op.getOffset() + op.getLength();
    long size = Math.max(file.attributes().getSize(), end);
    return setAttributes(
        step, SetAttributes.newBuilder().setInode(op.getInode()).setSize(size).build());
  }

  private boolean mayTruncate(CachedInode file, SetAttributes op) {
    Attributes was = file.attributes();
    return was.getType() == FileType.REGULAR
        && op.getSize() >= 0
        && op.getSize() <= FILE_BYTES_MAX
        && (op.getSize() <= was.getSize() || mayGrow(file));
  }

  private boolean mayGrow(CachedInode file) {
    WriteBackTerms terms = writer.terms(file.scope);
    return file.attributes().getUid() == writer.uid() // Another owner may have a quota.
        && (!terms.getLimited() || terms.getCoversResizes());
  }

  /** Every change of a file's bytes raises its size or its count of overwrites. */
  private static Precondition.Builder sameContent(CachedInode file) {
    Attributes seen = file.attributes();
    return seen.getType() == FileType.REGULAR
        ? Precondition.newBuilder().setSize(seen.getSize()).setOverwrites(seen.getOverwrites())
        : Precondition.newBuilder();
  }

  private Precondition.Builder sameAttributes(CachedInode file, SetAttributes op) {
    Attributes seen = file.attributes();
    Precondition.Builder same =
        sameContent(file).setMode(seen.getMode()).setUid(seen.getUid()).setGid(seen.getGid());
    // New entries change a directory's ctime, but conflict only with setting its mtime.
    boolean conflicts = seen.getType() != FileType.DIRECTORY || op.hasMtimeMs() || op.getNowMtime();
    // A pending change that commits late gets another time than the predicted one.
    return conflicts && view.isCommitted(file.id()) ? same.setCtimeMs(seen.getCtimeMs()) : same;
  }

  private boolean mayChange(Attributes file, SetAttributes op) {
    if (!isNanos(op.getAtimeNs())
        || !isNanos(op.getMtimeNs())
        || (op.hasMode() && file.getType() == FileType.SYMLINK)) {
      return false;
    }
    int gid = op.hasGid() ? op.getGid() : file.getGid();
    int mode = op.hasMode() ? op.getMode() : file.getMode();
    return writer.isRoot()
        || (writer.owns(file)
            && (!op.hasUid() || op.getUid() == file.getUid())
            && (gid == file.getGid() || writer.isIn(gid))
            && ((mode & SET_GID) == 0 || writer.isIn(gid))
            // The cluster checks a user's way to a file again with every command.
            && (file.getType() != FileType.DIRECTORY || (mode & OWNER_ALL) == OWNER_ALL));
  }

  private static boolean isNanos(int nanos) {
    return nanos >= 0 && nanos <= NANOS_MAX;
  }

  private @Nullable LocalChange write(Step.Builder step, Write op) {
    CachedInode file = plain(op.getInode());
    if (file == null) {
      return null;
    }
    Attributes was = file.attributes();
    long offset = op.getAppend() ? was.getSize() : op.getInlineOffset();
    long end = offset + op.getInlineData().size();
    if (was.getType() != FileType.REGULAR
        || end > FILE_BYTES_MAX
        || was.getUid() != writer.uid()) { // Another owner may have a quota.
      return null;
    }
    long overwrites = was.getOverwrites() + (offset < was.getSize() ? 1 : 0);
    long size = Math.max(was.getSize(), end);
    CachedInode written =
        file.withHoles(
            modified(was).setSize(size).setOverwrites(overwrites),
            size - was.getSize() - op.getInlineData().size());
    step.setPrecondition(sameContent(file));
    return change(step.setWrite(op), List.of(written), Map.of());
  }
}

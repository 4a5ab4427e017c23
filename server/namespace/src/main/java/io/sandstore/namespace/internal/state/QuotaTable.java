package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaMove;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaVisit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The quotas, and the usage of every user and project. A project is a directory with a quota; each
 * inode has the number of the nearest one. Usage follows every change to the inode table.
 */
public final class QuotaTable {
  public static final int PROJECTS_MAX = 65_535;
  private static final long FIRST_USER = 1L << 32;
  private static final int SHOWN_PATH_MAX = 80;

  /** By {@code QuotaRecord.id}. A project or upload remains until its last inode is reaped. */
  public final FrozenMap<Long, QuotaRecord> records = new FrozenMap<>(Weights::message);

  /** By the same IDs. That of a project includes the projects inside it. */
  public final Map<Long, Usage> usage = new HashMap<>();

  public final QuotaReservations reservations = new QuotaReservations();

  /** The move in progress, if any, by its project. It ends at the latest with that project. */
  public final FrozenMap<Long, QuotaMove> moves = new FrozenMap<>(Weights::message);

  /** The remaining work of that move, by position. */
  public final FrozenMap<Long, QuotaVisit> visits = new FrozenMap<>(Weights::message);

  /**
   * The quotas that have recently rejected a command. A hint for this node: no command reads it.
   */
  public final Set<Long> exceeded = ConcurrentHashMap.newKeySet();

  private boolean suspended;

  /** Empties the stored tables before a snapshot is loaded. */
  public void clear() {
    records.clear();
    reservations.clear();
    moves.clear();
    visits.clear();
  }

  public @Nullable QuotaMove move() {
    return moves.live.isEmpty() ? null : moves.live.firstEntry().getValue();
  }

  public void endMove() {
    List.copyOf(moves.live.keySet()).forEach(moves::remove);
    List.copyOf(visits.live.keySet()).forEach(visits::remove);
  }

  /** Returns the project itself or, if it is dissolved, the one that took its place. */
  public int undissolved(int project) {
    int at = project;
    for (QuotaRecord record = records.get((long) at);
        record != null && record.getDissolved();
        record = records.get((long) at)) {
      at = record.getParent();
    }
    return at;
  }

  public static long idOfUser(int uid) {
    return FIRST_USER + Integer.toUnsignedLong(uid);
  }

  public static boolean isLimited(QuotaRecord quota) {
    return quota.getBytesMax() != 0 || quota.getFilesMax() != 0;
  }

  /** Shortens a long path, because errors are stored and count toward a command's {@code Cost}. */
  static String name(QuotaRecord quota) {
    if (quota.getId() >= FIRST_USER) {
      return "uid " + (quota.getId() - FIRST_USER);
    }
    String path = quota.getPath();
    int excess = path.codePointCount(0, path.length()) - SHOWN_PATH_MAX;
    return excess <= 0 ? path : "..." + path.substring(path.offsetByCodePoints(0, excess));
  }

  public boolean isEnforced() {
    return !suspended && !records.live.isEmpty() && records.live.lastKey() > 0;
  }

  /** Applies a change whose demand was checked before. */
  public <T> T unenforced(Supplier<T> change) {
    suspended = true;
    try {
      return change.get();
    } finally {
      suspended = false;
    }
  }

  /** Marks a directory, before it is created, as that of an upload. See {@code Mkdir.for_parts}. */
  public void addUpload(long directory) {
    records.put(-directory, QuotaRecord.newBuilder().setId(-directory).build());
  }

  /** Returns true for the directory of an upload, and for the regular files in it. */
  public boolean isOfUpload(Inode inode) {
    return uploadOf(inode) != null;
  }

  private @Nullable QuotaRecord uploadOf(Inode inode) {
    return inode.isDirectory() || inode.isRegular() ? records.get(-Tree.scope(inode)) : null;
  }

  /** The name in an upload counts only among the held files, which bounds the number of parts. */
  public Usage usageOf(Inode inode) {
    Usage all = Usage.of(inode);
    return all.files() > 0 && isOfUpload(inode)
        ? new Usage(all.bytes(), all.files() - 1, all.heldBytes(), all.heldFiles())
        : all;
  }

  public Usage usage(long id) {
    return usage.getOrDefault(id, Usage.NONE);
  }

  /** Returns a project and those around it, nearest first. */
  public List<QuotaRecord> projects(int project) {
    List<QuotaRecord> chain = new ArrayList<>();
    for (QuotaRecord at = records.get((long) project);
        at != null;
        at = records.get((long) at.getParent())) {
      chain.add(at);
    }
    return chain;
  }

  /** Returns the quotas that limit a user in a project. */
  public List<QuotaRecord> limits(int project, int uid) {
    return Stream.concat(projects(project).stream(), Stream.ofNullable(records.get(idOfUser(uid))))
        .filter(QuotaTable::isLimited)
        .toList();
  }

  /** Returns the lowest free project number above the given one. */
  public int unusedProject(long after) {
    int project = (int) after + 1;
    for (long used : records.live.tailMap(after, false).keySet()) {
      if (used != project) {
        break;
      }
      project++;
    }
    if (project > PROJECTS_MAX) {
      throw new Refused(Errno.ENOSPC, Reason.TOO_MANY_QUOTAS, PROJECTS_MAX);
    }
    return project;
  }

  /** Returns the project whose top directory this is. */
  public Optional<QuotaRecord> projectAt(Inode inode) {
    return Optional.ofNullable(records.get((long) inode.project()))
        .filter(project -> project.getDirectory() == inode.id());
  }

  void inodeChanged(@Nullable Inode before, @Nullable Inode after) {
    if (before != null
        && after != null
        && before.uid() == after.uid()
        && before.project() == after.project()
        && before.parent() == after.parent()
        && Usage.of(before).equals(Usage.of(after))) {
      return;
    }
    if (after != null) {
      count(after, usageOf(after)); // First, so that its project never looks empty.
    }
    if (before != null) {
      count(before, usageOf(before).negated());
    }
  }

  public void setParent(QuotaRecord project, int parent) {
    if (undissolved(project.getParent()) != undissolved(parent)) {
      // Nothing is reserved in the quotas that now surround it.
      reservations.removeIf(
          row -> projects(row.getProject()).stream().anyMatch(at -> at.getId() == project.getId()));
    }
    records.put(project.getId(), project.toBuilder().setParent(parent).build());
    countInProjects(parent, usage(project.getId()));
    countInProjects(project.getParent(), usage(project.getId()).negated());
  }

  public void recount(Iterable<Inode> inodes) {
    usage.clear();
    inodes.forEach(inode -> inodeChanged(null, inode));
  }

  private void count(Inode inode, Usage change) {
    add(idOfUser(inode.uid()), change);
    if (inode.project() != 0) {
      countInProjects(inode.project(), change);
    }
    QuotaRecord upload = uploadOf(inode);
    if (upload != null) {
      countWhileUsed(upload, change);
    }
  }

  private void countInProjects(int innermost, Usage change) {
    for (QuotaRecord project : projects(innermost)) {
      countWhileUsed(project, change);
    }
  }

  private void countWhileUsed(QuotaRecord record, Usage change) {
    add(record.getId(), change);
    if (!usage.containsKey(record.getId())) {
      records.remove(record.getId());
      // The number is free for another project.
      reservations.removeIf(row -> row.getProject() == record.getId());
      if (moves.get(record.getId()) != null) {
        endMove();
      }
    }
  }

  private void add(long id, Usage change) {
    if (usage.merge(id, change, Usage::plus).heldFiles() == 0) {
      usage.remove(id);
    }
  }
}

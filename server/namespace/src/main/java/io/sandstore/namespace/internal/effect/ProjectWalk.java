package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.state.LinkedFiles;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;
import io.sandstore.wire.QuotaMove;
import io.sandstore.wire.QuotaRecord;
import io.sandstore.wire.QuotaVisit;
import java.util.List;
import java.util.Map;

/**
 * Moves a tree of any size into a new project, or out of a dissolved one, in bounded steps
 * (decision 74). For renames and links the boundary changes at the start, as {@link #projectOf}
 * reports; the numbers in the inodes follow. A new project gets its limits in the last step.
 *
 * <p>Invariant: each entry of a moved directory has moved too, or is covered by a {@link
 * QuotaVisit}. New inodes inherit the number of their directory, and {@link #named} covers all
 * other new entries. An instance serves one command.
 */
public final class ProjectWalk {
  /** The most entries in one step. */
  private static final int STEP_ENTRIES = 1024;

  /** The heap that one step may take for the rows that it changes. */
  public static final long STEP_BYTES = STEP_ENTRIES * 1024L;

  /** The stack holds at most this many subdirectories for each level of the tree. */
  private static final int PAGE_ENTRIES = 64;

  /** Each this many characters of a symbolic link's target count as one more entry. */
  private static final int TARGET_PER_ENTRY = 64;

  private final NamespaceState state;
  private final Tree tree;
  private final QuotaTable quotas;

  /** The rows read so far. */
  private int work;

  public ProjectWalk(NamespaceState state) {
    this.state = state;
    this.tree = state.tree;
    this.quotas = state.quotas;
  }

  int stepEntries() {
    return Math.min(STEP_ENTRIES, tree.walkLimit);
  }

  /** Returns the project that an inode has once the move in progress has ended. */
  public int projectOf(Inode inode) {
    int project = quotas.undissolved(inode.project());
    QuotaMove move = quotas.move();
    if (move == null || !creates(move) || project != move.getFrom()) {
      return project;
    }
    Inode at =
        inode.isDirectory() ? inode : tree.inodes.get(state.linked.directories(inode).getFirst());
    while (at != null && at.parent() != at.id() && isBehind(at.project(), move)) {
      at = tree.inodes.get(at.parent());
      work++;
    }
    return at != null && at.project() == move.getTo() ? move.getTo() : project;
  }

  /** Returns true if an inode, found below a directory of a project, belongs to that project. */
  boolean belongsTo(Inode inode, int project) {
    QuotaMove move = quotas.move();
    return quotas.undissolved(inode.project()) == project
        || (move != null && move.getTo() == project && isBehind(inode.project(), move));
  }

  /** Returns true for a directory whose new quota is not in force yet. */
  boolean awaitsQuota(long directory) {
    QuotaMove move = quotas.move();
    return move != null && creates(move) && move.getDirectory() == directory;
  }

  private static boolean creates(QuotaMove move) {
    return move.getTo() == move.getProject();
  }

  private boolean isBehind(int project, QuotaMove move) {
    return (creates(move) ? quotas.undissolved(project) : project) == move.getFrom();
  }

  /** Must be called when an existing inode gets a name, which the walk may have passed. */
  public void named(Keys.Dentry name) {
    QuotaMove move = quotas.move();
    if (move != null && tree.inode(name.parent()).project() == move.getTo()) {
      push(name.parent(), name.name(), true);
    }
  }

  /** Starts to move a tree into a new project, which gets the quota's limits at the end. */
  void create(Inode directory, QuotaRecord quota) {
    quotas.records.put(quota.getId(), quota.toBuilder().clearBytesMax().clearFilesMax().build());
    start(
        QuotaMove.newBuilder()
            .setProject((int) quota.getId())
            .setDirectory(directory.id())
            .setFrom(quota.getParent())
            .setTo((int) quota.getId())
            .setBytesMax(quota.getBytesMax())
            .setFilesMax(quota.getFilesMax())
            .build());
  }

  /** Ends a project's limits and boundary, and starts to move its inodes to the parent. */
  void dissolve(QuotaRecord project) {
    quotas.records.put(
        project.getId(),
        project.toBuilder().clearBytesMax().clearFilesMax().setDissolved(true).build());
    start(
        QuotaMove.newBuilder()
            .setProject((int) project.getId())
            .setDirectory(project.getDirectory())
            .setFrom((int) project.getId())
            .setTo(quotas.undissolved(project.getParent()))
            .build());
  }

  private void start(QuotaMove move) {
    quotas.endMove();
    quotas.moves.put((long) move.getProject(), move);
    Inode top = tree.inodes.get(move.getDirectory());
    if (top != null) {
      move(top, move);
    }
  }

  /** Takes one step of the move in progress. */
  void step() {
    for (QuotaMove move = quotas.move();
        move != null && work < stepEntries();
        move = quotas.move()) {
      QuotaRecord project = quotas.projects(move.getProject()).getFirst();
      Map.Entry<Long, QuotaVisit> next = quotas.visits.live.lastEntry();
      if (next == null) {
        quotas.records.put(
            project.getId(),
            project.toBuilder()
                .setBytesMax(move.getBytesMax())
                .setFilesMax(move.getFilesMax())
                .build());
        quotas.endMove();
      } else if (!visit(next.getValue(), move)) {
        dissolve(project);
      }
    }
  }

  /** Visits one page of entries. Returns false if the tree cannot become a project. */
  private boolean visit(QuotaVisit visit, QuotaMove move) {
    quotas.visits.remove(visit.getPosition());
    work++;
    Inode directory = tree.inodes.get(visit.getDirectory());
    if (directory == null || directory.project() != move.getTo()) {
      return true; // It was removed, or moved to another project with everything in it.
    }
    if (visit.getSingle()) {
      return tree.child(directory.id(), visit.getName()).map(one -> visit(one, move)).orElse(true);
    }
    int size = Math.min(PAGE_ENTRIES, stepEntries());
    List<Map.Entry<Keys.Dentry, Long>> page =
        Table.head(tree.entriesAfter(new Keys.Dentry(directory.id(), visit.getName())), size);
    if (page.size() == size) {
      push(directory.id(), page.getLast().getKey().name(), false);
    }
    for (Map.Entry<Keys.Dentry, Long> entry : page) {
      if (!visit(tree.inode(entry.getValue()), move)) {
        return false;
      }
    }
    return true;
  }

  private boolean visit(Inode inode, QuotaMove move) {
    work += 1 + inode.target().length() / TARGET_PER_ENTRY;
    if (inode.has(Inode.EXEMPT) || inode.project() == move.getTo()) {
      return true;
    }
    QuotaRecord nested = quotas.projectAt(inode).orElse(null);
    if (nested != null) {
      if (quotas.projects(move.getTo()).contains(nested)) {
        return !creates(move); // A cycle, as in ProjectMove.requireOutside.
      }
      quotas.setParent(nested, move.getTo());
    } else if (isBehind(inode.project(), move)) {
      if (creates(move)
          && !inode.isDirectory()
          && inode.links() > 1
          && hasNameOutside(inode, move)) {
        return false;
      }
      move(inode, move);
    }
    return true;
  }

  private boolean hasNameOutside(Inode file, QuotaMove move) {
    for (LinkedFiles.In in : state.linked.of(file.id()).keySet()) {
      Inode directory = tree.inodes.get(in.directory());
      work++;
      if (directory != null && projectOf(directory) != move.getTo()) {
        return true;
      }
    }
    return false;
  }

  private void move(Inode inode, QuotaMove move) {
    tree.inodes.put(inode.id(), inode.inProject(move.getTo()));
    if (inode.isDirectory()
        && quotas.move() != null) { // A dissolved project ends with its last inode.
      push(inode.id(), "", false);
    }
  }

  private void push(long directory, String name, boolean single) {
    long position = quotas.visits.live.isEmpty() ? 1 : quotas.visits.live.lastKey() + 1;
    quotas.visits.put(
        position,
        QuotaVisit.newBuilder()
            .setPosition(position)
            .setDirectory(directory)
            .setName(name)
            .setSingle(single)
            .build());
  }
}

package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.QuotaDemand;
import io.sandstore.namespace.internal.state.QuotaTable;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Errno;
import io.sandstore.wire.QuotaRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Plans and applies the move of files and trees to another project. For one command. */
final class ProjectMove {
  private record Moved(long inode, int project) {}

  private record Nested(QuotaRecord project, int parent) {}

  private final Tree tree;
  private final QuotaTable quotas;
  private final QuotaDemand demand;
  private final ProjectWalk walk;
  private final int entriesMax;
  private final List<Keys.Dentry> named = new ArrayList<>();
  private final List<Moved> moved = new ArrayList<>();
  private final Map<Long, Nested> nested = new TreeMap<>();

  /** For each moved file with hard links, the number of its names that stay behind. */
  private final Map<Long, Integer> namesLeft = new HashMap<>();

  ProjectMove(NamespaceState state) {
    this(state, state.tree.walkLimit);
  }

  ProjectMove(NamespaceState state, int entriesMax) {
    this.entriesMax = entriesMax;
    this.walk = new ProjectWalk(state);
    this.tree = state.tree;
    this.quotas = state.quotas;
    this.demand = new QuotaDemand(quotas);
  }

  static Refused hardLinkAcrossProjects() {
    return new Refused(Errno.EXDEV, Reason.LINK_ACROSS_QUOTA);
  }

  /** Adds a rename. EXDEV makes programs such as {@code mv} copy the files instead. */
  ProjectMove rename(Tree.Place from, Tree.Place to) {
    int project = walk.projectOf(to.directory());
    named.add(to.key());
    if (walk.projectOf(from.directory()) != project) {
      Inode top = from.require();
      if (!addNested(top, project) && !addTree(top, project)) {
        throw new Refused(Errno.EXDEV, Reason.QUOTA_MOVE_TOO_LARGE, tree.walkLimit);
      }
      requireNoSplitLinks();
    }
    if (from.require().isRegular() && quotas.isOfUpload(from.require())) {
      Inode part = from.require().inProject(project); // Elsewhere it counts as a file.
      demand.change(part, part.movedTo(to.directory().id(), part.ctimeMs()));
    }
    return this;
  }

  void requireNoSplitLinks() {
    if (namesLeft.values().stream().anyMatch(left -> left > 0)) {
      throw hardLinkAcrossProjects();
    }
  }

  /**
   * Rejects a cycle, which a directory that counts toward the quota of another one makes possible.
   */
  void requireOutside(int project) {
    if (quotas.projects(project).stream().anyMatch(outer -> nested.containsKey(outer.getId()))) {
      throw new Refused(Errno.EXDEV, Reason.QUOTA_INTO_ITSELF);
    }
  }

  /**
   * Adds an inode and what is below it in the same project. Returns false if that is too much, or
   * includes a directory whose quota is being set.
   */
  boolean addTree(Inode top, int project) {
    ArrayDeque<Inode> pending = new ArrayDeque<>(List.of(top));
    int former = walk.projectOf(top);
    int entries = 0;
    while (!pending.isEmpty()) {
      Inode inode = pending.removeFirst();
      if (walk.awaitsQuota(inode.id())) {
        return false;
      }
      addInode(inode, project);
      for (long id : inode.isDirectory() ? tree.entries(inode.id()).values() : List.<Long>of()) {
        if (++entries > entriesMax || walk.awaitsQuota(id)) {
          return false;
        }
        Inode child = tree.inode(id);
        if (!child.has(Inode.EXEMPT)
            && !addNested(child, project)
            && walk.belongsTo(child, former)) {
          pending.add(child);
        }
      }
    }
    return true;
  }

  private void addInode(Inode inode, int project) {
    int others = inode.isDirectory() ? 0 : inode.links() - 1;
    if (!inode.has(Inode.EXEMPT)
        && (others == 0 || namesLeft.merge(inode.id(), others, (left, _) -> left - 1) == others)) {
      moved.add(new Moved(inode.id(), project));
      demand.change(inode, inode.inProject(project));
    }
  }

  /** Moves a project as a whole. Returns false if the inode is not the top of a complete one. */
  private boolean addNested(Inode inode, int parent) {
    QuotaRecord project = quotas.projectAt(inode).orElse(null);
    if (project == null || walk.awaitsQuota(inode.id())) {
      return false;
    }
    nested.put(project.getId(), new Nested(project, parent));
    requireOutside(parent);

    demand.addToProjects(project.getParent(), quotas.usage(project.getId()).negated());
    demand.addToProjects(parent, quotas.usage(project.getId()));
    return true;
  }

  /** Checks the quotas, with credit for a file that the move replaces. */
  void require(Optional<Inode> replaced) {
    replaced.ifPresent(demand::unlink);
    demand.require();
  }

  void apply() {
    for (Moved each : moved) {
      tree.inodes.put(each.inode, tree.inode(each.inode).inProject(each.project));
    }
    nested.values().forEach(each -> quotas.setParent(each.project, each.parent));
    named.forEach(walk::named);
  }
}

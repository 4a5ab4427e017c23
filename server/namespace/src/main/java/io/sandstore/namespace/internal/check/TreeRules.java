package io.sandstore.namespace.internal.check;

import io.sandstore.namespace.internal.state.Moments;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Table;

/** Checks that names and inodes refer to each other, and the link counts. */
final class TreeRules {
  private static final String LINK_COUNT = "link-count";
  private static final String DANGLING = "dangling-entry";

  /** The most ancestors that are visited: as many as a path can name. */
  private static final int DEPTH_MAX = 2048;

  /** The most directories whose ancestors are searched for an unnamed tree, at the end. */
  private static final int EXCUSED_MAX = 256;

  private final NamespaceState state;
  private final Table<Long, Inode> inodes;
  private final Findings findings;
  private final TableScan.Work work;

  /** By inode: the names that it claims, less those that it has. An orphan record is one name. */
  private final Ledger names = new Ledger();

  /** By writable directory: the subdirectories that its link count claims, less those it has. */
  private final Ledger subdirectories = new Ledger();

  TreeRules(NamespaceState state, TableScans scans, Findings findings) {
    this.state = state;
    this.inodes = state.tree.inodes.stored();
    this.findings = findings;
    this.work = scans.work;
    scans.of(inodes).tally(this::countInode).rule((_, inode) -> checkInode(inode));
    scans
        .of(state.tree.dentries)
        .tally((_, id, sign) -> countName(id, sign))
        .rule(this::checkEntry);
    scans
        .of(state.orphans)
        .tally((id, _, sign) -> countName(id, sign))
        .rule((id, _) -> checkOrphan(id));
    scans.of(state.xattrs.values).rule((key, _) -> requireInode(key.inode(), "an attribute"));
    scans.of(state.linked.names).rule((in, _) -> requireInode(in.file(), "a hard link record"));
    scans.of(state.tree.unnamed.records).rule((root, _) -> checkUnnamedTree(root));
  }

  private void countInode(long id, Inode inode, int sign) {
    if (id != Inode.ROOT) {
      names.add(id, (long) sign * (inode.isDirectory() ? 1 : Math.max(1, inode.links())));
    }
    // The count leaves out .snapshots, which is read-only.
    if (inode.isDirectory() && !inode.isGoing() && !inode.has(Inode.READ_ONLY)) {
      subdirectories.add(id, sign * (inode.links() - 2L));
      subdirectories.add(inode.parent(), id == Inode.ROOT ? 0 : -sign);
    }
  }

  private void countName(long id, int sign) {
    if (id < Moments.FIRST_INODE) {
      names.add(id, -sign);
    }
  }

  private void checkInode(Inode inode) {
    long id = inode.id();
    if (id >= state.tree.nextInode) {
      findings.add("unallocated-id", id, "inode %d has a number that will be given out again", id);
    }
    if (inode.links() == 0 && state.orphans.get(id) == null) {
      findings.add(LINK_COUNT, id, "inode %d has a link count of 0, but is not being deleted", id);
    }
    // Every cycle has a directory whose parent is not older than itself.
    if (inode.isDirectory() && id != Inode.ROOT && inode.parent() >= id && isOwnAncestor(inode)) {
      findings.add(Findings.CYCLE, id, "directory %d is its own ancestor", id);
    }
  }

  private boolean isOwnAncestor(Inode directory) {
    Inode at = directory;
    for (int depth = 0; depth < DEPTH_MAX && at != null && at.id() != Inode.ROOT; depth++) {
      if (at.parent() == directory.id()) {
        return true;
      }
      at = inodes.get(at.parent());
      work.left--;
    }
    return false;
  }

  private void checkEntry(Keys.Dentry entry, long id) {
    work.left--;
    Inode directory = inodes.get(entry.parent());
    if (directory == null || !directory.isDirectory()) {
      report(DANGLING, entry, "an entry is in inode " + entry.parent() + ", which is no directory");
    }
    if (id >= Moments.FIRST_INODE) {
      if (state.history.moments.of(id) == null || state.copies.get(id) == null) {
        report(Findings.SNAPSHOT, entry, "the entry refers to a snapshot that does not exist");
      }
      return;
    }
    Inode inode = inodes.get(id);
    if (inode == null) {
      report(DANGLING, entry, "the entry refers to inode " + id + ", which does not exist");
    } else if (inode.isDirectory() && inode.parent() != entry.parent()) {
      report("wrong-parent", entry, "directory " + id + " records another parent");
    }
  }

  private void report(String code, Keys.Dentry entry, String message) {
    findings.addEntry(code, entry.parent(), entry.name(), message);
  }

  private void checkOrphan(long id) {
    Inode inode = inodes.get(id);
    if (inode != null && !inode.isDirectory() && inode.links() > 0) {
      findings.add(LINK_COUNT, id, "inode %d has links, but is about to be deleted", id);
    }
  }

  private void checkUnnamedTree(long root) {
    requireInode(root, "an unfinished clone or deletion");
    if (state.orphans.get(root) == null) {
      findings.add("stray-row", root, "the unnamed tree %d has no orphan record", root);
    }
  }

  private void requireInode(long id, String row) {
    if (inodes.get(id) == null) {
      findings.add("stray-row", id, "%s belongs to inode %d, which does not exist", row, id);
    }
  }

  /** Compares the sums. All tables must have been read. */
  void finish() {
    findings.addAll(LINK_COUNT, names.drain(), this::reportNames);
    Ledger.Differences directories = subdirectories.drain();
    boolean many = !directories.complete() || directories.sums().size() > EXCUSED_MAX;
    if (many && state.tree.unnamed.records.size() > 0) {
      findings.skipped.add("the link counts of directories, while trees are cloned or deleted");
    } else {
      findings.addAll(LINK_COUNT, directories, this::reportSubdirectories);
    }
  }

  private void reportNames(long id, long excess) {
    Inode inode = inodes.get(id);
    if (inode == null) {
      return; // Either its entry was reported, or the reaper is deleting its extents.
    }
    if (excess >= (inode.isDirectory() ? 1 : Math.max(1, inode.links()))) {
      findings.add("unreachable-inode", id, "no directory has an entry for inode %d", id);
    } else if (inode.isDirectory()) {
      findings.add(LINK_COUNT, id, "directory %d has more than one name", id);
    } else {
      findings.add(LINK_COUNT, id, "the link count of inode %d is %s", id, Findings.offBy(excess));
    }
  }

  private void reportSubdirectories(long id, long excess) {
    Inode directory = inodes.get(id);
    // Before feature level 11, the top of a backup's copy is writable and has the root as parent.
    boolean copies = id == Inode.ROOT && excess < 0 && -excess <= writableCopies();
    if (directory != null && !copies && !isUnfinished(directory)) {
      findings.add(
          LINK_COUNT, id, "the link count of directory %d is %s", id, Findings.offBy(excess));
    }
  }

  /** Returns an upper bound if there are too many orphans to look at. */
  private long writableCopies() {
    if (state.orphans.size() > DEPTH_MAX) {
      return state.orphans.size();
    }
    return state.orphans.all().keySet().stream()
        .map(inodes::get)
        .filter(top -> top != null && top.links() > 0 && !top.has(Inode.READ_ONLY))
        .count();
  }

  /** The steps of a clone or a deletion do not keep the link counts of directories current. */
  private boolean isUnfinished(Inode directory) {
    if (state.tree.unnamed.records.size() == 0) {
      return directory.isGoing();
    }
    Inode at = directory;
    for (int depth = 0; depth < DEPTH_MAX && !at.isGoing(); depth++) {
      at = at.id() == Inode.ROOT ? null : inodes.get(at.parent());
      if (at == null) {
        return false;
      }
    }
    return true;
  }
}

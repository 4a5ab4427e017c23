package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.table.Inode;

/**
 * The behavior of the commands on snapshots, clones and whole trees, selected once per feature
 * level. Logs must replay as they were written, so the answers of a released level never change.
 */
public enum TreeSemantics {
  /** Until level 9, the only such command is the unnamed copy for a backup. */
  UNNAMED_COPIES,
  /** Level 10: a snapshot is a copy, and every command walks its whole tree. */
  COPIED_SNAPSHOTS,
  /** Level 11. */
  COPY_ON_WRITE,
  /** Level 12. */
  RECORDED_OWNERS,
  /** Level 13. */
  LASTING_UNDO;

  public static TreeSemantics of(FeatureLevel level) {
    return switch (level) {
      case BEFORE_LEVELS,
          BASE,
          MERGE,
          POSIX,
          LOCKS,
          CACHE,
          OBJECTS,
          DEADLOCKS,
          TREE_COPIES,
          ACCOUNTS ->
          UNNAMED_COPIES;
      case RELEASE_0_3 -> COPIED_SNAPSHOTS;
      case RELEASE_0_4 -> COPY_ON_WRITE;
      case RELEASE_0_5 -> RECORDED_OWNERS;
      case RELEASE_0_6 -> LASTING_UNDO;
    };
  }

  private boolean since(TreeSemantics first) {
    return compareTo(first) >= 0;
  }

  /** Returns the flags that keep an unnamed copy out of quotas and the snapshots of the root. */
  public int unnamedCopyFlags() {
    return (since(COPIED_SNAPSHOTS) ? Inode.EXEMPT : 0)
        | (since(COPY_ON_WRITE) ? Inode.READ_ONLY : 0);
  }

  /** The heap limit of an unnamed copy also applies to an empty directory. */
  public boolean limitsEmptyCopies() {
    return since(COPIED_SNAPSHOTS);
  }

  /** A client can keep an unnamed copy alive although it is read-only. */
  public boolean retainsReadOnlyCopies() {
    return since(COPY_ON_WRITE);
  }

  /** A snapshot takes constant time and space. */
  public boolean copiesOnWrite() {
    return since(COPY_ON_WRITE);
  }

  /** A tree above the walk limit is detached or processed in steps, instead of rejected. */
  public boolean handlesLargeTrees() {
    return since(COPY_ON_WRITE);
  }

  /** A clone records the state that it started from, for merges. */
  public boolean tracksClones() {
    return since(COPY_ON_WRITE);
  }

  /** A forced promotion takes a snapshot of the source. */
  public boolean savesBeforeForcedPromotion() {
    return since(COPY_ON_WRITE);
  }

  /** A restore also sets the attributes of the top directory. */
  public boolean restoresTop() {
    return since(COPY_ON_WRITE);
  }

  /** Grants and quotas follow their directories through a restore or promotion. */
  public boolean rebindsDirectories() {
    return since(COPY_ON_WRITE);
  }

  /** A user's restore or promotion has other ownership rules than a user's clone. */
  public boolean distinguishesReplacements() {
    return since(COPY_ON_WRITE);
  }

  /** Restoring a hard link to an existing file sets its ctime. */
  public boolean datesRestoredLinks() {
    return since(COPY_ON_WRITE);
  }

  /** A clone records the owners in its source, and a promotion returns files to them. */
  public boolean recordsOwners() {
    return since(RECORDED_OWNERS);
  }

  /** The promotion or removal of a clone with many entries does not walk all of it. */
  public boolean skipsUnchangedParts() {
    return since(RECORDED_OWNERS);
  }

  /** The schedules in a tree end when it loses its name, and not only when it is reaped. */
  public boolean endsSchedulesOfDetachedTrees() {
    return since(RECORDED_OWNERS);
  }

  /** Returns the names and attributes that one command may remove from deleted trees. */
  public int reapedMax() {
    return since(RECORDED_OWNERS) ? 1024 : 4096;
  }

  /** A restore brings deleted inodes back under their own numbers. */
  public boolean revivesInodes() {
    return since(RECORDED_OWNERS);
  }

  /**
   * Snapshots outlive their directories. One that undoes a command is private, and is neither
   * skipped nor deleted early.
   */
  public boolean keepsUndo() {
    return since(LASTING_UNDO);
  }

  /** Clones and undeleted files are no more open than their sources were. A clone is no cache. */
  public boolean narrowsCopies() {
    return since(LASTING_UNDO);
  }

  /** A restore copies a deleted file that a client may still have open. */
  public boolean copiesOrphans() {
    return since(LASTING_UNDO);
  }

  /** A restore in parts keeps the hard links between them. */
  public boolean linksAcrossParts() {
    return since(LASTING_UNDO);
  }

  /** A snapshot records why it was taken. */
  public boolean recordsPurposes() {
    return since(RECORDED_OWNERS);
  }
}

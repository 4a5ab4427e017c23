package io.sandstore.namespace;

import java.util.Arrays;
import java.util.List;

/**
 * The rules by which commands apply at a feature level. Logs must replay as they were written, so
 * the answers for a released level never change: a new rule gets a new predicate. Only this class
 * and {@code CommandLevels} name the levels up to {@link FeatureLevel#FLOOR}. Immutable.
 */
public final class Semantics {

  /** The lowest level whose log a namespace with metadata on disk can replay. */
  static final FeatureLevel FIRST_ON_DISK = FeatureLevel.RELEASE_0_3;

  private static final List<Semantics> BY_LEVEL =
      Arrays.stream(FeatureLevel.values()).map(Semantics::new).toList();

  private final FeatureLevel level;

  private Semantics(FeatureLevel level) {
    this.level = level;
  }

  public static Semantics of(FeatureLevel level) {
    return BY_LEVEL.get(level.number());
  }

  /** Returns true if a command of the given level is applied, instead of rejected. */
  boolean applies(FeatureLevel needed) {
    return level.includes(needed)
        || (level == FeatureLevel.BEFORE_LEVELS && FeatureLevel.MERGE.includes(needed));
  }

  // --- From level 3 ---

  /** Results are those of Linux: see {@link FeatureLevel#POSIX}. */
  public boolean isPosix() {
    return level.includes(FeatureLevel.POSIX);
  }

  // --- From level 5 ---

  /** An extended attribute can mark a cache. */
  public boolean marksCaches() {
    return level.includes(FeatureLevel.CACHE);
  }

  // --- From level 6 ---

  /** A write removes the attribute with the object's checksums. */
  public boolean dropsStaleChecksums() {
    return level.includes(FeatureLevel.OBJECTS);
  }

  // --- From level 7 ---

  /** Locks belong to parties, and a wait that would close a cycle is rejected. */
  public boolean detectsDeadlocks() {
    return level.includes(FeatureLevel.DEADLOCKS);
  }

  // --- From level 9 ---

  /** A command that names an account runs within its grants. */
  public boolean confinesUsers() {
    return level.includes(FeatureLevel.ACCOUNTS);
  }

  /** A file records the directories of its names. */
  public boolean tracksParentsOfFiles() {
    return level.includes(FeatureLevel.ACCOUNTS);
  }

  // --- From level 10 ---

  /** The heap limit of an unnamed copy also applies to an empty directory. */
  public boolean limitsEmptyCopies() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** Only a gateway may set certain options on behalf of a user. */
  public boolean reservesGatewayOptions() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** A cache mark acts with the rights of its owner. */
  public boolean checksCacheOwners() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** A file counts the writes that change its bytes, and a command can expect a count. */
  public boolean countsOverwrites() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** A command can require that another inode still has a name. */
  public boolean checksLinkedInodes() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** Commands honor the fields for S3 objects: kept permissions and implicit directories. */
  public boolean hasObjectRules() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** A deleted file counts toward quotas until it is closed. */
  public boolean chargesOpenOrphans() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** A new account skips the ids that are in use. */
  public boolean skipsUsedIds() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** Commands move blocks, and clear the removed members from their holders. */
  public boolean movesBlocks() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  /** An unnamed copy counts toward no quota. */
  public boolean exemptsUnnamedCopies() {
    return level.includes(FeatureLevel.RELEASE_0_3);
  }

  // --- From level 11 ---

  /** A client can keep an unnamed copy alive although it is read-only. */
  public boolean retainsReadOnlyCopies() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A snapshot takes constant time and space. */
  public boolean copiesOnWrite() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A tree above the walk limit is detached or processed in steps, instead of rejected. */
  public boolean handlesLargeTrees() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A clone records the state that it started from, for merges. */
  public boolean tracksClones() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A forced promotion takes a snapshot of the source. */
  public boolean savesBeforeForcedPromotion() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A restore also sets the attributes of the top directory. */
  public boolean restoresTop() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** Grants and quotas follow their directories through a restore or promotion. */
  public boolean rebindsDirectories() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A user's restore or promotion has other ownership rules than a user's clone. */
  public boolean distinguishesReplacements() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** Restoring a hard link to an existing file sets its ctime. */
  public boolean datesRestoredLinks() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** An inode records when it got its name or its mtime was set. */
  public boolean recordsArrivals() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** Eviction also removes empty directories. */
  public boolean evictsDirectories() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** The directory for the parts of an upload counts toward the quota of its target. */
  public boolean chargesPartsToTheirTarget() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** {@code Publish.touch} sets the mtime. */
  public boolean touchesPublishedFiles() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A file that replaces a pinned one is pinned. */
  public boolean keepsPins() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** {@code Publish.unless_file} is checked. */
  public boolean checksOtherName() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** An implicit directory with a grant is not removed. */
  public boolean keepsGrantedDirectories() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** Extended attributes count toward the work of one reaping command. */
  public boolean countsReapedXattrs() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** Sessions store a fault as a code and its arguments, instead of as text. */
  public boolean storesFaultCodes() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** The precondition of a step is checked. */
  public boolean checksPreconditions() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** A step can set the atime of its file. */
  public boolean setsAtimeInSteps() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** The owners of all inodes are recorded, so that no new account gets their ids. */
  public boolean notesOwners() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  /** An unnamed copy is read-only, and no part of the snapshots of the root. */
  public boolean protectsUnnamedCopies() {
    return level.includes(FeatureLevel.RELEASE_0_4);
  }

  // --- From level 12 ---

  /** A clone records the owners in its source, and a promotion returns files to them. */
  public boolean recordsOwners() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** The promotion or removal of a clone with many entries does not walk all of it. */
  public boolean skipsUnchangedParts() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** The schedules in a tree end when it loses its name, and not only when it is reaped. */
  public boolean endsSchedulesOfDetachedTrees() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** A restore brings deleted inodes back under their own numbers. */
  public boolean revivesInodes() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** A snapshot records why it was taken. */
  public boolean recordsPurposes() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** The locks of an expired session lapse, and its client can reclaim them. */
  public boolean reclaimsLapsedLocks() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** An unnamed file with a resume key outlasts its client. */
  public boolean keepsPartialUploads() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** A command can expect a file to have no extended attributes. */
  public boolean expectsNoXattrs() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** An implicit directory counts as empty although it has snapshots. */
  public boolean ignoresSnapshotsOfEmptyDirectories() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** Implicit directories follow {@code PrefixRules}. */
  public boolean hasPrefixRules() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** The ids of spent blocks are stored as bitmaps. */
  public boolean packsSpentBlocks() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** Write-back journals have a row that records their progress. */
  public boolean hasJournals() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** An atomic batch may contain {@code Publish.unless_file}. */
  public boolean checksOtherNameInBatches() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** A step counts the overwrites that its client has joined. */
  public boolean joinsOverwrites() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** An owner can set Apple's extended attributes on a read-only file. */
  public boolean allowsSidecarsOnReadOnlyFiles() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** One owner may have 2,048 sessions, instead of 256. */
  public boolean allowsMoreSessions() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** Extents have generations, so that those under a snapshot can be merged. */
  public boolean mergesSharedExtents() {
    return level.includes(FeatureLevel.RELEASE_0_5);
  }

  /** Returns the names and attributes that one command may remove from deleted trees. */
  public int reapedMax() {
    return level.includes(FeatureLevel.RELEASE_0_5) ? 1024 : 4096;
  }

  // --- From level 13 ---

  /**
   * Snapshots outlive their directories. One that undoes a command is private, and is neither
   * skipped nor deleted early.
   */
  public boolean keepsUndo() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** Clones and undeleted files are no more open than their sources were. A clone is no cache. */
  public boolean narrowsCopies() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** A restore copies a deleted file that a client may still have open. */
  public boolean copiesOrphans() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** A restore in parts keeps the hard links between them. */
  public boolean linksAcrossParts() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** The uid of a revoked user stays known, and its cache marks evict nothing. */
  public boolean remembersRevokedUsers() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** The directory decides the mode of a new entry whose creator leaves it open. */
  public boolean derivesModesFromDirectories() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** A file that replaces a symbolic link keeps the permissions of the link's target. */
  public boolean keepsPermissionsThroughLinks() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** A written-back step that sets a larger size draws on its quota reservation, like a write. */
  public boolean prepaysResizes() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }

  /** A new prefix gives a user no control that a directory withholds. */
  public boolean guardsClosedPrefixes() {
    return level.includes(FeatureLevel.RELEASE_0_6);
  }
}

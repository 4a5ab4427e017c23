package io.sandstore.namespace.internal.table;

import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import org.jspecify.annotations.Nullable;

/**
 * A file, directory, symbolic link or special file.
 *
 * @param bits the {@link #mode} in the low 12 bits, then four flags, then the {@link #project}
 * @param parent of a directory: the directory it is in, itself for the root; of anything else:
 *     where it was made or last moved to, and is unless {@code LinkedFiles} knows better
 * @param target of a symbolic link
 * @param atimeNs what the time has beyond its millisecond; as with all times that commands set, and
 *     0 of those that come from a batch
 * @param device number of a character or block device. To save memory, a regular file stores {@link
 *     #overwrites} and {@link #ARRIVED_LATER} here, and a directory {@link #arrivedMs}. All but
 *     devices also store {@link #revivals}.
 */
public record Inode(
    long id,
    FileType type,
    int bits,
    int uid,
    int gid,
    long size,
    int links,
    long atimeMs,
    long mtimeMs,
    long ctimeMs,
    long parent,
    String target,
    int atimeNs,
    int mtimeNs,
    long device) {

  public static final long ROOT = 1;
  static final int MODE_MASK = 07777;
  public static final int SET_GID = 02000;

  /** Flag: part of a snapshot. */
  public static final int READ_ONLY = 1 << 12;

  /** Flag: counts toward no quota. */
  public static final int EXEMPT = 1 << 13;

  /** Flag: has no name, and no client has reported it open since. */
  public static final int DELETED = 1 << 14;

  /**
   * Flag: has the extents of a copy or source, which merging would duplicate. A write clears it.
   */
  public static final int CLONED = 1 << 15;

  public static final int SNAPSHOT = READ_ONLY | EXEMPT | CLONED;

  /** The flags of a snapshot's top directory that {@link #restrictedTo} has marked. */
  private static final int RESTRICTED = READ_ONLY | DELETED;

  private static final long ONLY_ROOT = 1L << 32;

  private static final int FLAGS = SNAPSHOT | DELETED;
  private static final int PROJECT_SHIFT = 16;

  /** Marks a regular file that got a name, or had its mtime set, since it was last written. */
  private static final long ARRIVED_LATER = 1L << 62;

  private static final int REVIVALS_SHIFT = 52;
  private static final int REVIVALS_MAX = 1023;
  private static final long REVIVALS = (long) REVIVALS_MAX << REVIVALS_SHIFT;

  /**
   * What is to be made, wherever that will be.
   *
   * @param size length of a symbolic link's target
   */
  public record Draft(
      FileType type, int mode, int uid, int gid, String target, int size, long device) {
    public Draft(FileType type, int mode, int uid, int gid) {
      this(type, mode, uid, gid, "", 0, 0);
    }

    public Draft ofOwner(int newMode, int newUid, int newGid) {
      return new Draft(type, newMode, newUid, newGid, target, size, device);
    }

    /** In a directory that hands on its group. */
    public Draft ofGroup(int newGid) {
      int inherited = type == FileType.DIRECTORY ? mode | SET_GID : mode;
      return new Draft(type, inherited, uid, newGid, target, size, device);
    }
  }

  public static Inode create(long id, Draft draft, long parent, long nowMs) {
    return new Inode(
        id,
        draft.type,
        draft.mode & MODE_MASK,
        draft.uid,
        draft.gid,
        draft.size,
        draft.type == FileType.DIRECTORY ? 2 : 1,
        nowMs,
        nowMs,
        nowMs,
        parent,
        draft.target,
        0,
        0,
        draft.device);
  }

  public int mode() {
    return bits & MODE_MASK;
  }

  /** Returns the nearest directory quota that this inode counts toward, or 0. */
  public int project() {
    return bits >>> PROJECT_SHIFT;
  }

  public boolean has(int flag) {
    return (bits & flag) != 0;
  }

  public Inode with(int flag, boolean set) {
    return tagged((set ? bits | flag : bits & ~flag) & FLAGS, project());
  }

  public Inode inProject(int project) {
    return tagged(bits & FLAGS, has(EXEMPT) ? 0 : project);
  }

  public Inode tagged(int flags, int project) {
    int newBits = mode() | flags | project << PROJECT_SHIFT;
    return newBits == bits ? this : withAccess(newBits, uid, gid, ctimeMs);
  }

  /** Returns this inode with one name less, or null if nothing remains of it. */
  public @Nullable Inode unlinked() {
    if (!isDirectory() && links > 1) {
      return withLinks(links - 1, ctimeMs);
    }
    return isRegular() ? withLinks(0, ctimeMs).with(DELETED, true) : null;
  }

  public void requireWritable() {
    if (has(READ_ONLY)) {
      throw new Refused(Errno.EROFS, Reason.SNAPSHOT_READ_ONLY);
    }
  }

  /**
   * Returns the top directory of a snapshot as it is shown if only its owner and one more user may
   * enter it. The result is never stored.
   */
  public Inode restrictedTo(int user) {
    return with(RESTRICTED, true).withDevice(Integer.toUnsignedLong(user) | revivalBits());
  }

  /** As {@link #restrictedTo}, but keeps out the owner too. */
  public Inode restrictedToRoot() {
    return with(RESTRICTED, true).withDevice(ONLY_ROOT | revivalBits());
  }

  public boolean isRestricted() {
    return (bits & RESTRICTED) == RESTRICTED && isDirectory();
  }

  /** Returns false if {@link #restrictedTo} keeps out a user other than root. */
  public boolean admits(int user) {
    return !isRestricted() || ((device & ONLY_ROOT) == 0 && (user == uid || user == (int) device));
  }

  /** Returns true for the entry that holds the snapshots of a directory. */
  public boolean isHiddenIn(Inode directory) {
    return has(READ_ONLY) && !directory.has(READ_ONLY);
  }

  /** Compares everything that makes up the contents, except the bytes of a regular file. */
  public boolean hasShapeOf(Inode other) {
    return type == other.type
        && size == other.size
        && target.equals(other.target)
        && (!isDevice() || device == other.device);
  }

  public boolean isDevice() {
    return type == FileType.CHARACTER_DEVICE || type == FileType.BLOCK_DEVICE;
  }

  public boolean isDirectory() {
    return type == FileType.DIRECTORY;
  }

  public boolean isRegular() {
    return type == FileType.REGULAR;
  }

  public boolean isSymlink() {
    return type == FileType.SYMLINK;
  }

  /** A FIFO, a socket or a device: kept, but nothing can be read from it or written to it here. */
  public boolean isSpecial() {
    return !isDirectory() && !isRegular() && !isSymlink();
  }

  /** A directory that is being removed with all that is in it, some of which may be gone. */
  public boolean isGoing() {
    return isDirectory() && links == 0;
  }

  public boolean handsOnItsGroup() {
    return (bits & SET_GID) != 0;
  }

  /** Returns the number of commands that overwrote or removed bytes. Appends do not count. */
  public long overwrites() {
    return isRegular() ? device & ~(ARRIVED_LATER | REVIVALS) : 0;
  }

  /** Returns how often a restore has revived this inode. After 1,023 it continues with 1. */
  public int revivals() {
    return (int) (revivalBits() >>> REVIVALS_SHIFT);
  }

  private long revivalBits() {
    return isDevice() ? 0 : device & REVIVALS;
  }

  /** Returns this inode with another count of revivals, which must be 0 for a device. */
  public Inode withRevivals(int count) {
    return withDevice((device & ~revivalBits()) | ((long) count << REVIVALS_SHIFT));
  }

  /** Returns this inode with the count of revivals that follows the given one. */
  public Inode revivedAfter(int count) {
    return withRevivals(count % REVIVALS_MAX + 1);
  }

  /** Returns this regular file with more overwrites. */
  public Inode overwritten(int times) {
    return withDevice(device + times);
  }

  /**
   * Returns a time since which this inode has had its names and bytes, or 0 for a directory that
   * was never moved or copied. See {@code Arrivals}.
   */
  public long arrivedMs() {
    if (isDirectory()) {
      return isRestricted() ? 0 : device & ~REVIVALS;
    }
    return isRegular() && (device & ARRIVED_LATER) == 0 ? mtimeMs : ctimeMs;
  }

  /** Advances {@link #arrivedMs}. For a file, the caller also sets the ctime. */
  public Inode arrived(long nowMs) {
    if (isDirectory()) {
      return withDevice(nowMs | revivalBits());
    }
    return isRegular() && mtimeMs != nowMs ? withDevice(device | ARRIVED_LATER) : this;
  }

  private Inode withDevice(long newDevice) {
    return new Inode(
        id, type, bits, uid, gid, size, links, atimeMs, mtimeMs, ctimeMs, parent, target, atimeNs,
        mtimeNs, newDevice);
  }

  public Inode withContent(long newSize, long nowMs) {
    long counts = overwrites() | revivalBits();
    return new Inode(
        id, type, bits, uid, gid, newSize, links, atimeMs, nowMs, nowMs, parent, target, atimeNs, 0,
        counts);
  }

  public Inode withLinks(int newLinks, long nowMs) {
    return withLinksAndTimes(newLinks, atimeMs, atimeNs, mtimeMs, mtimeNs, nowMs);
  }

  /** A directory whose entries changed. */
  public Inode touched(int linkChange, long nowMs) {
    return withLinksAndTimes(links + linkChange, atimeMs, atimeNs, nowMs, 0, nowMs);
  }

  /** With all its times. The count of revivals stays with the inode number. */
  public Inode copied(long newId, int newLinks, long newParent) {
    long newDevice = newId == id ? device : device & ~revivalBits();
    return new Inode(
        newId, type, bits, uid, gid, size, newLinks, atimeMs, mtimeMs, ctimeMs, newParent, target,
        atimeNs, mtimeNs, newDevice);
  }

  public Inode movedTo(long newParent, long nowMs) {
    return new Inode(
        id, type, bits, uid, gid, size, links, atimeMs, mtimeMs, nowMs, newParent, target, atimeNs,
        mtimeNs, device);
  }

  public Inode withMode(int newMode) {
    return withOwner(newMode, uid, gid, ctimeMs);
  }

  public Inode withOwner(int newMode, int newUid, int newGid, long nowMs) {
    return withAccess((bits & ~MODE_MASK) | (newMode & MODE_MASK), newUid, newGid, nowMs);
  }

  private Inode withAccess(int bits, int uid, int gid, long ctimeMs) {
    return new Inode(
        id, type, bits, uid, gid, size, links, atimeMs, mtimeMs, ctimeMs, parent, target, atimeNs,
        mtimeNs, device);
  }

  public Inode withTimes(long newAtimeMs, int newAtimeNs, long newMtimeMs, int newMtimeNs) {
    return withLinksAndTimes(links, newAtimeMs, newAtimeNs, newMtimeMs, newMtimeNs, ctimeMs);
  }

  private Inode withLinksAndTimes(
      int links, long atimeMs, int atimeNs, long mtimeMs, int mtimeNs, long ctimeMs) {
    return new Inode(
        id, type, bits, uid, gid, size, links, atimeMs, mtimeMs, ctimeMs, parent, target, atimeNs,
        mtimeNs, device);
  }

  /** Dated now, as far as that is wanted. */
  public Inode dated(boolean atime, boolean mtime, long nowMs) {
    return withTimes(
        atime ? nowMs : atimeMs, atime ? 0 : atimeNs, mtime ? nowMs : mtimeMs, mtime ? 0 : mtimeNs);
  }

  public Attributes attributes() {
    return Attributes.newBuilder()
        .setInode(id)
        .setType(type)
        .setMode(isRestricted() ? mode() & ~077 : mode()) // A kernel may check only the mode.
        .setUid(uid)
        .setGid(gid)
        .setSize(size)
        .setLinks(links)
        .setAtimeMs(atimeMs)
        .setMtimeMs(mtimeMs)
        .setCtimeMs(ctimeMs)
        .setAtimeNs(atimeNs)
        .setMtimeNs(mtimeNs)
        .setDevice(isDevice() ? device : 0)
        .setOverwrites(overwrites())
        .setRevivals(revivals())
        .build();
  }

  public static Inode of(Attributes a, long parent, String target) {
    return new Inode(
        a.getInode(),
        a.getType(),
        a.getMode(),
        a.getUid(),
        a.getGid(),
        a.getSize(),
        a.getLinks(),
        a.getAtimeMs(),
        a.getMtimeMs(),
        a.getCtimeMs(),
        parent,
        target,
        a.getAtimeNs(),
        a.getMtimeNs(),
        a.getDevice());
  }
}

package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandInode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Creates single entries of a restore. An existing file stays until its replacement is complete,
 * and a non-empty directory is renamed, never deleted. Symbolic links are not followed.
 * Thread-safe.
 */
public final class EntryWriter {

  /** Private modes that no finished entry has in practice, so that a later run knows its own. */
  public static final int UNFINISHED_DIRECTORY = 01700;

  static final int UNFINISHED_FILE = 0200;

  private static final int OWNER_ACCESS = 0700;
  private static final int SET_ID_BITS = 06000;

  /** With up to four bytes each, this leaves space for a suffix in a name of 255 bytes. */
  private static final int DISPLACED_CODE_POINTS = 55;

  /**
   * A directory that is being restored.
   *
   * @param before its attributes before its contents were restored. For one that a batch created,
   *     those of the ancestor whose set-group-ID bit and group it inherits
   * @param wasEmpty none of its entries can have a conflict
   * @param existed it was not created by this run
   */
  public record Directory(
      SandDirectory handle, TreePath path, FileStat before, boolean wasEmpty, boolean existed) {
    public Directory withEntries() {
      return new Directory(handle, path, before, false, existed);
    }
  }

  /** A name in a restored directory. */
  record Location(Directory parent, String name) {
    SandDirectory directory() {
      return parent.handle;
    }

    TreePath path() {
      return parent.path.resolve(name);
    }
  }

  private interface Creator {
    FileStat create(String name) throws IOException;
  }

  /** The existing entries that stay, and count as failures, if they differ from the backup. */
  public enum Keep {
    NONE,
    /** Those that have changed since the restore first started, unless it left them unfinished. */
    NEWER,
    /** All that the restore has not left unfinished. */
    FOREIGN,
    ALL
  }

  private final SandstoreClient client;
  private final Keep keep;
  private final boolean exactModes;
  private final long resumedSinceMs;
  private final RestoreLog log;

  /**
   * @param exactModes an existing path may get a wider mode
   * @param resumedSinceMs when the restore that is being resumed started, or {@code Long.MAX_VALUE}
   */
  public EntryWriter(
      SandstoreClient client, Keep keep, boolean exactModes, long resumedSinceMs, RestoreLog log) {
    this.client = client;
    this.keep = keep;
    this.exactModes = exactModes;
    this.resumedSinceMs = resumedSinceMs;
    this.log = log;
  }

  /** Opens the directory that a backup is restored into. */
  public Directory openTarget(String path, boolean empty, Attributes wanted) throws IOException {
    FileStat old = client.inode(client.openDirectory(path).inode()).stat();
    return reuse(new TreePath(path), old, empty, wanted);
  }

  /** Creates or reuses a directory, which its owner can write until it gets its attributes. */
  Directory createDirectory(Location at, Entry entry) throws IOException {
    FileStat old = existing(at);
    if (old != null && old.isDirectory()) {
      return reuse(at.path(), old, false, entry.metadata().getAttributes());
    } else if (old != null) {
      requireReplaceable(old, entry);
      at.directory().unlink(at.name);
    }
    FileStat created = at.directory().mkdir(at.name, UNFINISHED_DIRECTORY);
    return new Directory(client.directory(created.inode()), at.path(), created, true, false);
  }

  /** Closes a directory as far as the backup's was, before it is filled. */
  private Directory reuse(TreePath path, FileStat old, boolean empty, Attributes wanted)
      throws IOException {
    int mode = (old.mode() & (wanted.getMode() | ~077)) | OWNER_ACCESS;
    if (mode != old.mode()) {
      tryChange(client.inode(old.inode()), AttributeChange.NONE.withMode(mode));
    }
    return new Directory(client.directory(old.inode()), path, old, empty, true);
  }

  /** Gives a directory its attributes, after its contents. */
  void finish(Directory directory, DirectoryEntry entry) throws IOException {
    setAttributes(
        directory.handle.inode(),
        directory.existed
            ? limited(directory.path, directory.before, entry, !directory.wasEmpty)
            : entry);
  }

  /**
   * Returns the attributes for an existing path, which does not become more open.
   *
   * @param keepsOwner it may have entries that the backup's owner has never seen
   */
  private DirectoryEntry limited(
      TreePath path, FileStat old, DirectoryEntry entry, boolean keepsOwner) throws IOException {
    FileStat wanted = stat(entry);
    if (exactModes || old.type() != wanted.type() || old.isSymlink() || isUnfinished(old)) {
      return entry;
    }
    Attributes.Builder result = entry.getAttributes().toBuilder();
    if (keepsOwner) {
      result.setUid(old.uid()).setGid(old.gid());
    }
    int mode = wanted.mode();
    if (old.gid() != wanted.gid()) { // Either group would gain what the other had.
      mode &= ModeLimit.forAnyGroup(keepsOwner ? mode & ~SET_ID_BITS : old.mode() | ~077);
    }
    result.setMode(ModeLimit.noWiderThan(old, mode));
    if (!result.build().equals(entry.getAttributes())) {
      log.warnOfAccess(
          "%s: has owner %d:%d and mode %03o, so that no one gains access; -p restores %d:%d and %03o"
              .formatted(
                  path,
                  result.getUid(),
                  result.getGid(),
                  result.getMode(),
                  wanted.uid(),
                  wanted.gid(),
                  wanted.mode()));
    }
    return entry.toBuilder().setAttributes(result).build();
  }

  private static boolean isUnfinished(FileStat entry) {
    return (entry.mode() & 01777) == (entry.isDirectory() ? UNFINISHED_DIRECTORY : UNFINISHED_FILE);
  }

  /** Returns the file at a location if an earlier run completed it. Its times are set last. */
  @Nullable FileStat findRestored(Location at, DirectoryEntry entry) throws IOException {
    FileStat old = resumedSinceMs == Long.MAX_VALUE ? null : existing(at);
    return old != null && isRestored(old, stat(entry)) ? old : null;
  }

  private boolean isRestored(FileStat old, FileStat wanted) {
    return old.ctimeMs() >= resumedSinceMs && hasAttributes(old, wanted);
  }

  static boolean hasAttributes(FileStat old, FileStat wanted) {
    return old.type() == wanted.type()
        && old.mtime().equals(wanted.mtime())
        && old.atime().equals(wanted.atime())
        && old.size() == wanted.size()
        && old.mode() == wanted.mode()
        && old.uid() == wanted.uid()
        && old.gid() == wanted.gid();
  }

  /** Returns true if a batch can create a file. It needs no request if the directory was empty. */
  boolean allowsBatch(Location at) throws IOException {
    // A batch may not set all attributes. After an interruption, the next run would report its
    // files
    // as conflicts if it keeps existing ones, and files that it replaced would lack their modes.
    return keep != Keep.ALL && existing(at) == null;
  }

  /** Checks that an entry may be created, and returns the attributes to give it afterwards. */
  DirectoryEntry admit(Location at, Entry stored) throws IOException {
    FileStat old = existing(at);
    if (old == null) {
      return stored.metadata();
    }
    requireReplaceable(old, stored);
    return limited(at.path(), old, stored.metadata(), false);
  }

  /** Creates anything but a directory, without its attributes. Call {@link #admit} first. */
  FileStat create(Location at, Entry stored, FileData data) throws IOException {
    DirectoryEntry entry = stored.metadata();
    Attributes attributes = entry.getAttributes();
    FileStat.Type type = stat(entry).type();
    if (type == FileStat.Type.FILE) {
      return createFile(at, stored, data);
    }
    return replace(
        at,
        existing(at),
        name ->
            type == FileStat.Type.SYMLINK
                ? at.directory().symlink(entry.getTarget(), name)
                : at.directory().makeNode(name, type, UNFINISHED_FILE, attributes.getDevice()));
  }

  private FileStat createFile(Location at, Entry entry, FileData data) throws IOException {
    WholeFiles.Condition condition =
        at.parent.wasEmpty || keep == Keep.ALL ? WholeFiles.NOTHING : WholeFiles.ANYTHING;
    byte[] small = data.readIfSmall(entry);
    if (small != null) {
      displaceIfDirectory(at, existing(at));
      return at.directory().publish(at.name, small, UNFINISHED_FILE, condition);
    }
    try (SandFile file = at.directory().createUnnamed(UNFINISHED_FILE)) {
      data.write(entry, file);
      file.fsync();
      displaceIfDirectory(at, existing(at));
      return at.directory().publish(at.name, file, condition);
    }
  }

  void link(long inode, Location at, Entry entry) throws IOException {
    FileStat old = existing(at);
    if (old == null || old.inode() != inode) {
      int mode = admit(at, entry).getAttributes().getMode();
      if (mode != entry.metadata().getAttributes().getMode()) {
        SandInode file = client.inode(inode);
        file.setattr(AttributeChange.NONE.withMode(file.stat().mode() & mode));
      }
      replace(at, old, name -> client.inode(inode).link(at.directory(), name));
    }
  }

  private FileStat replace(Location at, @Nullable FileStat old, Creator creator)
      throws IOException {
    if (old == null) {
      return creator.create(at.name);
    }
    // The same name in every run, so that a resumed restore removes what an interrupted one left.
    String temporary = ".sandstore-restore-%x-%x".formatted(old.inode(), at.name.hashCode());
    Attempts.run(() -> at.directory().unlink(temporary), Errno.ENOENT);
    FileStat created = creator.create(temporary);
    try {
      displaceIfDirectory(at, old);
      at.directory().rename(temporary, at.directory(), at.name, false);
    } catch (PosixException e) {
      Attempts.run(() -> at.directory().unlink(temporary), Errno.ENOENT);
      throw e;
    }
    return created;
  }

  /** A file gets its name with all its data, and has a mode of its own until it has its time. */
  private boolean hasOnlyRestoredData(FileStat old, Entry entry) throws IOException {
    FileStat wanted = stat(entry.metadata());
    if (old.type() != wanted.type() || old.size() != wanted.size()) {
      return false;
    }
    return old.isSymlink()
        ? client.inode(old.inode()).readlink().equals(entry.metadata().getTarget())
        : isUnfinished(old) || old.mtime().equals(wanted.mtime());
  }

  private void requireReplaceable(FileStat old, Entry entry) throws IOException {
    // Replacing one name of a file changes the ctime of its others.
    boolean newer =
        old.ctimeMs() > resumedSinceMs && (!entry.isLinked() || old.mtimeMs() > resumedSinceMs);
    boolean kept =
        switch (keep) {
          case NONE -> false;
          case NEWER -> newer && !hasOnlyRestoredData(old, entry);
          case FOREIGN -> !hasOnlyRestoredData(old, entry);
          case ALL -> true;
        };
    if (kept) {
      throw new PosixException(
          Errno.EEXIST,
          keep == Keep.NEWER
              ? "was changed after this restore first started; restore again to replace it"
              : "exists and differs from the backup; use --overwrite to replace it");
    }
  }

  /** Removes an empty directory, or renames one with contents that the backup does not have. */
  private void displaceIfDirectory(Location at, @Nullable FileStat old) throws IOException {
    if (old == null || !old.isDirectory()) {
      return;
    }
    if (!Attempts.run(() -> at.directory().rmdir(at.name), Errno.ENOTEMPTY)) {
      int kept = Math.min(DISPLACED_CODE_POINTS, at.name.codePointCount(0, at.name.length()));
      String name =
          at.name.substring(0, at.name.offsetByCodePoints(0, kept)) + ".displaced-" + old.inode();
      at.directory().rename(at.name, at.directory(), name, true);
      log.warn(at.path() + ": renamed the non-empty directory at this path to " + name);
    }
  }

  private @Nullable FileStat existing(Location at) throws IOException {
    if (at.parent.wasEmpty) {
      return null;
    }
    return Attempts.get(() -> at.directory().lstat(at.name), Errno.ENOENT).orElse(null);
  }

  /**
   * Sets the owner first, because that clears set-id bits and capabilities, and the times last.
   *
   * @throws PosixException EPERM if the owner cannot be set; the mode, without set-id bits, and the
   *     times are then still set if possible
   */
  void setAttributes(long inode, DirectoryEntry entry) throws IOException {
    SandInode file = client.inode(inode);
    Attributes wanted = entry.getAttributes();
    try {
      if (entry.getXattrsCount() > 0) {
        file.setattr(AttributeChange.NONE.withOwner(wanted.getUid(), wanted.getGid()));
        for (Xattr xattr : entry.getXattrsList()) {
          if (!xattr.getName().equals(RestoreMarker.XATTR)) {
            file.xattrs().set(xattr.getName(), xattr.getValue().toByteArray());
          }
        }
        file.setattr(modeAndTimes(wanted, wanted.getMode()));
      } else {
        file.setattr(
            modeAndTimes(wanted, wanted.getMode()).withOwner(wanted.getUid(), wanted.getGid()));
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.EPERM) {
        throw e;
      }
      tryChange(file, modeAndTimes(wanted, wanted.getMode() & ~SET_ID_BITS));
      throw new PosixException(
          Errno.EPERM, "cannot set the owner or extended attributes: " + e.getMessage());
    }
  }

  /** Changes attributes unless the caller lacks permission. */
  private static void tryChange(SandInode file, AttributeChange change) throws IOException {
    Attempts.run(() -> file.setattr(change), Errno.EPERM, Errno.EACCES);
  }

  private static AttributeChange modeAndTimes(Attributes attributes, int mode) {
    FileStat stat = FromWire.stat(attributes);
    AttributeChange times = AttributeChange.NONE.withAtime(stat.atime()).withMtime(stat.mtime());
    return attributes.getType() == FileType.SYMLINK ? times : times.withMode(mode);
  }

  private static FileStat stat(DirectoryEntry entry) throws PosixException {
    FileType type = entry.getAttributes().getType();
    if (type == FileType.FILE_TYPE_UNKNOWN || type == FileType.UNRECOGNIZED) {
      throw new PosixException(Errno.EOPNOTSUPP, "this release does not support its file type");
    }
    return FromWire.stat(entry.getAttributes());
  }
}

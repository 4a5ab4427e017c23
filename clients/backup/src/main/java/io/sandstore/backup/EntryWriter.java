package io.sandstore.backup;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandInode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Creates single entries of a restore. An existing file stays until its replacement is complete,
 * and a non-empty directory is renamed, never deleted. Symbolic links are not followed.
 * Thread-safe.
 */
final class EntryWriter {

  static final int OWNER_ACCESS = 0700;
  private static final int SET_ID_BITS = 06000;

  /** With up to four bytes each, this leaves space for a suffix in a name of 255 bytes. */
  private static final int DISPLACED_CODE_POINTS = 55;

  /**
   * A directory that is being restored.
   *
   * @param before its attributes before its contents were restored. For one that a batch created,
   *     those of the ancestor whose set-group-ID bit and group it inherits
   * @param wasEmpty none of its entries can have a conflict
   */
  record Directory(SandDirectory handle, TreePath path, FileStat before, boolean wasEmpty) {
    Directory withEntries() {
      return new Directory(handle, path, before, false);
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

  private final SandstoreClient client;
  private final boolean emptyTarget;
  private final boolean keepExisting;
  private final boolean keepForeign;
  private final long resumedSinceMs;
  private final RestoreLog log;

  /**
   * @param emptyTarget no entry can have a conflict
   * @param keepExisting a conflict is an error, and the existing entry stays
   * @param resumedSinceMs when the restore that is being resumed started, or {@code Long.MAX_VALUE}
   */
  EntryWriter(
      SandstoreClient client,
      boolean emptyTarget,
      boolean keepExisting,
      long resumedSinceMs,
      RestoreLog log) {
    this(client, emptyTarget, keepExisting, false, resumedSinceMs, log);
  }

  private EntryWriter(
      SandstoreClient client,
      boolean emptyTarget,
      boolean keepExisting,
      boolean keepForeign,
      long resumedSinceMs,
      RestoreLog log) {
    this.client = client;
    this.emptyTarget = emptyTarget;
    this.keepExisting = keepExisting;
    this.keepForeign = keepForeign;
    this.resumedSinceMs = resumedSinceMs;
    this.log = log;
  }

  /**
   * Returns a writer that keeps the files that were completed since a time of the cluster.
   *
   * @param onlyOwn replace only what an earlier attempt may have left unfinished
   */
  EntryWriter resuming(long sinceMs, boolean onlyOwn) {
    return new EntryWriter(client, false, keepExisting, onlyOwn, sinceMs, log);
  }

  /** Opens the directory that a backup is restored into. */
  Directory openTarget(String path, Attributes wanted) throws IOException {
    SandDirectory handle = client.openDirectory(path);
    FileStat old = client.inode(handle.inode()).stat();
    reportIfWider(() -> path, old, wanted);
    return new Directory(handle, new TreePath(path), old, emptyTarget);
  }

  /** Creates or reuses a directory, which its owner can write until it gets its attributes. */
  Directory createDirectory(Location at, Attributes wanted) throws IOException {
    FileStat old = existing(at);
    if (old == null || !old.isDirectory()) {
      if (old != null) {
        requireReplaceable(old, FromWire.stat(wanted));
        at.directory().unlink(at.name);
      }
      FileStat created = at.directory().mkdir(at.name, OWNER_ACCESS);
      return new Directory(client.directory(created.inode()), at.path(), created, true);
    }
    reportIfWider(at.path()::toString, old, wanted);
    if ((old.mode() & OWNER_ACCESS) != OWNER_ACCESS) {
      tryChange(
          client.inode(old.inode()), AttributeChange.NONE.withMode(old.mode() | OWNER_ACCESS));
    }
    return new Directory(client.directory(old.inode()), at.path(), old, false);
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
    return !keepExisting && existing(at) == null;
  }

  /** Creates anything but a directory, without its attributes. */
  FileStat create(Location at, Entry stored, FileData data) throws IOException {
    DirectoryEntry entry = stored.metadata();
    Attributes attributes = entry.getAttributes();
    FileStat.Type type = stat(entry).type();
    FileStat old = keepExisting || keepForeign ? existing(at) : null;
    if (old != null) {
      requireReplaceable(old, stat(entry));
    }
    if (type == FileStat.Type.FILE) {
      return createFile(at, stored, data);
    }
    return replace(
        at,
        keepExisting || keepForeign ? old : existing(at),
        name ->
            type == FileStat.Type.SYMLINK
                ? at.directory().symlink(entry.getTarget(), name)
                : at.directory().makeNode(name, type, 0600, attributes.getDevice()));
  }

  private FileStat createFile(Location at, Entry entry, FileData data) throws IOException {
    WholeFiles.Condition condition =
        at.parent.wasEmpty || keepExisting ? WholeFiles.NOTHING : WholeFiles.ANYTHING;
    byte[] small = data.readIfSmall(entry);
    if (small != null) {
      prepareToReplace(at, entry);
      return at.directory().publish(at.name, small, 0600, condition);
    }
    try (SandFile file = at.directory().createUnnamed(0600)) {
      data.write(entry, file);
      file.fsync();
      prepareToReplace(at, entry);
      return at.directory().publish(at.name, file, condition);
    }
  }

  private void prepareToReplace(Location at, Entry entry) throws IOException {
    FileStat old = existing(at);
    displaceIfDirectory(at, old);
    if (old != null && old.isFile()) {
      reportIfWider(at.path()::toString, old, entry.metadata().getAttributes());
    }
  }

  /** Logs an entry that predates the restore, if the backup opens it to other users. */
  private void reportIfWider(Supplier<String> path, FileStat old, Attributes wanted) {
    boolean wider =
        (wanted.getMode() & ~old.mode() & 077) != 0
            || wanted.getUid() != old.uid()
            || wanted.getGid() != old.gid();
    if (wider && !emptyTarget && old.ctimeMs() < resumedSinceMs) {
      log.widened(path);
    }
  }

  void link(long inode, Location at) throws IOException {
    FileStat old = existing(at);
    if (old == null || old.inode() != inode) {
      if (old != null && (keepExisting || keepForeign)) {
        requireReplaceable(old, client.inode(inode).stat());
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

  /** A file gets its name with all its data, and is private unless it has its time as well. */
  private static boolean mayBeUnfinished(FileStat old, FileStat wanted) {
    return old.type() == wanted.type()
        && old.size() == wanted.size()
        && (old.isSymlink() || (old.mode() & ~0600) == 0 || old.mtimeMs() == wanted.mtimeMs());
  }

  private void requireReplaceable(FileStat old, FileStat wanted) throws PosixException {
    if (keepExisting || (keepForeign && !mayBeUnfinished(old, wanted))) {
      throw new PosixException(
          Errno.EEXIST, "exists and differs from the backup; use --overwrite to replace it");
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

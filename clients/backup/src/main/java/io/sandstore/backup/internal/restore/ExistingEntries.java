package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.restore.RestoredDirectory.Name;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.write.Existing;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a restore does with the entries that its target has: which of them an earlier run
 * has completed, which may be replaced, and how open they may become. Thread-safe.
 */
public final class ExistingEntries {

  /** Private modes that no finished entry has in practice, so that a later run knows its own. */
  public static final int UNFINISHED_DIRECTORY = 01700;

  static final int UNFINISHED_FILE = 0200;

  static final int OWNER_ACCESS = 0700;

  /**
   * The terms on which an entry is created.
   *
   * @param metadata has the attributes to give it afterwards
   */
  record Admitted(Existing policy, DirectoryEntry metadata) {}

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
  private final Optional<Undo> undo;
  private final RestoreLog log;

  /**
   * @param exactModes an existing path may get a wider mode
   * @param resumedSinceMs when the restore that is being resumed started, or {@code Long.MAX_VALUE}
   * @param undo the snapshot of the target, if one was taken; files that it lacks are kept
   */
  public ExistingEntries(
      SandstoreClient client,
      Keep keep,
      boolean exactModes,
      long resumedSinceMs,
      Optional<Undo> undo,
      RestoreLog log) {
    this.client = client;
    this.keep = keep;
    this.exactModes = exactModes;
    this.resumedSinceMs = resumedSinceMs;
    this.undo = undo;
    this.log = log;
  }

  /** Returns these rules for a target in which this restore has written files since a time. */
  ExistingEntries writtenSince(long timeMs) {
    return new ExistingEntries(
        client, keep, exactModes, Math.min(resumedSinceMs, timeMs), undo, log);
  }

  /** Opens the directory that a backup is restored into. */
  public RestoredDirectory openTarget(String path, boolean empty, Attributes wanted)
      throws IOException {
    FileStat old = client.inode(client.openDirectory(path).inode()).stat();
    return reuse(new TreePath(path), old, empty, wanted);
  }

  /** Closes a directory as far as the backup's was, before it is filled. */
  RestoredDirectory reuse(TreePath path, FileStat old, boolean empty, Attributes wanted)
      throws IOException {
    int mode = (old.mode() & (wanted.getMode() | ~077)) | OWNER_ACCESS;
    if (mode != old.mode()) {
      AttributeChange change = AttributeChange.NONE.withMode(mode);
      Attempts.run(() -> client.inode(old.inode()).setattr(change), Errno.EPERM, Errno.EACCES);
    }
    return new RestoredDirectory(client.directory(old.inode()), path, old, empty, true);
  }

  /** Returns the attributes to give a directory after its contents. */
  DirectoryEntry finalAttributes(RestoredDirectory directory, DirectoryEntry entry)
      throws IOException {
    return directory.existed()
        ? limited(directory.path(), directory.before(), entry, !directory.wasEmpty())
        : entry;
  }

  /**
   * Returns the attributes for an existing path, which does not become more open.
   *
   * @param keepsOwner it may have entries that the backup's owner has never seen
   */
  private DirectoryEntry limited(
      TreePath path, FileStat old, DirectoryEntry entry, boolean keepsOwner) throws IOException {
    FileStat wanted = StoredMetadata.stat(entry);
    if (exactModes || old.type() != wanted.type() || old.isSymlink() || isUnfinished(old)) {
      return entry;
    }
    Attributes.Builder result = entry.getAttributes().toBuilder();
    if (keepsOwner) {
      result.setUid(old.uid()).setGid(old.gid());
    }
    int mode = wanted.mode();
    if (old.gid() != wanted.gid()) { // Either group would gain what the other had.
      mode &=
          ModeLimit.forAnyGroup(keepsOwner ? mode & ~NewAttributes.SET_ID_BITS : old.mode() | ~077);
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

  static boolean isUnfinished(FileStat entry) {
    return (entry.mode() & 01777) == (entry.isDirectory() ? UNFINISHED_DIRECTORY : UNFINISHED_FILE);
  }

  /** Returns the file at a location if an earlier run completed it. Its times are set last. */
  @Nullable FileStat findRestored(Name at, DirectoryEntry entry) throws IOException {
    FileStat old = resumedSinceMs == Long.MAX_VALUE ? null : find(at);
    return old != null && isRestored(old, StoredMetadata.stat(entry)) ? old : null;
  }

  private boolean isRestored(FileStat old, FileStat wanted) {
    return old.ctimeMs() >= resumedSinceMs
        && old.type() == wanted.type()
        && old.mtime().equals(wanted.mtime())
        && old.atime().equals(wanted.atime())
        && old.size() == wanted.size()
        && old.mode() == wanted.mode()
        && old.uid() == wanted.uid()
        && old.gid() == wanted.gid();
  }

  /** Returns true if a batch can create a file. It needs no request if the directory was empty. */
  boolean allowsBatch(Name at) throws IOException {
    // A batch may not set all attributes. After an interruption, the next run would report its
    // files as conflicts if it keeps existing ones, and files that it replaced would lack their
    // modes.
    return keep != Keep.ALL && find(at) == null;
  }

  /**
   * Checks that an entry may be created.
   *
   * @param old the result of {@link #find}
   * @throws PosixException EEXIST if the old entry must stay
   */
  Admitted admit(Name at, @Nullable FileStat old, Entry stored) throws IOException {
    Existing replace =
        new Existing.Replace(
            old,
            undo.isPresent(),
            name ->
                log.warn(at.path() + ": renamed the non-empty directory at this path to " + name));
    if (old == null) {
      boolean exclusive = at.parent().wasEmpty() || keep == Keep.ALL;
      return new Admitted(exclusive ? Existing.KEEP : replace, stored.metadata());
    }
    requireReplaceable(old, stored);
    if (undo.isPresent() && !isSaved(undo.get(), at, old) && !hasOnlyRestoredData(old, stored)) {
      throw new PosixException(
          Errno.EEXIST, "was written during this restore; restore again to replace it");
    }
    return new Admitted(replace, limited(at.path(), old, stored.metadata(), false));
  }

  /** Returns true if replacing an entry loses no data, because a snapshot has it. */
  private boolean isSaved(Undo snapshot, Name at, FileStat old) throws IOException {
    if (old.isDirectory() || old.ctimeMs() < snapshot.time().toEpochMilli()) {
      return true; // A directory with entries is only renamed.
    }
    // The ctime also changes when the restore replaces another name of the file.
    List<String> names = TreePath.names(at.path().toString());
    List<String> below = names.subList(TreePath.names(snapshot.directory()).size(), names.size());
    String path =
        Snapshots.path(snapshot.directory(), snapshot.snapshot()) + "/" + String.join("/", below);
    return Attempts.get(() -> client.lstat(path), Errno.ENOENT, Errno.ENOTDIR)
        .filter(saved -> saved.size() == old.size() && saved.mtime().equals(old.mtime()))
        .isPresent();
  }

  /** A file gets its name with all its data, and has a mode of its own until it has its time. */
  boolean hasOnlyRestoredData(FileStat old, Entry entry) throws IOException {
    FileStat wanted = StoredMetadata.stat(entry.metadata());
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

  /** Returns the entry that has a name, or null. A symbolic link is not followed. */
  @Nullable FileStat find(Name at) throws IOException {
    if (at.parent().wasEmpty()) {
      return null;
    }
    return Attempts.get(() -> at.parent().handle().lstat(at.name()), Errno.ENOENT).orElse(null);
  }
}

package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandInode;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Xattr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Removes the entries that a restore has written for one snapshot and that the next tree does not
 * share. A file that someone has changed stays, and a directory that stays is unfinished again.
 */
final class TreeRemoval implements Manifest.Visitor<TreeRemoval.Directory> {
  private static final int PENDING_MAX = 1024;

  record Directory(@Nullable SandDirectory parent, SandDirectory handle, TreePath path) {}

  private record File(Directory in, Entry entry) {}

  private final RestoreParts parts;
  private final ExistingEntries existing;
  private final Identity caller;
  private final List<File> pending = new ArrayList<>();

  TreeRemoval(RestoreParts parts, ExistingEntries existing) throws IOException {
    this.parts = parts;
    this.existing = existing;
    this.caller = parts.client.effectiveIdentity();
  }

  void run(Manifest entries, RestoredDirectory top) throws IOException, InterruptedException {
    reset(top.handle().inode(), entries.root());
    entries.walk(parts.repository, new Directory(null, top.handle(), top.path()), this);
  }

  private void reset(long inode, Entry stored) throws IOException {
    SandInode directory = parts.client.inode(inode);
    AttributeChange closed = AttributeChange.NONE.withMode(ExistingEntries.UNFINISHED_DIRECTORY);
    directory.setattr(closed.withOwner(caller.uid(), caller.gid()));
    for (Xattr xattr : stored.metadata().getXattrsList()) {
      Attempts.run(() -> directory.xattrs().remove(xattr.getName()), Errno.ENODATA, Errno.EPERM);
    }
  }

  private static @Nullable FileStat find(Directory in, Entry entry) throws IOException {
    return Attempts.get(() -> in.handle.lstat(entry.name()), Errno.ENOENT).orElse(null);
  }

  @Override
  public @Nullable Directory enter(Directory parent, Entry directory) throws IOException {
    TreePath path = parent.path.resolve(directory.name());
    try {
      FileStat found = find(parent, directory);
      if (found != null && found.isDirectory()) {
        reset(found.inode(), directory);
        return new Directory(parent.handle, parts.client.directory(found.inode()), path);
      }
    } catch (PosixException e) {
      parts.log.failOrThrow(path.toString(), e);
    }
    return null;
  }

  @Override
  public void file(Directory parent, Entry file) throws IOException, InterruptedException {
    pending.add(new File(parent, file));
    if (pending.size() == PENDING_MAX) {
      flush();
    }
  }

  private void flush() throws IOException, InterruptedException {
    parts.parallel.untilFailure(pending, this::remove);
    pending.clear();
  }

  private void remove(File file) throws IOException {
    try {
      FileStat found = find(file.in, file.entry);
      if (found != null && existing.hasOnlyRestoredData(found, file.entry)) {
        file.in.handle.unlink(file.entry.name());
      }
    } catch (PosixException e) {
      parts.log.failOrThrow(file.in.path.resolve(file.entry.name()).toString(), e);
    }
  }

  /** An empty directory that the next tree has as well is created again. */
  @Override
  public void leave(Directory directory, Entry entry) throws IOException, InterruptedException {
    flush();
    SandDirectory parent = directory.parent;
    try {
      if (parent != null) {
        Attempts.run(() -> parent.rmdir(entry.name()), Errno.ENOTEMPTY);
      }
    } catch (PosixException e) {
      parts.log.failOrThrow(directory.path.toString(), e);
    }
  }

  @Override
  public void damaged(Directory directory, DamagedBackupException error) {
    // These entries were never written.
  }
}

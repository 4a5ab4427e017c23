package io.sandstore.trees.write;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandInode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.EntryName;
import io.sandstore.client.internal.tree.NewAttributes;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Creates the entries of a copy, restore or undelete in a cluster, one at a time. It applies the
 * policy for an {@link Existing} entry, and sets the {@link NewAttributes}. A file has them before
 * it gets its name, unless it is overwritten. {@link TreeBatch} and {@link FileBatches} create many
 * entries with one command. Thread-safe.
 */
public final class TreeWriter {
  /** With up to four bytes each, this leaves space for a suffix in a name of 255 bytes. */
  private static final int DISPLACED_CODE_POINTS = 55;

  private interface Creator {
    FileStat create(String path) throws IOException;
  }

  private final SandstoreClient client;

  public TreeWriter(SandstoreClient client) {
    this.client = client;
  }

  /**
   * Creates anything but a regular file.
   *
   * @return its state before it got its attributes
   */
  public FileStat create(NewEntry entry) throws IOException {
    SandDirectory parent = entry.at().directory();
    Creator creator =
        switch (entry.type()) {
          case FILE -> throw new IllegalArgumentException("a regular file needs contents");
          case DIRECTORY -> path -> parent.mkdir(path, entry.mode());
          case SYMLINK -> path -> parent.symlink(entry.linkTarget(), path);
          default -> path -> parent.makeNode(path, entry.type(), entry.mode(), entry.device());
        };
    FileStat created =
        place(entry.at(), entry.existing(), entry.type() == FileStat.Type.DIRECTORY, creator);
    setAttributes(created.inode(), entry.attributes());
    return created;
  }

  /** Gives a file another name. */
  public void link(long inode, EntryName at, Existing existing) throws IOException {
    place(at, existing, false, path -> client.inode(inode).link(at.directory(), path));
  }

  /** Writes a regular file, and returns its inode. */
  public long write(NewEntry file, AtomicFile.Content content) throws IOException {
    if (file.existing() instanceof Existing.Overwrite policy) {
      return overwrite(file, policy, content);
    }
    AtomicFile.Content thenDisplace =
        out -> {
          content.writeTo(out);
          if (file.existing() instanceof Existing.Replace policy && isDirectory(policy.old())) {
            out.fsync();
            displace(file.at(), policy);
          }
        };
    try {
      return atomicFile(file).write(thenDisplace).inode();
    } catch (PosixException e) {
      boolean kept = file.existing() instanceof Existing.Keep && e.errno() == Errno.EISDIR;
      throw kept ? new PosixException(Errno.EEXIST, file.at().path() + " exists") : e;
    }
  }

  /** Likewise. A small file without attributes takes one command, which others can share. */
  public long write(NewEntry file, byte[] bytes) throws IOException {
    if (file.existing() instanceof Existing.Overwrite) {
      return write(file, out -> out.write(ByteBuffer.wrap(bytes)));
    } else if (file.existing() instanceof Existing.Replace policy) {
      displace(file.at(), policy);
    }
    return atomicFile(file).write(bytes).inode();
  }

  /** Returns the publisher of a file whose contents the caller keeps across attempts. */
  public AtomicFile atomicFile(NewEntry file) {
    AtomicFile atomic =
        new AtomicFile(client, file.at()).mode(file.mode()).attributes(file.attributes());
    return switch (file.existing()) {
      case Existing.Keep _ -> atomic.exclusive();
      case Existing.Update policy -> atomic.replacing(policy.old()).keepingBits(policy.keptBits());
      case Existing.Replace policy when policy.onlyOld() -> {
        FileStat old = policy.old();
        yield old == null || old.isDirectory() ? atomic.exclusive() : atomic.ifUnchanged(old);
      }
      case Existing.Replace _ -> atomic;
      case Existing.Overwrite _ ->
          throw new IllegalArgumentException("a write in place is not atomic");
    };
  }

  /** See {@link NewAttributes#applyTo}. A directory must have its contents already. */
  public Optional<PosixException> setAttributes(long inode, NewAttributes attributes)
      throws IOException {
    SandInode entry = client.inode(inode);
    return attributes.applyTo(entry::setattr, entry.xattrs());
  }

  /** Closes the old file before it gets the new contents. */
  private static long overwrite(
      NewEntry file, Existing.Overwrite policy, AtomicFile.Content content) throws IOException {
    EntryName at = file.at();
    FileStat old = policy.old();
    if (old != null && old.isFile() && (old.mode() & ~policy.keptBits() & 077) != 0) {
      int mode = old.mode() & (policy.keptBits() | 0700);
      at.directory().setattr(at.path(), AttributeChange.NONE.withMode(mode));
    }
    Set<OpenFlag> flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
    try (SandFile out = at.directory().open(at.path(), flags, file.mode())) {
      content.writeTo(out);
      out.fsync();
      file.attributes().applyTo(out::setattr, out.xattrs());
      return out.inode();
    }
  }

  private static FileStat place(EntryName at, Existing existing, boolean directory, Creator creator)
      throws IOException {
    switch (existing) {
      case Existing.Keep _ -> {}
      case Existing.Update _ -> unlink(at, at.path());
      case Existing.Replace policy -> {
        FileStat old = policy.old();
        if (old != null && !directory) {
          return createAndRename(at, old, policy, creator);
        } else if (old != null) {
          unlink(at, at.path()); // No rename can replace a file with a directory.
        }
      }
      case Existing.Overwrite _ ->
          throw new IllegalArgumentException("only a regular file is written in place");
    }
    return creator.create(at.path());
  }

  private static FileStat createAndRename(
      EntryName at, FileStat old, Existing.Replace policy, Creator creator) throws IOException {
    // The same name in every run, so that a resumed one removes what an interrupted one left.
    String temporary =
        at.sibling(".sandstore-restore-%x-%x".formatted(old.inode(), at.name().hashCode()));
    unlink(at, temporary);
    FileStat created = creator.create(temporary);
    try {
      displace(at, policy);
      at.directory().rename(temporary, at.directory(), at.path(), false);
    } catch (PosixException e) {
      unlink(at, temporary);
      throw e;
    }
    return created;
  }

  /** Removes an empty directory that has the name, or renames one with contents. */
  private static void displace(EntryName at, Existing.Replace policy) throws IOException {
    FileStat old = policy.old();
    if (old == null
        || !old.isDirectory()
        || Attempts.run(() -> at.directory().rmdir(at.path()), Errno.ENOTEMPTY)) {
      return;
    }
    String name = at.name();
    int kept = Math.min(DISPLACED_CODE_POINTS, name.codePointCount(0, name.length()));
    String other =
        name.substring(0, name.offsetByCodePoints(0, kept)) + ".displaced-" + old.inode();
    at.directory().rename(at.path(), at.directory(), at.sibling(other), true);
    policy.displaced().accept(other);
  }

  private static boolean isDirectory(@Nullable FileStat entry) {
    return entry != null && entry.isDirectory();
  }

  private static void unlink(EntryName at, String path) throws IOException {
    Attempts.run(() -> at.directory().unlink(path), Errno.ENOENT);
  }
}

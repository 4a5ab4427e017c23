package io.sandstore.s3.internal.store;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.client.WholeFiles.Condition;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Handles objects whose plain name a directory needs. Such an object moves to its {@link
 * KeyNames#besideDirectory second name}, and later back again. If both names have a file, the one
 * with the plain name is the object.
 */
record SecondNames(SandstoreClient client, WholeFiles files) {

  /** How often a reader follows an object that keeps moving. */
  private static final int MOVES_MAX = 4;

  /** The errors for a file that another request has replaced or moved. */
  private static final Errnos OVERTAKEN =
      Errnos.MISSING.or(Errno.EEXIST, Errno.EPERM, Errno.EISDIR);

  /** The errors after which an object stays where it is, and remains readable there. */
  private static final Errnos IMMOVABLE =
      OVERTAKEN.or(Errno.EACCES, Errno.EROFS, Errno.ENOSPC, Errno.EDQUOT, Errno.EXDEV);

  interface Reader<T> {
    /** Returns empty if the path leads to no regular file. */
    Optional<T> read(String path) throws IOException;
  }

  /** Reads an object under the name that it has. One that has its plain name costs one read. */
  <T> Optional<T> read(String plain, String beside, Reader<T> reader) throws IOException {
    Optional<T> found = reader.read(plain);
    if (found.isPresent() || plain.equals(beside)) {
      return found;
    }
    // The object may move back between two lookups, so one query checks both names.
    for (int move = 0; move < MOVES_MAX; move++) {
      List<String> paths =
          Errnos.MISSING.get(() -> files.possibleFiles(List.of(plain, beside))).orElse(List.of());
      if (paths.isEmpty()) {
        break;
      }
      for (String path : paths) {
        found = reader.read(path);
        if (found.isPresent()) {
          return found;
        }
      }
    }
    return Optional.empty();
  }

  /** Frees a name for a directory, unless a concurrent request changes it first. */
  void moveBeside(String directory, String name) throws IOException {
    KeyDirectories directories = new KeyDirectories(client, files);
    String plain = directory + "/" + name;
    List<String> names = KeyNames.besideDirectory(name);
    String beside = directory + "/" + String.join("/", names);
    Optional<FileStat> found = lstat(plain);
    if (found.isEmpty() || found.get().isDirectory()) {
      return;
    }
    if (!found.get().isFile()) {
      throw S3Error.CONFLICT.with(
          "a prefix of the key is a symbolic link or a special file, not a directory");
    }
    directories.create(directory, names.subList(0, names.size() - 1));
    Errnos.MISSING.or(Errno.EEXIST).tolerate(() -> files.move(plain, beside, true));
  }

  /**
   * Gives an object its plain name if that is free, or removes an older version that a file there
   * hides. Does nothing if the caller may not.
   */
  void restore(String directory, String name) throws IOException {
    if (KeyNames.isMarked(name)) {
      return;
    }
    String plain = directory + "/" + name;
    List<String> names = KeyNames.besideDirectory(name);
    String beside = directory + "/" + String.join("/", names);
    IMMOVABLE.tolerate(
        () -> {
          Optional<FileStat> second = lstat(beside).filter(FileStat::isFile);
          if (second.isEmpty()) {
            return;
          }
          Optional<FileStat> first = lstat(plain);
          if (first.isEmpty()) {
            files.move(beside, plain, false);
          } else if (first.get().isFile() && first.get().inode() != second.get().inode()) {
            files.unlink(beside, new Condition.Unchanged(second.get()));
          }
          new KeyDirectories(client, files).prune(directory, names.subList(0, names.size() - 1));
        });
  }

  /**
   * Unlinks a file, and first the older object that it hides under its second name.
   *
   * @return false if a concurrent request has moved the file to that name
   */
  boolean unlink(String path, FileStat file, long overwrites, String beside) throws IOException {
    WholeFiles exact = files.expectingOverwrites(overwrites);
    if (path.equals(beside)) {
      exact.unlink(path, new Condition.Unchanged(file));
      return true;
    }
    Optional<FileStat> hidden = lstat(beside);
    if (hidden.isPresent()) {
      if (!isNamed(path, file)) {
        throw new PosixException(Errno.EEXIST, path + " has changed"); // the other may be newer
      }
      files.unlink(beside, new Condition.Unchanged(hidden.get()));
    }
    exact.unlink(path, new Condition.Unchanged(file));
    return !isNamed(beside, file);
  }

  private boolean isNamed(String path, FileStat file) throws IOException {
    return lstat(path).filter(found -> found.inode() == file.inode()).isPresent();
  }

  private Optional<FileStat> lstat(String path) throws IOException {
    return Errnos.MISSING.get(() -> client.lstat(path));
  }
}

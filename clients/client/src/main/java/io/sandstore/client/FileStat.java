package io.sandstore.client;

import java.time.Instant;

/**
 * What stat(2) tells. Times are milliseconds since 1970, and what they have beyond that in
 * nanoseconds, 0 to 999,999; {@link #atime}, {@link #mtime} and {@link #ctime} are both together.
 *
 * @param size bytes of a file, length of a symbolic link's target
 * @param mode permission bits; see {@link SandstoreClient#as}
 * @param links names of a file; of a directory, directories in it and 2
 * @param device number of a character or block device, else 0
 */
public record FileStat(
    long inode,
    Type type,
    int mode,
    int uid,
    int gid,
    long size,
    int links,
    long atimeMs,
    long mtimeMs,
    long ctimeMs,
    int atimeNs,
    int mtimeNs,
    int ctimeNs,
    long device) {

  /** Kinds of files. */
  public enum Type {
    FILE,
    DIRECTORY,
    SYMLINK,
    FIFO,
    SOCKET,
    CHARACTER_DEVICE,
    BLOCK_DEVICE
  }

  public boolean isDirectory() {
    return type == Type.DIRECTORY;
  }

  public boolean isFile() {
    return type == Type.FILE;
  }

  public boolean isSymlink() {
    return type == Type.SYMLINK;
  }

  /** Returns the permissions and the type, as {@code st_mode} has them on Linux. */
  public int unixMode() {
    int kind =
        switch (type) {
          case FILE -> 0100000;
          case DIRECTORY -> 0040000;
          case SYMLINK -> 0120000;
          case FIFO -> 0010000;
          case SOCKET -> 0140000;
          case CHARACTER_DEVICE -> 0020000;
          case BLOCK_DEVICE -> 0060000;
        };
    return kind | (mode & 07777);
  }

  public Instant atime() {
    return Instant.ofEpochMilli(atimeMs).plusNanos(atimeNs);
  }

  public Instant mtime() {
    return Instant.ofEpochMilli(mtimeMs).plusNanos(mtimeNs);
  }

  public Instant ctime() {
    return Instant.ofEpochMilli(ctimeMs).plusNanos(ctimeNs);
  }
}

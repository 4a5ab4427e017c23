package io.sandstore.trees.write;

import io.sandstore.client.FileStat;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The policy for the entry that has the name of a new one. In each, {@code old} is the entry that
 * the caller has found there, or null.
 */
public sealed interface Existing {
  Existing KEEP = new Keep();

  /** It stays, and the write fails with EEXIST. */
  record Keep() implements Existing {}

  /**
   * A file replaces it atomically, and inherits the owner, mode and users' extended attributes of
   * an old file, except for those that the new entry sets. Any other type follows an unlink. A
   * directory stays, and the write fails.
   *
   * @param keptBits the mode bits that can be inherited
   */
  record Update(@Nullable FileStat old, int keptBits) implements Existing {}

  /**
   * A file is written into it, through a symbolic link, so an interruption leaves it partly
   * written. Only for files.
   *
   * @param keptBits the mode bits of the group and the others that an old file keeps
   */
  record Overwrite(@Nullable FileStat old, int keptBits) implements Existing {}

  /**
   * It stays until the new entry is complete, which inherits nothing. A directory with contents is
   * renamed, never deleted.
   *
   * @param onlyOld a regular file fails with EEXIST or ENOENT instead of replacing anything but
   *     this version of {@code old}
   * @param displaced receives the new name of such a directory
   */
  record Replace(@Nullable FileStat old, boolean onlyOld, Consumer<String> displaced)
      implements Existing {}
}

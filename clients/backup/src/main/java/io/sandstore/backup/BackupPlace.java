package io.sandstore.backup;

import java.io.IOException;
import java.util.NavigableMap;

/** Where backups lie: files with names of two parts, written once and as a whole. */
public interface BackupPlace {

  /** Names of the files in a folder, in their order, each with its size; none if it is missing. */
  NavigableMap<String, Long> list(String folder) throws IOException;

  /**
   * Keeps a file. It is durable and whole when this returns; if it does not return, the file is
   * there whole or not at all.
   *
   * @param length how many of the bytes, from the first on
   */
  void put(String name, byte[] bytes, int length) throws IOException;

  /**
   * A part of a file.
   *
   * @throws DamagedBackupException if the file is missing or ends before
   */
  byte[] read(String name, long offset, int length) throws IOException;

  /** Returns true if {@link #delete} is implemented, which locking and pruning need. */
  default boolean supportsDelete() {
    return false;
  }

  /** Deletes a file durably. A missing file is not an error. */
  default void delete(String name) throws IOException {
    throw new IOException("cannot delete " + name + ": this repository does not support deletion");
  }
}

package io.sandstore.host.internal;

import io.sandstore.host.DiskFile;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/**
 * A flat directory for data that may be lost, which several processes can share. Nothing in it is
 * durable. Thread-safe.
 */
public interface ScratchDirectory extends Closeable {

  /** Opens a directory, and creates it if it is missing. */
  interface Source {
    /**
     * @throws IllegalArgumentException if another user could read or replace its files
     */
    ScratchDirectory open() throws IOException;
  }

  /** Opens a file for reading and writing. Fails for a symbolic link. */
  DiskFile open(String name, boolean create) throws IOException;

  List<String> list() throws IOException;

  /** Removes a file if it exists. */
  void delete(String name) throws IOException;

  /** Waits for an advisory lock that excludes other processes. Closing the result releases it. */
  Closeable lock() throws IOException;

  long freeBytes() throws IOException;

  long totalBytes() throws IOException;
}

package io.sandstore.host;

import io.sandstore.wire.DiskShare;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A directory of files. Paths are relative with '/' between components; parents are made on demand.
 *
 * <p>Durability is explicit, as on POSIX: bytes are durable after {@link DiskFile#force}, and the
 * names in a directory (creation, removal, rename) after {@link #forceDirectory}. A failed force
 * leaves the disk in an unknown state: the caller must end the process, never try again.
 *
 * <p>What makes something new (a file, a directory, more bytes) throws {@link NoRoomException} when
 * that runs out; reading, overwriting and removing what is there needs no room but a descriptor.
 */
public interface Disk {

  /** Opens a file for reading and writing; makes it if {@code create}. */
  DiskFile open(String path, boolean create) throws IOException;

  /**
   * Opens a file for appends that are forced one by one. Where the system can do that, writes of
   * {@link DiskFile#wholeBlocks whole blocks} go past its cache, which takes a third of the time.
   */
  DiskFile openDirect(String path, boolean create) throws IOException;

  /**
   * Opens a file for reading from the device, without using or filling the page cache. Where the
   * file system cannot do that, reads go through the cache.
   */
  default DiskFile openUncached(String path) throws IOException {
    return open(path, false);
  }

  /**
   * Starts to load a range of a file into the page cache. Reading that range then causes no
   * read-ahead beyond it. This is only a hint.
   */
  default void willRead(String path, long position, int length) {}

  /**
   * Makes a new file of a size, which reads as zeros, with room on the disk for all of it. Nothing
   * of it is left if there is none.
   */
  default void allocate(String path, int bytes) throws IOException {
    try (DiskFile file = open(path, true)) {
      ByteBuffer zeros = ByteBuffer.allocate(Math.min(bytes, 1 << 20));
      for (int at = 0; at < bytes; at += zeros.limit()) {
        file.write(zeros.clear().limit(Math.min(bytes - at, zeros.capacity())), at);
      }
    } catch (IOException e) {
      delete(path);
      throw e;
    }
  }

  /** Names directly in a directory, sorted; empty if there is no such directory. */
  List<String> list(String directory) throws IOException;

  boolean exists(String path);

  /** Removes a file if it is there. */
  void delete(String path) throws IOException;

  /** Moves a file over another, atomically, within this disk. */
  void rename(String from, String to) throws IOException;

  /** Makes the names in a directory durable. */
  void forceDirectory(String directory) throws IOException;

  /** Lets parents be created again after another program may have removed them. */
  default void forgetDirectories() {}

  /** Makes everything written to this disk so far durable. */
  void forceAll() throws IOException;

  long freeBytes() throws IOException;

  long totalBytes() throws IOException;

  /** Returns an id that is equal for disks on the same file system; empty if unknown. */
  default String id() {
    return "";
  }

  /** Returns the directory for libraries that do their own I/O; empty for a simulated disk. */
  default Optional<Path> directory() {
    return Optional.empty();
  }

  /** Returns the free bytes of the file system that a limit hides from {@link #freeBytes}. */
  default long withheldBytes() throws IOException {
    return 0;
  }

  /**
   * Returns the figures by which several users divide the file system.
   *
   * @param storeFreeBytes of the block store on this disk, including unused space in its files
   */
  default DiskShare share(long storeFreeBytes) throws IOException {
    return DiskShare.newBuilder()
        .setTotalBytes(totalBytes())
        .setAllocatedFreeBytes(Math.max(0, storeFreeBytes - freeBytes()))
        .build();
  }

  /** Returns the space that a file or a directory tree takes; 0 if it does not exist. */
  default long usedBytes(String path) throws IOException {
    throw new IOException("this disk cannot measure the size of " + path);
  }

  /** Returns false if an absolute path of this machine is known to be on another file system. */
  default boolean sharesSpaceWith(String absolutePath) {
    return true;
  }

  /** Returns the inodes of the file system; {@link Long#MAX_VALUE} if it has no fixed number. */
  default long totalFiles() throws IOException {
    return Long.MAX_VALUE;
  }

  /** How many files more there may be; {@link Long#MAX_VALUE} where nobody counts. */
  default long freeFiles() throws IOException {
    return Long.MAX_VALUE;
  }
}

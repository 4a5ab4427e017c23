package io.sandstore.component;

import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;

/**
 * Stores one node's blocks: byte strings of 1 to {@link #BLOCK_BYTES_MAX} bytes under positive ids.
 * A profile selects it with {@code blocks = NAME}.
 *
 * <p>The bytes contain checksums, so a medium need not detect corruption. A block that is missing,
 * unreadable or corrupt is repaired from another node.
 *
 * <p>Many virtual threads call a medium concurrently. Two calls of {@link #write} for one id never
 * overlap, nor do two calls of {@link #sync}. A read that overlaps a write or delete of its id may
 * return any bytes, or fail. Buffers may be direct or read-only, and are valid only during a call.
 * Use {@code ReentrantLock} for a lock that is held during I/O: the simulator cannot switch threads
 * inside {@code synchronized}.
 */
public interface BlockMedium extends Closeable {

  /** The largest block, with its checksums. */
  int BLOCK_BYTES_MAX = 5 << 20;

  /** Opens a medium. */
  interface Provider extends Component {

    /**
     * Returns the version of the stored format. A node does not start on data of another version,
     * nor join nodes that have one. Keep it for as long as the medium reads all its earlier data.
     */
    int formatVersion();

    /**
     * Opens the medium and recovers it from a crash. The first call finds nothing stored. It must
     * succeed also if its files are corrupt or unreadable, so that their blocks can be repaired.
     *
     * <p>Keep files below {@code blocks/} on the disk, and take threads and time from the host. The
     * simulator replaces both to inject crashes, and cannot check a medium that bypasses them.
     *
     * <p>For a node's capacity limit to count a file correctly, change its size from one thread at
     * a time, and only after opening it with {@code create}.
     *
     * @param disk one of the node's disks, which may also hold its log. Each gets its own medium
     * @param options a value for each of {@link #options}, by name
     * @throws IOException to stop the node
     */
    BlockMedium open(Host host, Disk disk, Map<String, String> options) throws IOException;
  }

  /** The size of a medium, and how many more bytes it can store. */
  record Space(long totalBytes, long freeBytes) {}

  /**
   * Stores the buffer's remaining bytes. They are readable when this returns, and durable after the
   * next {@link #sync}. A crash before that may leave a new block missing or corrupt.
   *
   * <p>If the id exists, this replaces it atomically: a crash or an exception leaves the old bytes
   * or the new ones.
   *
   * @throws io.sandstore.host.NoRoomException if the medium is full; it must remain usable
   */
  void write(long id, ByteBuffer bytes) throws IOException;

  /**
   * Makes every write of this instance durable that returned before this call, also against a power
   * loss. A block that was deleted meanwhile needs nothing. Clients are acknowledged when this
   * returns.
   *
   * @throws IOException if that is not certain; the node then halts, or gives up that disk
   */
  void sync() throws IOException;

  /**
   * Copies a block's bytes from {@code offset} into the buffer, until it is full or the block ends,
   * and advances the buffer's position. The buffer may be empty.
   *
   * @return the number of bytes, which is 0 at or past the end; or -1 if the id does not exist
   * @throws IOException if the bytes are unreadable; the replica then counts as corrupt. Unchecked
   *     exceptions and {@link io.sandstore.host.NoRoomException} only fail the read
   */
  int read(long id, int offset, ByteBuffer into) throws IOException;

  /**
   * Deletes a block if it exists, and frees its space. Must work on a full medium. The block may
   * reappear after a crash.
   */
  void delete(long id) throws IOException;

  /**
   * Returns the lowest ids above {@code after} in ascending order: {@code limit} of them, or all
   * that remain. A block that is omitted is never scrubbed, and its space is never freed. Blocks
   * that are written or deleted during the call may be included or not.
   */
  long[] list(long after, int limit) throws IOException;

  /**
   * Returns the current space. It is called for every write, so it must be cheap. A medium on the
   * node's disk returns the figures of that {@link Disk}, which include the node's limits.
   */
  Space space() throws IOException;

  /** Releases resources. A node may exit without calling this, so no data may depend on it. */
  @Override
  default void close() throws IOException {}
}

package io.sandstore.replication;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Sorted rows on a node's disk, for metadata that does not fit in the heap. Keys compare as
 * unsigned bytes and are not empty.
 *
 * <p>It has no log of its own. It starts empty, and only its checkpoints survive a restart; the
 * caller stores the ID of the one to continue from.
 *
 * <p>Thread-safe. A read that fails halts the process, so a damaged file never changes the result
 * of a command.
 */
public interface SortedStore extends AutoCloseable {
  /** Stands for the empty store. */
  long NO_CHECKPOINT = 0;

  /** A key and its value. In a commit, an empty value deletes the row. */
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  record Row(byte[] key, byte[] value) {}

  byte @Nullable [] get(byte[] key);

  /** Returns the first rows with {@code from <= key < to}. */
  List<Row> scan(byte[] from, byte[] to, int limit);

  /** Returns the last rows with {@code from <= key < to}, in descending order. */
  List<Row> scanBackward(byte[] from, byte[] to, int limit);

  /**
   * Applies changes and makes a durable checkpoint. Concurrent reads may see any part of them.
   *
   * @param base the checkpoint that the changes follow
   * @return the ID of the new checkpoint
   * @throws io.sandstore.host.NoRoomException if the disk is full; the store is back at the base
   * @throws java.io.InterruptedIOException if the store was closed or has left the base
   */
  long commit(long base, Iterator<Row> changes) throws IOException;

  /**
   * Continues from a checkpoint.
   *
   * @throws CorruptLogException if it is missing, or the store was found damaged
   */
  void open(long checkpoint) throws IOException;

  /** Deletes the other checkpoints, if this is the current one. */
  void keepOnly(long checkpoint) throws IOException;

  /** Verifies a checkpoint and writes its contents. */
  void export(long checkpoint, OutputStream out) throws IOException;

  /**
   * Reads exactly what {@link #export} wrote, and stores the checkpoint unless it is here already.
   */
  void receive(long checkpoint, InputStream in) throws IOException;

  /**
   * Verifies one file that was neither written nor verified within a period, and halts the process
   * if it is corrupt.
   *
   * @return false if there is no such file
   */
  default boolean scrubNext(Duration period) throws IOException {
    return false;
  }

  @Override
  void close();
}

package io.sandstore.client;

import io.sandstore.host.BufferPool;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/** The result of one {@link BatchItem}. It is valid until its reader advances or is closed. */
public final class BatchEntry {

  /** Copies at least one byte, from a position within the item. */
  interface Source {
    void read(ByteBuffer into, long position) throws IOException;

    default Optional<BufferPool.Lease> borrow(long position) throws IOException {
      return Optional.empty();
    }
  }

  private final BatchItem item;
  private final Optional<FileVersion> version;
  private final long size;
  private final Optional<PosixException> error;
  private final Source source;
  private long position;

  private BatchEntry(
      BatchItem item,
      Optional<FileVersion> version,
      long size,
      Optional<PosixException> error,
      Source source) {
    this.item = item;
    this.version = version;
    this.size = size;
    this.error = error;
    this.source = source;
  }

  static BatchEntry of(BatchItem item, FileVersion version, long size, Source source) {
    return new BatchEntry(item, Optional.of(version), size, Optional.empty(), source);
  }

  static BatchEntry failed(BatchItem item, PosixException error) {
    return new BatchEntry(item, Optional.empty(), 0, Optional.of(error), (_, _) -> {});
  }

  public BatchItem item() {
    return item;
  }

  /** Returns the version of the file that the bytes come from, or empty if the item failed. */
  public Optional<FileVersion> version() {
    return version;
  }

  /** Returns the item's length in bytes, or 0 if it failed. */
  public long size() {
    return size;
  }

  /**
   * Returns why the item cannot be read: an error of opening its file, ENOENT for a missing member,
   * ERANGE for a range beyond the end, or EINVAL for a shard that cannot be indexed.
   */
  public Optional<PosixException> error() {
    return error;
  }

  /**
   * Reads the next bytes, and returns their number or -1 at the end.
   *
   * @throws PosixException the {@link #error}, or ESTALE if the file was overwritten in place
   *     meanwhile
   */
  public int read(ByteBuffer into) throws IOException {
    if (error.isPresent()) {
      throw error.get();
    }
    if (position == size) {
      return -1;
    }
    ByteBuffer part =
        into.slice(into.position(), (int) Math.min(into.remaining(), size - position));
    source.read(part, position);
    position += part.position();
    into.position(into.position() + part.position());
    return part.position();
  }

  /**
   * Reads the next bytes of a large item without a copy, as {@link SandFile#borrow} does. Fails as
   * {@link #read} does.
   *
   * @return empty at the end, or if the caller must use {@link #read} for the next bytes
   */
  public Optional<BufferPool.Lease> borrow() throws IOException {
    if (error.isPresent()) {
      throw error.get();
    }
    Optional<BufferPool.Lease> bytes =
        position == size ? Optional.empty() : source.borrow(position);
    bytes.ifPresent(lease -> position += lease.buffer().remaining());
    return bytes;
  }

  /** Reads the remaining bytes, which must fit into an array. Fails as {@link #read} does. */
  public byte[] readAll() throws IOException {
    if (size - position > Integer.MAX_VALUE - 8) {
      throw new PosixException(Errno.EFBIG, item.path() + " is too large for an array: use read");
    }
    ByteBuffer all = ByteBuffer.allocate((int) (size - position));
    while (read(all) >= 0) {}
    return all.array();
  }
}

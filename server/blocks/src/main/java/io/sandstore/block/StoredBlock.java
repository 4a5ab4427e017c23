package io.sandstore.block;

import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.DiskFile;
import io.sandstore.host.FileRegion;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * A block in an open file.
 *
 * @param position of its data there
 * @param crcs of each of its chunks
 * @param encoded true if the data, which the length and checksums describe, is an {@link
 *     EncodedBlock}
 */
record StoredBlock(
    long id, DiskFile file, long position, int length, List<Integer> crcs, boolean encoded)
    implements AutoCloseable {

  /** Copying so much out of a pooled buffer costs less than allocating its chunk on the heap. */
  private static final int COPIED_BYTES_MAX = BlockStore.CHUNK_BYTES / 2;

  /** A file with unrelated blocks, in which the kernel's read-ahead would be wasted. */
  interface SharedFile extends ReadOnlyFile {
    void willRead(long position, int length);
  }

  private Span announce(int offset, int bytes) throws IOException {
    Span span = Span.of(id, offset, bytes, length);
    willRead(span.start(), span.length());
    return span;
  }

  /** Hints that a range of the data will be read. */
  void willRead(int offset, int bytes) {
    if (file instanceof SharedFile shared && offset >= 0 && bytes > 0) {
      shared.willRead(position + offset, bytes);
    }
  }

  /** Returns a verified copy of the data as it is stored. */
  Payload payload(Host host) throws IOException {
    try (BufferPool.Lease lease = read(host, 0, length)) {
      ByteBuffer data = ByteBuffer.allocate(length).put(lease.buffer()).flip();
      return new Payload(data, new ChunkSums(BlockStore.CHUNK_BYTES, crcs), encoded);
    }
  }

  /** Reads a part and checks it. */
  BufferPool.Lease read(Host host, int offset, int bytes) throws IOException {
    Span span = announce(offset, bytes);
    if (bytes <= COPIED_BYTES_MAX) {
      BufferPool.Lease pooled = host.buffers().tryTake(span.length()).orElse(null);
      if (pooled != null) {
        try (pooled) {
          ByteBuffer part = verified(host, span, pooled.buffer(), offset, bytes);
          return new BufferPool.Lease(ByteBuffer.allocate(bytes).put(part).flip(), () -> {});
        }
      }
    }
    BufferPool.Lease lease = span.takeBuffer(host.buffers());
    try {
      return new BufferPool.Lease(
          verified(host, span, lease.buffer(), offset, bytes), lease.release());
    } catch (IOException | RuntimeException e) {
      lease.close();
      throw e;
    }
  }

  /** Reads chunks into a buffer, checks them, and returns a part of them. */
  private ByteBuffer verified(Host host, Span span, ByteBuffer chunks, int offset, int bytes)
      throws IOException {
    readFully(id, file, chunks, position + span.start());
    span.check(id, chunks.flip(), crcs::get, host.telemetry());
    return chunks.slice(offset - span.start(), bytes);
  }

  /**
   * Fills the buffer.
   *
   * @throws CorruptBlockException also if the disk does not say what is there: others have it
   */
  static void readFully(long id, DiskFile file, ByteBuffer into, long position) throws IOException {
    try {
      file.readFully(into, position);
    } catch (ComponentException | NoRoomException e) {
      throw e;
    } catch (IOException e) {
      throw new CorruptBlockException(
          "cannot read block " + id + " on this node: " + e.getMessage());
    }
  }

  /** Finds a part for a reader who checks it, and who closes the file. */
  BlockStore.Chunks find(int offset, int bytes) throws IOException {
    Span span = announce(offset, bytes);
    return BlockStore.Chunks.onDisk(
        new FileRegion(file, position + span.start(), span.length()),
        List.copyOf(crcs.subList(span.firstChunk(), Span.chunks(span.end()))));
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}

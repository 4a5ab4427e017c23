package io.sandstore.client.internal.shard;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * A growing sequence of bytes. Unlike an array that doubles, it takes little more than its size.
 */
final class ChunkedBytes {

  private static final int CHUNK_BYTES = 16 << 10;

  private final List<ByteBuffer> chunks = new ArrayList<>();
  private int size;

  void append(byte[] bytes) {
    for (int at = 0; at < bytes.length; ) {
      if (size % CHUNK_BYTES == 0) {
        chunks.add(ByteBuffer.allocate(CHUNK_BYTES));
      }
      int count = Math.min(bytes.length - at, chunks.getLast().remaining());
      chunks.getLast().put(bytes, at, count);
      at += count;
      size += count;
    }
  }

  int size() {
    return size;
  }

  /** Returns all bytes, and empties the sequence. */
  byte[] take() {
    ByteBuffer all = ByteBuffer.allocate(size);
    chunks.forEach(chunk -> all.put(chunk.flip()));
    clear();
    return all.array();
  }

  void clear() {
    chunks.clear();
    size = 0;
  }
}

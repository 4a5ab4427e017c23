package io.sandstore.raft;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;

/** What a start looks at of a file, which may be larger than all the memory that there is. */
final class Window {

  static final int BYTES = 4 << 20;

  private ByteBuffer held = ByteBuffer.allocateDirect(0);
  private DiskFile file;
  private int size;
  private int from;

  Window(DiskFile file, int size) {
    this.file = file;
    this.size = size;
  }

  /** Goes on with another file, in the same memory. */
  void turnTo(DiskFile next, int nextSize) {
    file = next;
    size = nextSize;
    held.clear().limit(0);
  }

  int size() {
    return size;
  }

  long longAt(int position) throws IOException {
    hold(position, Long.BYTES);
    return held.getLong(position - from);
  }

  /** Some bytes of the file, until the next call. */
  ByteBuffer at(int position, int length) throws IOException {
    hold(position, length);
    return held.slice(position - from, length);
  }

  private void hold(int position, int length) throws IOException {
    if (position < from || position + length > from + held.limit()) {
      if (held.capacity() < length || held.capacity() == 0) {
        held = ByteBuffer.allocateDirect(Math.max(length, Math.min(size, BYTES)));
      }
      held.clear().limit(Math.min(held.capacity(), size - position));
      from = position;
      LogStore.readFully(file, held, position);
      held.flip();
    }
  }
}

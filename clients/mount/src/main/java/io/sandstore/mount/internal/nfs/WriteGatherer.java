package io.sandstore.mount.internal.nfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;

/**
 * Puts the writes to one file back into order. A client sends a sequential stream from several
 * threads, and blocks that were filled in that order would fragment the file. So a write that
 * starts a little after the end of the last one is held until the gap is filled. Not thread-safe.
 */
final class WriteGatherer {

  /** A write that ends further ahead than this is a seek. */
  static final int WINDOW_BYTES = 16 << 20;

  static final int WRITES_MAX = 256;

  interface Sink {
    void write(ByteBuffer data, long offset) throws IOException;
  }

  private final Semaphore memory;

  /** By offset. They do not overlap, and all start after {@link #next}. */
  private final TreeMap<Long, byte[]> held = new TreeMap<>();

  /** The end of the last write that was passed on. */
  private long next;

  /**
   * @param memory one permit for each byte that all files together may hold
   */
  WriteGatherer(Semaphore memory) {
    this.memory = memory;
  }

  boolean isEmpty() {
    return held.isEmpty();
  }

  /** Holds a write, or passes it on together with those that waited for it. */
  void write(ByteBuffer data, long offset, Sink sink) throws IOException {
    int length = data.remaining();
    if (overlapsHeld(offset, length)) {
      drain(sink); // The later write must win.
    }
    if (offset > next && tryHold(data, offset)) {
      return;
    }
    if (offset != next) {
      drain(sink);
    }
    pass(data, offset, sink);
    while (held.containsKey(next)) {
      passFirst(sink);
    }
  }

  /** Passes on all held writes, in the order of their offsets. */
  void drain(Sink sink) throws IOException {
    while (!held.isEmpty()) {
      passFirst(sink);
    }
  }

  void discard() {
    held.values().forEach(data -> memory.release(data.length));
    held.clear();
  }

  private boolean overlapsHeld(long offset, int length) {
    Map.Entry<Long, byte[]> before = held.lowerEntry(offset + length);
    return before != null && before.getKey() + before.getValue().length > offset;
  }

  private boolean tryHold(ByteBuffer data, long offset) {
    int length = data.remaining();
    if (length == 0
        || offset + length - next > WINDOW_BYTES
        || held.size() == WRITES_MAX
        || !memory.tryAcquire(length)) {
      return false;
    }
    byte[] copy = new byte[length];
    data.get(copy);
    held.put(offset, copy);
    return true;
  }

  private void passFirst(Sink sink) throws IOException {
    Map.Entry<Long, byte[]> first = held.firstEntry();
    held.remove(first.getKey());
    memory.release(first.getValue().length);
    pass(ByteBuffer.wrap(first.getValue()), first.getKey(), sink);
  }

  private void pass(ByteBuffer data, long offset, Sink sink) throws IOException {
    next = offset + data.remaining();
    sink.write(data, offset);
  }
}

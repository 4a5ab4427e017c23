package io.sandstore.mount;

import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Up to which name the readers of directories were shown them, in memory that outlives this
 * process: an offset alone would lead elsewhere once what was shown is removed, as {@code rm -r}
 * does. The last two places of each reader, since the answer to the last request may have got lost.
 * Of {@value #READERS_MAX} directories that are read at a time; of more, the rest has to do with
 * the offset.
 */
final class ShownPlaces {

  private static final int READERS_MAX = 1024;
  private static final int NAME_BYTES_MAX = 255;

  // Of a place: offset, length of the name, the name.
  private static final int LENGTH = 8;
  private static final int NAME = 10;
  private static final int PLACE_BYTES = 272;
  private static final int READER_BYTES = 8 + 2 * PLACE_BYTES;

  static final int BYTES = READERS_MAX * READER_BYTES;

  private final ByteBuffer memory;
  private final Map<Long, Integer> readers = new HashMap<>();
  private final Deque<Integer> free = new ArrayDeque<>();

  /**
   * @param memory zeros, or what a process before this one left
   */
  ShownPlaces(ByteBuffer memory) {
    this.memory = memory.order(ByteOrder.nativeOrder());
    for (int at = 0; at < BYTES; at += READER_BYTES) {
      long handle = memory.getLong(at);
      if (handle == 0) {
        free.add(at);
      } else {
        readers.put(handle, at);
      }
    }
  }

  /**
   * A reader was shown all up to a name.
   *
   * @param handle not 0
   * @param offset from which it goes on
   */
  synchronized void shown(long handle, long offset, String name) {
    Integer known = readers.get(handle);
    int reader = known != null ? known : free.isEmpty() ? -1 : free.pop();
    if (reader < 0) {
      return;
    }
    if (known == null) {
      clear(reader);
    }
    int first = reader + 8;
    int second = first + PLACE_BYTES;
    for (int before : new int[] {first, second}) {
      if (memory.getLong(before) >= offset) {
        memory.putLong(before, 0); // the reader began anew: other names may be there now
      }
    }
    int place = memory.getLong(first) <= memory.getLong(second) ? first : second;
    byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
    if (bytes.length > NAME_BYTES_MAX) {
      return;
    }
    memory.putLong(place, 0); // no place, until the name is there
    VarHandle.storeStoreFence();
    memory.putShort(place + LENGTH, (short) bytes.length);
    memory.put(place + NAME, bytes);
    VarHandle.storeStoreFence();
    memory.putLong(place, offset);
    if (known == null) {
      VarHandle.storeStoreFence();
      memory.putLong(reader, handle);
      readers.put(handle, reader);
    }
  }

  private void clear(int reader) {
    memory.putLong(reader + 8, 0);
    memory.putLong(reader + 8 + PLACE_BYTES, 0);
  }

  /** The last name before an offset. */
  synchronized Optional<String> before(long handle, long offset) {
    Integer reader = readers.get(handle);
    if (reader == null || offset == 0) { // which is that of no place
      return Optional.empty();
    }
    for (int place = reader + 8; place < reader + READER_BYTES; place += PLACE_BYTES) {
      if (memory.getLong(place) == offset) {
        byte[] name = new byte[memory.getShort(place + LENGTH)];
        memory.get(place + NAME, name);
        return Optional.of(new String(name, StandardCharsets.UTF_8));
      }
    }
    return Optional.empty();
  }

  synchronized void close(long handle) {
    Integer reader = readers.remove(handle);
    if (reader != null) {
      memory.putLong(reader, 0);
      free.push(reader);
    }
  }
}

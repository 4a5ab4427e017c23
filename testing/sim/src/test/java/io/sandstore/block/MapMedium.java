package io.sandstore.block;

import io.sandstore.component.BlockMedium;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;

/** A medium in memory that knows what a power loss would leave. */
class MapMedium implements BlockMedium {

  final NavigableMap<Long, byte[]> blocks = new ConcurrentSkipListMap<>();
  final NavigableMap<Long, byte[]> unsynced = new ConcurrentSkipListMap<>();
  final NavigableMap<Long, byte[]> durable = new ConcurrentSkipListMap<>();
  final AtomicInteger syncs = new AtomicInteger();
  long capacity = 1L << 30;

  @Override
  public void write(long id, ByteBuffer bytes) throws IOException {
    if (bytes.remaining() > space().freeBytes()) {
      throw new NoRoomException("full");
    }
    byte[] copy = new byte[bytes.remaining()];
    bytes.get(copy);
    blocks.put(id, copy);
    unsynced.put(id, copy);
  }

  @Override
  public void sync() throws IOException {
    syncs.incrementAndGet();
    for (long id : List.copyOf(unsynced.keySet())) {
      durable.put(id, unsynced.remove(id));
    }
  }

  @Override
  public int read(long id, int offset, ByteBuffer into) throws IOException {
    byte[] block = blocks.get(id);
    if (block == null) {
      return -1;
    }
    int length = Math.clamp((long) block.length - offset, 0, into.remaining());
    into.put(block, Math.min(offset, block.length), length);
    return length;
  }

  @Override
  public void delete(long id) {
    blocks.remove(id);
  }

  @Override
  public long[] list(long after, int limit) {
    return blocks.tailMap(after, false).keySet().stream()
        .limit(limit)
        .mapToLong(id -> id)
        .toArray();
  }

  @Override
  public Space space() {
    return new Space(capacity, capacity - blocks.values().stream().mapToLong(b -> b.length).sum());
  }
}

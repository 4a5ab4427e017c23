package io.sandstore.crash;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/**
 * A file in memory: the bytes that a read returns, the bytes that are durable, and the changes
 * between them. At a power loss, each unit of a change survives or not, independently, and extends
 * the file as far as it needs. Not thread-safe.
 */
public class MemoryFile {

  private static final int PAGE = 4096;
  private static final int SECTOR = 512;

  private sealed interface Change {}

  /** A range that takes the file's newest bytes when it is written back. */
  private record Dirty(int position, int length) implements Change {}

  /** One sector, or a run of zeros, as it was written. */
  private record Written(int position, ByteBuffer bytes) implements Change {}

  private record Truncated(int size) implements Change {}

  private final Granularity granularity;
  private final List<Change> unforced = new ArrayList<>();
  private SparseBytes current = new SparseBytes();
  private SparseBytes durable = new SparseBytes();
  private int size;
  private int durableSize;

  /** A failed fsync has dropped changes, so even bytes that no change covers may not be durable. */
  private boolean droppedChanges;

  /** The name that it was given last. */
  String name = "";

  public MemoryFile(Granularity granularity) {
    this.granularity = granularity;
  }

  /** Returns an independent file in the same state. */
  final MemoryFile copy() {
    MemoryFile copy = new MemoryFile(granularity);
    copy.unforced.addAll(unforced);
    copy.current = current.duplicate();
    copy.durable = durable.duplicate();
    copy.size = size;
    copy.durableSize = durableSize;
    copy.droppedChanges = droppedChanges;
    copy.name = name;
    return copy;
  }

  public final int size() {
    return size;
  }

  /** Returns the number of bytes read, or -1 at the end of the file. */
  public final int read(ByteBuffer into, long position) {
    if (position >= size) {
      return -1;
    }
    int count = (int) Math.min(into.remaining(), size - position);
    current.read(into, (int) position, count);
    return count;
  }

  /** Consumes the buffer. */
  public final void write(ByteBuffer from, int position) {
    int count = from.remaining();
    if (granularity == Granularity.PAGES) {
      unforced.add(new Dirty(position, count));
    } else if (count == 0) {
      return;
    } else {
      recordSectors(ByteBuffer.allocate(count).put(from.duplicate()), position);
    }
    current.write(from, position);
    size = Math.max(size, position + count);
  }

  private void recordSectors(ByteBuffer bytes, int position) {
    int count = bytes.limit();
    int recorded = 0;
    for (int at = 0; at < count; ) {
      int length = Math.min(count - at, SECTOR - (position + at) % SECTOR);
      ByteBuffer sector = bytes.slice(at, length);
      if (!SparseBytes.isZeros(sector)) {
        recordUnit(position + recorded, bytes.slice(recorded, at - recorded));
        recordUnit(position + at, sector);
        recorded = at + length;
      }
      at += length;
    }
    recordUnit(position + recorded, bytes.slice(recorded, count - recorded));
  }

  private void recordUnit(int position, ByteBuffer bytes) {
    if (bytes.hasRemaining() && (droppedChanges || !holds(position, bytes))) {
      unforced.add(new Written(position, bytes));
    }
  }

  private boolean holds(int position, ByteBuffer bytes) {
    if (position + bytes.remaining() > size) {
      return false;
    }
    ByteBuffer present = ByteBuffer.allocate(bytes.remaining());
    read(present, position);
    return present.flip().equals(bytes);
  }

  /** Shortens the file if it is longer. */
  public final void truncate(long limit) {
    int kept = (int) Math.min(size, limit);
    if (granularity == Granularity.SECTORS) {
      unforced.add(new Truncated((int) limit));
      current.clear(kept, size - kept);
    }
    size = kept;
  }

  /** Overwrites bytes in the cache and on the medium, as corruption does. */
  public final void corrupt(ByteBuffer from, int position) {
    int count = from.remaining();
    current.write(from, position);
    durable.copy(current, position, count);
  }

  public final void force() {
    unforced.forEach(this::persist);
    unforced.clear();
    if (granularity == Granularity.PAGES) {
      durableSize = size;
    }
  }

  /**
   * Marks the changes clean without writing them, as Linux does when an fsync fails. They stay
   * readable until a power loss, and a second fsync does not save them.
   *
   * @return true if there were any
   */
  public final boolean dropChanges() {
    boolean any = !unforced.isEmpty();
    droppedChanges |= any;
    unforced.clear();
    return any;
  }

  /** Makes exactly the readable bytes durable, including dropped changes. */
  final void settle() {
    unforced.clear();
    droppedChanges = false;
    durable = current.duplicate();
    durableSize = size;
  }

  /** Calls {@code survives} once per unit, in the order of the changes. */
  final void losePower(BooleanSupplier survives) {
    for (Change change : unforced) {
      if (change instanceof Dirty(int position, int length)) {
        int end = Math.min(position + length, size);
        for (int at = position; at < end; at += PAGE - at % PAGE) {
          if (survives.getAsBoolean()) {
            persist(new Dirty(at, Math.min(end - at, PAGE - at % PAGE)));
          }
        }
      } else if (survives.getAsBoolean()) {
        persist(change);
      }
    }
    unforced.clear();
    droppedChanges = false;
    current = durable.duplicate();
    size = durableSize;
  }

  private void persist(Change change) {
    switch (change) {
      case Dirty(int position, int length) -> {
        int end = Math.min(position + length, size);
        if (end > position) {
          durable.copy(current, position, end - position);
          durableSize = Math.max(durableSize, end);
        }
      }
      case Written(int position, ByteBuffer bytes) -> {
        durable.write(bytes.duplicate(), position);
        durableSize = Math.max(durableSize, position + bytes.remaining());
      }
      case Truncated(int limit) -> {
        int kept = Math.min(durableSize, limit);
        durable.clear(kept, durableSize - kept);
        durableSize = kept;
      }
    }
  }
}

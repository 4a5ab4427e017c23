package io.sandstore.client.internal.disk;

import io.sandstore.host.DiskFile;
import io.sandstore.host.internal.ScratchDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The open data files of a cache, and when each was last used. A segment is the unit of eviction,
 * and contains only the bytes of ranges, in the order of their arrival. Thread-safe.
 */
final class Segments implements Closeable {

  /** The most files that a cache keeps. */
  static final int COUNT_MAX = 512;

  private static final String PREFIX = "segment-";
  private static final Pattern NAME = Pattern.compile(PREFIX + "[1-9][0-9]{0,8}");

  /** A file of records: segment 4, last use 8. */
  private static final String USAGE = "usage";

  private static final int USAGE_RECORD_BYTES = 12;

  static final class Segment {
    final int number;
    final DiskFile file;
    volatile long bytes;

    /** In microseconds since 1970. */
    volatile long usedAt;

    private Segment(int number, DiskFile file) {
      this.number = number;
      this.file = file;
    }
  }

  private final ScratchDirectory directory;
  private final Map<Integer, Segment> open = new ConcurrentHashMap<>();
  private volatile long bytes;
  private boolean closed;

  Segments(ScratchDirectory directory) {
    this.directory = directory;
  }

  @Nullable Segment get(int number) {
    return open.get(number);
  }

  int count() {
    return open.size();
  }

  long bytes() {
    return bytes;
  }

  /** Catches up with files that other processes have added, extended or removed. */
  synchronized void refresh() throws IOException {
    Set<Integer> present = listed();
    for (Segment segment : open.values()) {
      if (!present.contains(segment.number)) {
        forget(segment);
      }
    }
    for (int number : present) {
      try {
        open(number, false);
      } catch (IOException _) {
        // It was just evicted, or is not a regular file. Its ranges are misses.
      }
    }
  }

  private Set<Integer> listed() throws IOException {
    Set<Integer> numbers = new TreeSet<>();
    for (String name : directory.list()) {
      if (NAME.matcher(name).matches()) {
        numbers.add(Integer.parseInt(name.substring(PREFIX.length())));
      }
    }
    return numbers;
  }

  /** Returns a segment with its current size. */
  synchronized Segment open(int number, boolean create) throws IOException {
    if (closed) {
      throw new IOException("the cache is closed");
    }
    Segment segment = open.get(number);
    if (segment == null) {
      segment = new Segment(number, directory.open(PREFIX + number, create));
      open.put(number, segment);
    }
    resize(segment, segment.file.size());
    return segment;
  }

  /** Records the size of a segment's file. */
  synchronized void resize(Segment segment, long size) {
    if (open.get(segment.number) == segment) {
      bytes += size - segment.bytes;
      segment.bytes = size;
    }
  }

  /** Dates the segments whose writer has not stored their time of use: they are the newest. */
  void assumeUsed(long now) {
    open.values().stream().filter(s -> s.usedAt == 0).forEach(s -> s.usedAt = now);
  }

  Optional<Segment> leastRecentlyUsed(Predicate<Segment> eligible) {
    return open.values().stream()
        .filter(eligible)
        .min(Comparator.<Segment>comparingLong(s -> s.usedAt).thenComparingInt(s -> s.number));
  }

  void evict(Segment segment) throws IOException {
    directory.delete(PREFIX + segment.number);
    try {
      segment.file.truncate(0); // Another process may keep it open for a few more seconds.
    } finally {
      forget(segment);
    }
  }

  /** Deletes all files. Call this before the first {@link #refresh}. */
  void deleteAll() throws IOException {
    for (int number : listed()) {
      directory.delete(PREFIX + number);
    }
    directory.delete(USAGE);
  }

  private synchronized void forget(Segment segment) throws IOException {
    resize(segment, 0);
    open.remove(segment.number, segment);
    segment.file.close();
  }

  /**
   * Merges the times of use with those that other and earlier processes have stored.
   *
   * @param latest stored times after this one are corrupt, or from before a clock change
   */
  void exchangeUsage(long latest) throws IOException {
    try (DiskFile file = directory.open(USAGE, true)) {
      ByteBuffer stored = ByteBuffer.allocate(2 * COUNT_MAX * USAGE_RECORD_BYTES);
      BadSectors.read(file, stored, 0);
      for (int at = 0; at + USAGE_RECORD_BYTES <= stored.position(); at += USAGE_RECORD_BYTES) {
        Segment segment = open.get(stored.getInt(at));
        long usedAt = stored.getLong(at + Integer.BYTES);
        if (segment != null && usedAt > segment.usedAt && usedAt <= latest) {
          segment.usedAt = usedAt;
        }
      }
      ByteBuffer merged = ByteBuffer.allocate(stored.capacity());
      open.values().stream()
          .sorted(Comparator.comparingInt(segment -> segment.number))
          .limit(2 * COUNT_MAX)
          .forEach(segment -> merged.putInt(segment.number).putLong(segment.usedAt));
      if (!merged.flip().equals(stored.flip())) {
        file.write(merged, 0);
        file.truncate(merged.limit());
      }
    }
  }

  @Override
  public synchronized void close() throws IOException {
    closed = true;
    for (Segment segment : open.values()) {
      forget(segment);
    }
  }
}

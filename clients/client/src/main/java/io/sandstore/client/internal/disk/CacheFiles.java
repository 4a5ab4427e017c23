package io.sandstore.client.internal.disk;

import io.sandstore.client.internal.disk.CacheIndex.Header;
import io.sandstore.client.internal.disk.Segments.Segment;
import io.sandstore.host.Clock;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Host;
import io.sandstore.host.internal.ScratchDirectory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One process's view of a cache directory. Other processes may use the directory at the same time.
 * Its lock orders their writes, but no read relies on it: checksums catch every conflict.
 * Thread-safe.
 */
final class CacheFiles implements Closeable {

  final ScratchDirectory directory;
  final CacheIndex index;
  final Segments segments;

  private final Clock clock;
  private final long id;
  private final AtomicInteger nextSegment = new AtomicInteger();
  private final AtomicLong lastTime = new AtomicLong();

  /** Empties the cache if its header is invalid, or its index takes half of the capacity. */
  private CacheFiles(Host host, ScratchDirectory directory, CacheIndex index, long capacity)
      throws IOException {
    this.clock = host.clock();
    this.directory = directory;
    this.index = index;
    this.segments = new Segments(directory);
    if (!isUsable(index, capacity)) {
      try (var _ = directory.lock()) {
        if (!isUsable(index, capacity)) {
          index.file().truncate(0);
          segments.deleteAll();
          index.write(new Header(host.random().nextLong(), 1));
        }
      }
    }
    this.id = index.header().orElseThrow(CacheFiles::emptied).id();
  }

  private static boolean isUsable(CacheIndex index, long capacity) throws IOException {
    return index.header().isPresent() && index.file().size() < capacity / 2;
  }

  private static IOException emptied() {
    return new IOException("the index was reset or is corrupt");
  }

  /** Opens the files, without reading the index or any data. */
  static CacheFiles open(Host host, ScratchDirectory.Source source, long capacity)
      throws IOException {
    ScratchDirectory directory = source.open();
    Closeable opened = directory;
    try {
      DiskFile file = directory.open(CacheIndex.NAME, true);
      opened = () -> close(directory, file);
      CacheFiles files = new CacheFiles(host, directory, new CacheIndex(file), capacity);
      opened = files;
      files.catchUp();
      return files;
    } catch (IOException | RuntimeException e) {
      opened.close();
      throw e;
    }
  }

  /** Returns the time in microseconds since 1970. Each call returns a later one. */
  long now() {
    return lastTime.accumulateAndGet(clock.millis() * 1000, (last, now) -> Math.max(last + 1, now));
  }

  int nextSegment() {
    return nextSegment.get();
  }

  long bytes() throws IOException {
    return segments.bytes() + index.file().size();
  }

  boolean hasSegment(int number) throws IOException {
    if (number >= nextSegment.get()) {
      catchUp();
    }
    return segments.get(number) != null;
  }

  /** Opens the segments that other processes have started. Fails if one has emptied the cache. */
  void catchUp() throws IOException {
    int next =
        index.header().filter(h -> h.id() == id).orElseThrow(CacheFiles::emptied).nextSegment();
    if (next > nextSegment.get()) {
      segments.refresh();
      nextSegment.accumulateAndGet(next, Math::max);
    }
  }

  /** Creates a segment. The caller must hold the directory's lock. */
  Segment startSegment() throws IOException {
    int number = nextSegment.get();
    try {
      return segments.open(number, true);
    } finally {
      // After the file exists, for readers. Also after a failure, to skip an unusable name.
      index.write(new Header(id, number + 1));
      nextSegment.accumulateAndGet(number + 1, Math::max);
    }
  }

  /** Returns false if the index was removed, replaced or reset since it was opened. */
  boolean isCurrent() throws IOException {
    try (DiskFile file = directory.open(CacheIndex.NAME, false)) {
      return new CacheIndex(file).header().map(Header::id).equals(Optional.of(id));
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  private static void close(ScratchDirectory directory, DiskFile index) throws IOException {
    try (directory) {
      index.close();
    }
  }

  @Override
  public void close() throws IOException {
    try (segments) {
      close(directory, index.file());
    }
  }
}

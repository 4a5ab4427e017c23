package io.sandstore.client;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/** Caches the most recently used shard indexes. Callers check permissions first. Thread-safe. */
final class ShardIndexes {

  static final long BYTES_MAX = Runtime.getRuntime().maxMemory() / 4;

  interface Scan {
    ShardIndex run() throws IOException;
  }

  private final long bytesMax;
  private final LinkedHashMap<PinnedFile.Version, ShardIndex> indexes =
      new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  /** Bounds the concurrent scans, and lets the readers of one shard share a scan. */
  private final List<ReentrantLock> scanLocks =
      Stream.generate(ReentrantLock::new).limit(3).toList();

  ShardIndexes(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  synchronized Optional<ShardIndex> find(PinnedFile.Version version) {
    return Optional.ofNullable(indexes.get(version));
  }

  ShardIndex get(PinnedFile.Version version, Scan scan) throws IOException {
    Optional<ShardIndex> cached = find(version);
    if (cached.isPresent()) {
      return cached.get();
    }
    ReentrantLock lock = scanLocks.get(Math.floorMod(version.inode(), scanLocks.size()));
    lock.lock();
    try {
      cached = find(version);
      return cached.isPresent() ? cached.get() : add(version, scan.run());
    } finally {
      lock.unlock();
    }
  }

  private synchronized ShardIndex add(PinnedFile.Version version, ShardIndex index) {
    indexes.put(version, index);
    bytes += index.heapBytes();
    while (bytes > bytesMax && indexes.size() > 1) {
      bytes -= indexes.pollFirstEntry().getValue().heapBytes();
    }
    return index;
  }
}

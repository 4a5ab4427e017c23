package io.sandstore.client;

import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Stream;

/**
 * Caches the most recently used shard indexes by any value that identifies a version. Callers check
 * permissions first. Thread-safe.
 */
final class ShardIndexes {

  static final long BYTES_MAX = Runtime.getRuntime().maxMemory() / 4;

  private static final int INVALID_MAX = 1024;

  /** Supplies the index of a file that is not cached. */
  interface Loader {
    ShardIndex load(PinnedFile shard) throws IOException;
  }

  private volatile Loader loader = ShardIndex::scan;

  private final LruMap<Object, ShardIndex> indexes;

  /** Why shards cannot be indexed, so that each of their items does not scan them again. */
  private final Map<Object, Fault> invalid = new ConcurrentHashMap<>();

  /** Bounds the concurrent scans, and lets the readers of one shard share a scan. */
  private final List<ReentrantLock> scanLocks =
      Stream.generate(ReentrantLock::new).limit(3).toList();

  ShardIndexes(long bytesMax) {
    this.indexes = new LruMap<>(bytesMax, ShardIndex::heapBytes);
  }

  Optional<ShardIndex> find(Object version) {
    return indexes.get(version);
  }

  void loadWith(Loader newLoader) {
    loader = newLoader;
  }

  ShardIndex get(PinnedFile shard) throws IOException {
    return get(shard.version(), () -> loader.load(shard));
  }

  ShardIndex get(Object version, IoCall<ShardIndex> scan) throws IOException {
    Optional<ShardIndex> cached = find(version);
    if (cached.isPresent()) {
      return cached.get();
    }
    ReentrantLock lock = scanLocks.get(Math.floorMod(version.hashCode(), scanLocks.size()));
    lock.lock();
    try {
      cached = find(version);
      return cached.isPresent()
          ? cached.get()
          : indexes.getOrPut(version, unlessInvalid(version, scan));
    } finally {
      lock.unlock();
    }
  }

  private ShardIndex unlessInvalid(Object version, IoCall<ShardIndex> scan) throws IOException {
    Fault known = invalid.get(version);
    if (known != null) {
      throw PosixException.of(known);
    }
    try {
      return scan.run();
    } catch (PosixException e) {
      if (invalid.size() >= INVALID_MAX) {
        invalid.clear();
      }
      if (e.errno() == Errno.EINVAL) {
        invalid.put(version, e.fault());
      }
      throw e;
    }
  }
}

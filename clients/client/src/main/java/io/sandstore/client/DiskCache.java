package io.sandstore.client;

import io.sandstore.client.internal.disk.BlockCache;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.PrivateDirectory;
import java.io.Closeable;
import java.nio.file.Path;

/**
 * A cache of file data on a local disk, for {@link SandstoreClient#useDiskCache}. Reads still get
 * their layouts from the cluster, so they see all completed writes and are authorized as usual. A
 * full, slow or corrupt cache only costs speed.
 *
 * <p>The contents survive restarts. Clients of any clusters can share an instance, and processes of
 * one user can share a directory. Thread-safe.
 */
public final class DiskCache implements Closeable {

  /** The smallest size of a cache. */
  public static final long BYTES_MIN = 4 << 20;

  /** The largest size of a cache: 1 PiB. */
  public static final long BYTES_MAX = 1L << 50;

  /**
   * Counts since the cache was opened in this process.
   *
   * @param hits ranges that came from the cache
   * @param misses ranges that came from the cluster
   * @param corrupt cached ranges that were unreadable or failed their checksum
   * @param sizeBytes the current size of the cache's files
   */
  public record Stats(
      long hits, long hitBytes, long misses, long missBytes, long corrupt, long sizeBytes) {

    static Stats of(BlockCache cache) {
      BlockCache.Counters counts = cache.counters();
      return new Stats(
          counts.hits.sum(),
          counts.hitBytes.sum(),
          counts.misses.sum(),
          counts.missBytes.sum(),
          counts.corrupt.sum(),
          cache.bytes());
    }
  }

  final BlockCache blocks;

  DiskCache(BlockCache blocks) {
    this.blocks = blocks;
  }

  /**
   * Opens the cache in a directory, which is created if it is missing. If the directory cannot be
   * written, the cache logs a warning, misses, and retries periodically.
   *
   * @param bytes the limit for the size of the cache's files
   * @throws IllegalArgumentException if the size is out of range, or if another user owns the
   *     directory or can write to it
   */
  public static DiskCache open(Host host, Path directory, long bytes) {
    if (bytes < BYTES_MIN || bytes > BYTES_MAX) {
      throw new IllegalArgumentException(
          "the size of a disk cache must be from 4 MiB to 1 PiB, not %d bytes".formatted(bytes));
    }
    return new DiskCache(
        BlockCache.open(
            host,
            directory.toString(),
            () -> PrivateDirectory.open(directory, BlockCache.DIRECTORY),
            bytes));
  }

  public Stats stats() {
    return Stats.of(blocks);
  }

  /** Finishes pending writes, for five seconds at most. Clients then read from the cluster. */
  @Override
  public void close() {
    blocks.close();
  }
}

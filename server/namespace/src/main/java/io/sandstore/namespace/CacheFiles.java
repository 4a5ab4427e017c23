package io.sandstore.namespace;

import io.sandstore.namespace.internal.table.CacheMark;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Evict;
import java.util.List;
import java.util.Optional;

/**
 * Describes cache files: those that have the extended attribute {@link #MARK}, or are below a
 * directory that has it.
 */
public final class CacheFiles {

  /**
   * Words by commas: {@code ttl=SECONDS} since the last change, {@code pin}, {@code off}; none of
   * them: a cache without a time. What is not understood keeps a file.
   */
  public static final String MARK = Keys.CACHE_MARK;

  private CacheFiles() {}

  /** A place in the walk over all names. */
  public record Position(long directory, String name) {
    public static final Position BEGIN = new Position(0, "");
  }

  /**
   * A file that may leave the cache.
   *
   * @param ttlMs how long after its last change it must; 0: never by itself
   */
  public record CacheFile(
      long directory, String name, long inode, long size, long changedMs, long ttlMs) {

    public boolean isOver(long nowMs) {
      return new CacheMark(true, ttlMs).isOver(changedMs, nowMs);
    }

    public Evict.Entry entry(boolean open) {
      return Evict.Entry.newBuilder()
          .setDirectory(directory)
          .setName(name)
          .setInode(inode)
          .setSize(size)
          .setCtimeMs(changedMs)
          .setOpen(open)
          .build();
    }
  }

  /** Some files, and where to go on; empty: those were the last. */
  public record Page(List<CacheFile> files, Optional<Position> next) {}
}

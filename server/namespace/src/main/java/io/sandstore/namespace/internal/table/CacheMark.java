package io.sandstore.namespace.internal.table;

import com.google.protobuf.ByteString;

/**
 * The parsed value of {@code CacheFiles.MARK}.
 *
 * @param evictable false for what is pinned or is not a cache
 * @param ttlMs 0 if files never expire
 */
public record CacheMark(boolean evictable, long ttlMs) {

  public static final CacheMark NONE = new CacheMark(false, 0);

  /** No valid value is longer. */
  private static final int BYTES_MAX = 64;

  private static final long TTL_SECONDS_MAX = 1L << 40;

  public static CacheMark of(ByteString value) {
    if (value.size() > BYTES_MAX) {
      return NONE;
    }
    long ttl = 0;
    for (String word : value.toStringUtf8().split(",", -1)) {
      String stripped = word.strip();
      if (stripped.startsWith("ttl=")) {
        ttl = seconds(stripped.substring(4));
        if (ttl < 0) {
          return NONE;
        }
      } else if (!stripped.isEmpty()) {
        return NONE; // pin, off, or a word of a later release
      }
    }
    return new CacheMark(true, ttl * 1000);
  }

  private static long seconds(String text) {
    try {
      long seconds = Long.parseLong(text);
      return seconds > 0 && seconds <= TTL_SECONDS_MAX ? seconds : -1;
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /** Returns the mark that keeps a file as long as either of the two would. */
  public CacheMark keepingAsLongAs(CacheMark other) {
    if (!evictable || !other.evictable) {
      return NONE;
    }
    return new CacheMark(true, ttlMs == 0 || other.ttlMs == 0 ? 0 : Math.max(ttlMs, other.ttlMs));
  }

  public boolean isOver(long changedMs, long nowMs) {
    return evictable && ttlMs > 0 && nowMs - changedMs >= ttlMs;
  }
}

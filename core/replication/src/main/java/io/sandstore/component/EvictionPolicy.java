package io.sandstore.component;

import java.util.Map;

/**
 * Orders the files of cache directories for eviction. A profile selects it with {@code eviction =
 * NAME}; the default evicts the least recently used file first.
 *
 * <p>A policy decides only the order. Sand Store decides when and how much to evict, and never
 * evicts a file outside a cache directory. Must be thread-safe.
 */
@FunctionalInterface
public interface EvictionPolicy {

  /** Evicts the least recently used file first. */
  EvictionPolicy LEAST_RECENTLY_USED = (_, idleMillis) -> idleMillis;

  /** Opens a policy. It stores nothing, so a cluster can change it at a restart. */
  interface Provider extends Component {

    /**
     * Returns the policy.
     *
     * @param options a value for each of {@link #options}, by name
     */
    EvictionPolicy open(Map<String, String> options);
  }

  /**
   * Returns a file's rank. The highest rank is evicted first, and of equal ranks the least recently
   * used. Must be fast, must not block or throw, and must depend only on the arguments and options.
   *
   * @param bytes the file's size, 0 or more
   * @param idleMillis the time since the file was last used, 0 or more
   */
  long rank(long bytes, long idleMillis);
}

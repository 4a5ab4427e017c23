package io.sandstore.console;

import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/** Keeps the most recently used values, up to a limit. Thread-safe. */
final class RecentMap<V> {
  private final SequencedMap<String, V> values = new LinkedHashMap<>(16, 0.75f, true);
  private final int limit;

  RecentMap(int limit) {
    this.limit = limit;
  }

  synchronized Optional<V> find(String key) {
    return Optional.ofNullable(values.get(key));
  }

  /** Adds a value unless the key has one. Returns the key's value. */
  synchronized V add(String key, V value) {
    V first = values.computeIfAbsent(key, _ -> value);
    if (values.size() > limit) {
      values.pollFirstEntry();
    }
    return first;
  }
}

package io.sandstore.mount.internal.nfs;

import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/** A map that drops its least recently used entry when it is full. Thread-safe. */
final class RecentMap<K, V> {

  private final int capacity;
  private final SequencedMap<K, V> entries = new LinkedHashMap<>(16, 0.75f, true);

  RecentMap(int capacity) {
    this.capacity = capacity;
  }

  synchronized Optional<V> get(K key) {
    return Optional.ofNullable(entries.get(key));
  }

  synchronized void remove(K key) {
    entries.remove(key);
  }

  synchronized void put(K key, V value) {
    entries.put(key, value);
    if (entries.size() > capacity) {
      entries.pollFirstEntry();
    }
  }
}

package io.sandstore.collection.internal;

import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.function.BiPredicate;
import java.util.function.ToLongFunction;

/**
 * A map that drops its least recently used entries when their total weight exceeds a capacity. The
 * newest entry stays even if it exceeds the capacity alone. Thread-safe.
 */
public final class LruMap<K, V> {
  private final SequencedMap<K, V> entries = new LinkedHashMap<>(16, 0.75f, true);
  private final long capacity;
  private final ToLongFunction<V> weigher;
  private long weight;

  /** Creates a map in which each entry weighs 1. */
  public LruMap(long capacity) {
    this(capacity, _ -> 1);
  }

  /**
   * @param weigher must always return the same weight for a value
   */
  public LruMap(long capacity, ToLongFunction<V> weigher) {
    this.capacity = capacity;
    this.weigher = weigher;
  }

  public synchronized Optional<V> get(K key) {
    return Optional.ofNullable(entries.get(key));
  }

  /** Does not count as a use. */
  public synchronized boolean contains(K key) {
    return entries.containsKey(key);
  }

  public synchronized void put(K key, V value) {
    remove(key);
    entries.put(key, value);
    weight += weigher.applyAsLong(value);
    while (weight > capacity && entries.size() > 1) {
      remove(entries.sequencedKeySet().getFirst());
    }
  }

  /** Returns the key's value, which is the given one if the key had none. */
  public synchronized V getOrPut(K key, V value) {
    V first = entries.get(key);
    if (first != null) {
      return first;
    }
    put(key, value);
    return value;
  }

  public synchronized void remove(K key) {
    V removed = entries.remove(key);
    if (removed != null) {
      weight -= weigher.applyAsLong(removed);
    }
  }

  public synchronized void removeIf(BiPredicate<K, V> filter) {
    entries.entrySet().removeIf(entry -> filter.test(entry.getKey(), entry.getValue()));
    weight = entries.values().stream().mapToLong(weigher).sum();
  }

  /** Returns the total weight of the entries. */
  public synchronized long weight() {
    return weight;
  }
}

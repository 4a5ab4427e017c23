package io.sandstore.host.jvm;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** Queues items by their source, and serves the sources in turn. Not thread-safe. */
final class FairQueue<S, T> {
  private final LinkedHashMap<S, ArrayDeque<T>> bySource = new LinkedHashMap<>();
  private int size;

  int size() {
    return size;
  }

  void add(S source, T item) {
    bySource.computeIfAbsent(source, _ -> new ArrayDeque<>()).add(item);
    size++;
  }

  /** Removes the newest item of the next source: under overload, the oldest are about to expire. */
  Optional<T> next() {
    return Optional.ofNullable(bySource.firstEntry()).map(source -> remove(source, true));
  }

  /** Removes the oldest item of the source that has the most. */
  Optional<T> evict() {
    return bySource.entrySet().stream()
        .max(Comparator.comparingInt(source -> source.getValue().size()))
        .map(source -> remove(source, false));
  }

  private T remove(Map.Entry<S, ArrayDeque<T>> entry, boolean newest) {
    S source = entry.getKey();
    ArrayDeque<T> items = entry.getValue();
    bySource.remove(source);
    if (items.size() > 1) {
      bySource.put(source, items);
    }
    size--;
    return newest ? items.removeLast() : items.removeFirst();
  }
}

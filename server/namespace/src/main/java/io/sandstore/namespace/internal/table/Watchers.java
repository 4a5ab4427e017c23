package io.sandstore.namespace.internal.table;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The scans that follow the changes of one table. Needs the namespace's write lock. */
public final class Watchers<K, V> {
  /** Sees each put and removal, before the table's observer. Null stands for an absent value. */
  public interface Watcher<K, V> {
    void changed(K key, @Nullable V before, @Nullable V after);
  }

  private final List<Watcher<K, V>> all = new ArrayList<>();

  public void add(Watcher<K, V> watcher) {
    all.add(watcher);
  }

  public void remove(Watcher<K, V> watcher) {
    all.remove(watcher);
  }

  public void changed(K key, @Nullable V before, @Nullable V after) {
    if (!all.isEmpty()) {
      all.forEach(watcher -> watcher.changed(key, before, after));
    }
  }
}

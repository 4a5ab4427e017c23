package io.sandstore.namespace.internal.state;

import io.sandstore.namespace.internal.table.Keys;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Who wants to hear of the end of a wait for a lock. Thread-safe; no part of the state. */
public final class LockWaits {

  private final Map<Keys.Request, List<CompletableFuture<Boolean>>> listeners =
      new ConcurrentHashMap<>();

  public CompletableFuture<Boolean> add(Keys.Request wait) {
    CompletableFuture<Boolean> ends = new CompletableFuture<>();
    listeners.merge(wait, List.of(ends), (a, b) -> Stream.concat(a.stream(), b.stream()).toList());
    return ends;
  }

  public void remove(Keys.Request wait, CompletableFuture<Boolean> ends) {
    listeners.computeIfPresent(
        wait,
        (key, all) -> {
          var others = all.stream().filter(one -> one != ends).toList();
          return others.isEmpty() ? null : others;
        });
  }

  public void ended(Keys.Request wait) {
    listeners.getOrDefault(wait, List.of()).forEach(ends -> ends.complete(true));
  }

  public void allEnded() {
    listeners.keySet().forEach(this::ended);
  }
}

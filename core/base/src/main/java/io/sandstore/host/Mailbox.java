package io.sandstore.host;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A bounded queue with one reader, who waits by the {@link Clock} and takes everything there is:
 * what piles up while it works becomes its next batch.
 */
public final class Mailbox<T> {

  private final Clock clock;
  private final int capacity;
  private final ArrayDeque<T> items = new ArrayDeque<>();
  private @Nullable CompletableFuture<Boolean> waiting;

  public Mailbox(Clock clock, int capacity) {
    this.clock = clock;
    this.capacity = capacity;
  }

  /** Adds an item unless the box is full. */
  public boolean offer(T item) {
    return add(item, capacity);
  }

  private boolean add(T item, int limit) {
    CompletableFuture<Boolean> reader;
    synchronized (items) {
      if (items.size() >= limit) {
        return false;
      }
      items.addLast(item);
      reader = waiting;
      waiting = null;
    }
    if (reader != null) {
      reader.complete(true);
    }
    return true;
  }

  /** Adds an item however full the box is: for the few that may not get lost. */
  public void put(T item) {
    add(item, Integer.MAX_VALUE);
  }

  public int size() {
    synchronized (items) {
      return items.size();
    }
  }

  /** Takes all items, waiting for the first at most this long; none if the time passed. */
  public List<T> take(Duration limit) throws InterruptedException {
    await(limit);
    return drain();
  }

  /** Waits at most this long for an item, and leaves it in the queue. */
  public void await(Duration limit) throws InterruptedException {
    CompletableFuture<Boolean> arrival;
    synchronized (items) {
      if (!items.isEmpty()) {
        return;
      }
      arrival = new CompletableFuture<>();
      waiting = arrival;
    }
    try {
      clock.await(arrival, limit);
    } catch (TimeoutException e) {
      // Then there is nothing, most likely; look once more all the same.
    } catch (ExecutionException e) {
      throw new IllegalStateException(e);
    }
    synchronized (items) {
      waiting = null;
    }
  }

  /** Takes the matching items without waiting. Any thread may call it. */
  public List<T> extract(Predicate<T> wanted) {
    List<T> taken = new ArrayList<>();
    synchronized (items) {
      for (int left = items.size(); left > 0; left--) {
        T item = items.removeFirst();
        (wanted.test(item) ? taken : items).add(item);
      }
    }
    return taken;
  }

  /** Takes all items without waiting. */
  public List<T> drain() {
    synchronized (items) {
      List<T> all = new ArrayList<>(items);
      items.clear();
      return all;
    }
  }
}

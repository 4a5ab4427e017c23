package io.sandstore.client.internal.cache;

import io.sandstore.host.Clock;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.FileType;
import io.sandstore.wire.ReadTree;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Serves a cache miss with a page of the surrounding tree, once an {@link AccessTrail} shows that a
 * program works through it (decision 99). Each fetched entry costs credit, which hits and the time
 * spent on misses earn. One page is in flight at a time, because renewals share its connection.
 * Thread-safe.
 */
public final class ListingPrefetcher {
  // In entries.
  private static final int PAGE_MIN = 64;
  private static final int PAGE_MAX = 512;
  private static final int CREDIT_MAX = 4 * PAGE_MAX;
  private static final int MISS_CREDIT_MAX = 128;

  /** A miss earns one entry per this time, which is about ten times what an entry costs. */
  private static final long NANOS_PER_ENTRY = 200_000;

  private static final int PENDING_MAX = 256;

  /** How long a miss waits for another thread's page. */
  private static final Duration WAIT_LIMIT = Duration.ofMillis(250);

  /** Sends a query with {@code CacheRequest.prefetch}. */
  public interface Source {
    Answer prefetch(ReadTree query) throws IOException;
  }

  private final Clock clock;
  private final CacheSession cache;

  // Guarded by this.
  private final AccessTrail trail = new AccessTrail();
  private CompletableFuture<Boolean> inFlight = CompletableFuture.completedFuture(true);
  private long credit = PAGE_MAX;
  private int lastMissCredit;

  public ListingPrefetcher(Clock clock, CacheSession cache) {
    this.clock = clock;
    this.cache = cache;
  }

  /**
   * Returns a result from the cache, if need be after a prefetch, or else from the cluster.
   *
   * @param name that is looked up; empty for the first page of a listing
   */
  public <T> T get(
      Source source, long directory, String name, IoCall<Optional<T>> cached, IoCall<T> remote)
      throws IOException {
    Optional<T> found = cached.run();
    if (found.isEmpty() && awaitPage()) {
      found = cached.run();
    }
    if (found.isEmpty()) {
      found = prefetch(source, directory, name, cached);
    }
    if (found.isPresent()) {
      return found.get();
    }
    long start = clock.nanos();
    try {
      return remote.run();
    } finally {
      missed(clock.nanos() - start);
    }
  }

  private synchronized void missed(long nanos) {
    lastMissCredit = Math.clamp(nanos / NANOS_PER_ENTRY, 1, MISS_CREDIT_MAX);
    credit += lastMissCredit;
  }

  private boolean awaitPage() throws IOException {
    CompletableFuture<Boolean> page;
    synchronized (this) {
      page = inFlight;
    }
    ClusterWaits.noteUnlessDone(page, ClusterWaits.Kind.QUERY);
    return !page.isDone() && Waits.interruptibly(() -> Waits.succeeds(clock, page, WAIT_LIMIT));
  }

  /** Returns the cached result after a page has arrived, or empty. */
  private <T> Optional<T> prefetch(
      Source source, long directory, String name, IoCall<Optional<T>> cached) throws IOException {
    CompletableFuture<Boolean> arrived = new CompletableFuture<>();
    Optional<ReadTree> query = Optional.empty();
    synchronized (this) {
      if (inFlight.isDone()) {
        query = cache.read(Duration.ZERO, store -> plan(store, directory, name));
        inFlight = query.isPresent() ? arrived : inFlight;
      }
    }
    if (query.isEmpty()) {
      return Optional.empty();
    }
    try {
      Answer page = source.prefetch(query.get());
      int entries =
          page.getListingsList().stream().mapToInt(listing -> 1 + listing.getEntriesCount()).sum();
      charge(Math.max(entries, PAGE_MIN));
      Optional<T> found = cached.run();
      if (found.isEmpty()) { // As in a directory that keeps changing. A round trip was wasted.
        charge(Math.max(0, PAGE_MAX - entries));
      }
      return found;
    } finally {
      arrived.complete(true);
    }
  }

  private synchronized void charge(int entries) {
    credit -= entries;
  }

  private @Nullable ReadTree plan(CacheStore store, long directory, String name) {
    long earned = (long) store.takePrefetchHits() * Math.max(2, lastMissCredit / 2);
    credit = Math.min(CREDIT_MAX, credit + earned);
    long top = trail.record(store, directory, name);
    int limit = (int) Math.min(credit, Math.min(PAGE_MAX, store.capacity() / 16));
    CacheStore.Scope scope = store.peekScope(directory);
    if (top == 0 || limit < PAGE_MIN || scope == null) {
      return null;
    }
    ReadTree.Builder query = ReadTree.newBuilder().setLimit(limit);
    query.getOptionsBuilder().setLimit(name.isEmpty() ? 0 : limit);
    Optional<String> unlisted = scope.names.unlisted();
    boolean isLong = scope.names.size() >= limit || !unlisted.orElse("").isEmpty();
    query
        .addPendingBuilder()
        .setDirectory(directory)
        .setAfter(isLong ? justBefore(name) : "")
        .setLevels(unlisted.isPresent() ? AccessTrail.DEPTH_MAX : 0);
    addIncomplete(query, store, new Neighbors(store, directory, "", top));
    return query.build();
  }

  /** Adds the directories that are not fully cached, except those that the query reaches anyway. */
  private static void addIncomplete(ReadTree.Builder query, CacheStore store, Neighbors neighbors) {
    Set<Long> reached = new HashSet<>();
    if (query.getPending(0).getLevels() > 0) {
      reached.add(query.getPending(0).getDirectory());
    }
    for (long id = neighbors.next(FileType.DIRECTORY);
        id != 0 && query.getPendingCount() < PENDING_MAX;
        id = neighbors.next(FileType.DIRECTORY)) {
      CacheStore.Scope scope = store.peekScope(id);
      Optional<String> after = scope == null ? Optional.of("") : scope.names.unlisted();
      if (scope != null && reached.contains(scope.parent)) {
        reached.add(id);
      } else if (after.isPresent()) {
        reached.add(id);
        query
            .addPendingBuilder()
            .setDirectory(id)
            .setAfter(after.get())
            .setLevels(AccessTrail.DEPTH_MAX);
      } else if (scope != null && scope.hasLostInodes) {
        query.addPendingBuilder().setDirectory(id);
      }
    }
  }

  private static String justBefore(String name) {
    return name.isEmpty() ? "" : name.substring(0, name.offsetByCodePoints(name.length(), -1));
  }
}

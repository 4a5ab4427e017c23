package io.sandstore.node.internal.lease;

import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Invalidation;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The primary's record of one epoch of a client's cache: its leases, and the invalidations that it
 * has not acknowledged. {@link CacheLeaseTable} guards it.
 */
final class CacheHolder {

  /** A client with more unacknowledged invalidations than this loses its leases. */
  static final int QUEUE_BYTES_MAX = 512 << 10;

  private static final int NARROW_QUEUE_BYTES_MAX = 32 << 10;

  record Id(long client, long epoch) {}

  /**
   * What a command waits for.
   *
   * @param until when the leases end that the client had before this invalidation
   */
  record Wait(CompletableFuture<Boolean> acknowledged, long until) {}

  private record Queued(Invalidation invalidation, Wait waiter) {}

  final Id id;

  /** A user or reader, who gets neither subtrees nor the names that others change. */
  final boolean confined;

  /** See {@code CacheRequest.narrow}. */
  final boolean narrow;

  final Set<Long> directories = new LinkedHashSet<>();
  final Set<Long> subtrees = new LinkedHashSet<>();

  /** The narrow leases, oldest first, each with the number of the last invalidation before it. */
  final SequencedMap<Long, Long> inodes = new LinkedHashMap<>();

  /** The newest tenure of exclusive leases that the client has named. */
  long tenure;

  /** See {@code CacheRequest.knows_terms}. */
  boolean knowsTerms;

  /** See {@code CacheRequest.releases_idle}. */
  boolean releasesIdle;

  /** The session of the client's last command. Delegations and reservations are recalled by it. */
  long session;

  private final long grant;
  private final ArrayDeque<Queued> queue = new ArrayDeque<>();
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private CompletableFuture<Boolean> news = new CompletableFuture<>();
  private int queuedBytes;
  private long number;
  private long until;
  private long lastRenewal;
  private boolean revoked;

  CacheHolder(Id id, boolean confined, boolean narrow, long grant, long until) {
    this.id = id;
    this.confined = confined;
    this.narrow = narrow;
    this.grant = grant;
    this.until = until;
  }

  boolean isExpired(long at) {
    return until - at <= 0;
  }

  long remaining(long at) {
    return until - at;
  }

  /** Completes when another client's command waits for this one, or the leases end. */
  CompletableFuture<Boolean> news() {
    return news;
  }

  /** Stops all responses and renewals. The leases end when they expire or the client says so. */
  Wait revoke() {
    revoked = true;
    news.complete(true);
    return new Wait(ended, until);
  }

  Wait invalidate(Invalidation.Builder builder) {
    Invalidation invalidation = builder.setNumber(++number).build();
    int limit = narrow ? NARROW_QUEUE_BYTES_MAX : QUEUE_BYTES_MAX;
    if (revoked || queuedBytes + invalidation.getSerializedSize() > limit) {
      return revoke();
    }
    Wait wait = new Wait(new CompletableFuture<>(), until);
    queue.addLast(new Queued(invalidation, wait));
    queuedBytes += invalidation.getSerializedSize();
    if (!invalidation.getOwn()) {
      news.complete(true);
    }
    return wait;
  }

  void acknowledge(long upTo, Consumer<Invalidation> acknowledged) {
    while (!queue.isEmpty() && queue.getFirst().invalidation.getNumber() <= upTo) {
      Queued first = queue.removeFirst();
      queuedBytes -= first.invalidation.getSerializedSize();
      acknowledged.accept(first.invalidation);
      first.waiter.acknowledged.complete(true);
    }
    if (news.isDone() && !revoked && queue.stream().allMatch(q -> q.invalidation.getOwn())) {
      news = new CompletableFuture<>();
    }
  }

  /**
   * Returns false for a duplicate. Otherwise takes a number, by which the client recognizes the
   * states that were granted before it released their directory.
   */
  boolean beginRelease(long renewal) {
    if (renewal <= lastRenewal) {
      return false;
    }
    lastRenewal = renewal;
    number++;
    return true;
  }

  /**
   * Extends the leases. Waiting commands are not delayed, because every response that carries the
   * new time also carries their invalidations.
   */
  void extend(long newUntil, long at) {
    if (!queue.isEmpty() && queue.getFirst().waiter.until - at <= 0) {
      revoke(); // It renews without acknowledging, and would delay every command.
    } else if (!revoked && newUntil - until > 0) {
      until = newUntil;
    }
  }

  void end() {
    revoke();
    acknowledge(Long.MAX_VALUE, _ -> {});
    ended.complete(true);
  }

  /**
   * @param since the lease's length counts from here; not before the request arrived
   */
  Optional<CacheUpdate.Builder> update(long received, long since) {
    if (revoked) {
      return Optional.empty();
    }
    CacheUpdate.Builder update =
        CacheUpdate.newBuilder()
            .setGrant(grant)
            .setValidUs(Math.toIntExact(Math.max(0, (until - since) / 1000)))
            .setNumber(number);
    // From the end, because the client has received most of the queue.
    for (Queued queued : queue.reversed()) {
      if (queued.invalidation.getNumber() <= received) {
        break;
      }
      update.addInvalidations(queued.invalidation);
    }
    return Optional.of(update);
  }
}

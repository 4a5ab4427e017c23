package io.sandstore.node.internal.lease;

import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Invalidation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * The exclusive leases on directories, under which a client changes them locally (decision 56).
 * They last as long as the holder's other leases, and are recalled and returned all at once. {@link
 * CacheLeaseTable} guards it.
 */
final class DirectoryOwners {

  static final int PER_HOLDER_MAX = 2048;
  static final int DIRECTORIES_MAX = 1 << 17;

  /** A holder that keeps renewing, but does not return its tenure, loses it after this long. */
  static final Duration RETURN_LIMIT = Duration.ofSeconds(5);

  /** A directory that was recalled is not granted again for this long. */
  static final Duration CONTENDED = Duration.ofSeconds(2);

  /** A directory that was recalled is not granted ahead of its use for this long. */
  private static final Duration SHARED = Duration.ofSeconds(30);

  private static final class Tenure {
    final CacheHolder holder;
    final long number;
    final List<Long> directories = new ArrayList<>();
    final Set<Long> speculative = new HashSet<>();
    final CompletableFuture<Boolean> returned = new CompletableFuture<>();
    boolean recalled;
    long returnBy;

    Tenure(CacheHolder holder, long number) {
      this.holder = holder;
      this.number = number;
    }
  }

  private final Map<CacheHolder, Tenure> tenures = new LinkedHashMap<>();
  private final Map<Long, Tenure> owners = new HashMap<>();
  private final SequencedMap<Long, Long> contendedUntil = new LinkedHashMap<>();
  private final SequencedMap<Long, Long> sharedUntil = new LinkedHashMap<>();
  private OptionalLong allContendedUntil = OptionalLong.empty();

  /** Returns true if a client other than this one owns any directory. */
  boolean anyForeign(long client) {
    return !tenures.isEmpty()
        && tenures.keySet().stream().anyMatch(holder -> holder.id.client() != client);
  }

  /** Counts the holders other than this client whose leases have not expired. */
  int countExcept(long client, long at) {
    return (int)
        tenures.keySet().stream()
            .filter(holder -> holder.id.client() != client && !holder.isExpired(at))
            .count();
  }

  Set<Long> directories() {
    return owners.keySet();
  }

  /** Returns the directories of the matching holders. */
  List<Long> directoriesOf(Predicate<CacheHolder> matches) {
    return tenures.values().stream()
        .filter(tenure -> matches.test(tenure.holder))
        .flatMap(tenure -> tenure.directories.stream())
        .toList();
  }

  boolean isForeign(long directory, long client) {
    Tenure owner = owners.get(directory);
    return owner != null && owner.holder.id.client() != client;
  }

  boolean isShared(long directory, long at) {
    return sharedUntil.getOrDefault(directory, at) - at > 0;
  }

  /** Returns true if a directory has no owner and was not recalled recently. */
  boolean isAvailable(long directory, long at) {
    return !owners.containsKey(directory) && contendedUntil.getOrDefault(directory, at) - at <= 0;
  }

  /**
   * Records that the owner may never change a directory, so that its recall proves no contention.
   */
  void markSpeculative(long directory) {
    Tenure owner = owners.get(directory);
    if (owner != null) {
      owner.speculative.add(directory);
    }
  }

  /** Makes the holder the owner of a directory that no other client has cached, if it may be. */
  boolean grant(CacheHolder holder, long number, long directory, long at) {
    while (!contendedUntil.isEmpty() && contendedUntil.firstEntry().getValue() - at <= 0) {
      contendedUntil.pollFirstEntry();
    }
    if (allContendedUntil.orElse(at) - at > 0) {
      return false;
    }
    Tenure tenure = tenures.getOrDefault(holder, new Tenure(holder, number));
    if (number != holder.tenure || tenure.recalled || contendedUntil.containsKey(directory)) {
      return false;
    }
    if (owners.containsKey(directory)) {
      return owners.get(directory) == tenure;
    }
    if (tenure.directories.size() >= PER_HOLDER_MAX || owners.size() >= DIRECTORIES_MAX) {
      return false;
    }
    tenures.put(holder, tenure);
    tenure.directories.add(directory);
    owners.put(directory, tenure);
    return true;
  }

  /** Ends the tenure that a request returns. */
  void receive(CacheHolder holder, CacheRequest request) {
    holder.knowsTerms |= request.getKnowsTerms();
    holder.releasesIdle |= request.getReleasesIdle();
    if (request.getTenure() > holder.tenure) {
      holder.tenure = request.getTenure();
      end(holder);
    }
  }

  void end(CacheHolder holder) {
    Tenure tenure = tenures.remove(holder);
    if (tenure != null) {
      tenure.directories.forEach(owners::remove);
      tenure.returned.complete(true);
    }
  }

  /**
   * Recalls those of the directories that other clients own.
   *
   * @return what to wait for before asking again, or empty if nobody else owns any
   */
  Optional<CacheHolder.Wait> recall(Collection<Long> directories, long client, long at) {
    Optional<CacheHolder.Wait> wait = Optional.empty();
    for (long directory : directories) {
      Tenure owner = owners.get(directory);
      if (owner != null && owner.holder.id.client() != client) {
        sharedUntil.putLast(directory, at + SHARED.toNanos());
        while (sharedUntil.size() > DIRECTORIES_MAX
            || sharedUntil.firstEntry().getValue() - at <= 0) {
          sharedUntil.pollFirstEntry();
        }
        if (!owner.speculative.contains(directory)) {
          contendedUntil.putLast(directory, at + CONTENDED.toNanos());
        }
        Optional<CacheHolder.Wait> next = recall(owner, at);
        wait = next.isPresent() ? next : wait;
      }
    }
    return wait;
  }

  /**
   * As {@link #recall(Collection, long, long)}, for all directories. None is granted meanwhile, or
   * the holders could take turns for ever.
   */
  Optional<CacheHolder.Wait> recallAll(long client, long at) {
    Optional<CacheHolder.Wait> wait =
        recall(owners.keySet().stream().sorted().toList(), client, at);
    if (wait.isPresent()) {
      allContendedUntil = OptionalLong.of(at + CONTENDED.toNanos());
    }
    return wait;
  }

  /** Asks the holder to return its tenure, if it has one. */
  void recall(CacheHolder holder, long at) {
    Tenure tenure = tenures.get(holder);
    if (tenure != null) {
      var _ = recall(tenure, at);
    }
  }

  private Optional<CacheHolder.Wait> recall(Tenure tenure, long at) {
    CacheHolder holder = tenure.holder;
    if (!tenure.recalled) {
      tenure.recalled = true;
      tenure.returnBy = at + RETURN_LIMIT.toNanos();
      holder.invalidate(Invalidation.newBuilder().setRecalledTenure(tenure.number));
    }
    long left = Math.min(holder.remaining(at), tenure.returnBy - at);
    if (left > 0) {
      return Optional.of(new CacheHolder.Wait(tenure.returned, at + left));
    }
    holder.revoke();
    end(holder);
    return Optional.empty();
  }
}

package io.sandstore.node.internal.lease;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.internal.LeaseView;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.ExclusiveLease;
import io.sandstore.wire.FileType;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.WriteBackTerms;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Serves requests for exclusive leases, which take over the idle leases of other clients.
 * Thread-safe.
 *
 * @param answersAllQueries false if other nodes answer queries too, which cannot recall a lease
 */
record ExclusiveGrants(Clock clock, LeaseView namespace, Leases leases, boolean answersAllQueries) {
  /** More {@code further_directories} than these are ignored. */
  private static final int FURTHER_MAX = 256;

  /** A holder that responds later keeps its leases for this request. */
  private static final Duration RELEASE_LIMIT = Duration.ofMillis(250);

  private static final int WRITE_AND_SEARCH = 3;

  /** Asks other clients to release the requested directories, and waits for their responses. */
  void takeOver(Ask ask, Deadline deadline) throws InterruptedException {
    List<Long> wanted = new ArrayList<>();
    if (isPossible(ask)) {
      wanted.addAll(writable(ask, List.of(ask.getQuery().getAccess().getInode())));
    }
    if (wanted.isEmpty()) {
      return;
    }
    wanted.addAll(further(ask));
    Deadline limit = clock.deadline(deadline.leftAtMost(RELEASE_LIMIT));
    for (CacheHolder.Wait wait :
        leases.cacheTable().requestRelease(ask.getCache(), wanted, clock.nanos())) {
      Waits.succeeds(clock, wait.acknowledged(), limit.left());
    }
  }

  /** Grants the leases of a request whose query has succeeded, as far as that is possible. */
  Optional<ExclusiveLease.Builder> grant(Ask ask) {
    Optional<Credentials> writer =
        isPossible(ask) ? namespace.identity(ask.getCredentials()) : Optional.empty();
    long subject = ask.getQuery().getAccess().getInode();
    Optional<WriteBackTerms> granted =
        writer.flatMap(ids -> leases.own(ask.getCache(), subject, ids.getUid()));
    if (granted.isEmpty()) {
      return Optional.empty();
    }
    ExclusiveLease.Builder lease =
        ExclusiveLease.newBuilder().setWriter(writer.orElseThrow()).setTerms(granted.get());
    for (long directory : further(ask)) {
      Optional<WriteBackTerms> terms =
          leases.own(ask.getCache(), directory, lease.getWriter().getUid());
      if (terms.isPresent()) {
        leases.cacheTable().markSpeculative(directory);
        lease.addFurtherBuilder().setDirectory(directory).setTerms(terms.get());
      }
    }
    return Optional.of(lease);
  }

  private boolean isPossible(Ask ask) {
    return ask.getCache().getExclusive()
        && answersAllQueries
        && ask.hasCredentials()
        && ask.getQuery().getAccess().getMask() == WRITE_AND_SEARCH;
  }

  private List<Long> further(Ask ask) {
    int limit = Math.min(FURTHER_MAX, leases.cacheTable().affordableGrants());
    return writable(
        ask,
        ask.getCache().getFurtherDirectoriesList().stream()
            .limit(limit)
            .filter(directory -> !leases.cacheTable().isShared(directory, clock.nanos()))
            .toList());
  }

  /** Returns those of the inodes that are directories in which the caller may create files. */
  private List<Long> writable(Ask ask, List<Long> inodes) {
    return namespace
        .cacheStates(Optional.of(ask.getCredentials()), inodes, List.of())
        .inodes()
        .stream()
        .filter(state -> state.getAnswer().getAttributes().getType() == FileType.DIRECTORY)
        .filter(state -> (state.getAllowed() & WRITE_AND_SEARCH) == WRITE_AND_SEARCH)
        .map(InodeState::getScope)
        .toList();
  }
}

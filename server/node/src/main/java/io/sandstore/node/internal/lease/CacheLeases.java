package io.sandstore.node.internal.lease;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.namespace.CacheStates;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.LeaseView;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.CacheUpdate;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ExclusiveLease;
import io.sandstore.wire.FileType;
import io.sandstore.wire.Header;
import io.sandstore.wire.InodeState;
import io.sandstore.wire.KeepLeasesReply;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * Serves clients that cache under leases: adds leased states and pending invalidations to the
 * responses of their queries and commands, and renews their leases. Thread-safe.
 */
public final class CacheLeases {

  /** The longest delay of a renewal's response. */
  private static final Duration POLL = Duration.ofMillis(250);

  private static final int READ_AND_SEARCH = 5;

  private final Clock clock;
  private final LeaseView namespace;
  private final Leases leases;
  private final CacheLeaseTable table;
  private final ExclusiveGrants exclusive;
  private final boolean answersAllQueries;

  /**
   * @param answersAllQueries false if other nodes answer queries too, which cannot recall a lease
   */
  public CacheLeases(Clock clock, LeaseView namespace, Leases leases, boolean answersAllQueries) {
    this.answersAllQueries = answersAllQueries;
    this.clock = clock;
    this.namespace = namespace;
    this.leases = leases;
    this.table = leases.cacheTable();
    this.exclusive = new ExclusiveGrants(clock, namespace, leases, answersAllQueries);
  }

  /** Waits until other clients have returned the leases that are in the way of a query. */
  public void prepare(Ask ask, Deadline deadline) throws IOException, InterruptedException {
    if (!PrefetchedPages.isPrefetch(ask)) {
      exclusive.takeOver(ask, deadline);
      leases.recallFor(ask, deadline);
    }
  }

  /** Runs a query, and leases the inodes and names that it is about. */
  public Header.Builder answer(Ask ask, Supplier<Answer> query) {
    Optional<CacheLeaseTable.Ticket> ticket = leases.ticket();
    Answer answer = query.get();
    Optional<Credentials> caller =
        Optional.of(ask.getCredentials()).filter(_ -> ask.hasCredentials());
    if (PrefetchedPages.isPrefetch(ask)) {
      Answer page =
          PrefetchedPages.without(
              directory -> table.hasOtherOwner(directory, ask.getCache()),
              ask.getQuery().getReadTree(),
              answer);
      return with(
          Header.newBuilder().setAnswer(page),
          grant(ask.getCache(), caller, ticket, PrefetchedPages.inodes(page), Set.of()));
    }
    if (ask.getCache().getNarrow()) {
      CacheStates states = narrowStates(ask.getQuery(), answer);
      return with(
          Header.newBuilder().setAnswer(answer),
          ticket.isPresent()
              ? table.grant(ask.getCache(), true, states, ticket.get(), clock.nanos())
              : table.update(ask.getCache(), clock.nanos()));
    }
    Set<Long> inodes = new LinkedHashSet<>();
    Set<Touched.Name> names = new LinkedHashSet<>();
    Location location = ask.getQuery().getLookup().getLocation();
    boolean resolved = !answer.hasFault() || answer.getFault().getErrno() == Errno.ENOENT;
    if (resolved && isOneName(location)) {
      inodes.add(location.getBase());
      names.add(new Touched.Name(location.getBase(), location.getPath()));
    }
    inodes.add(answer.getAttributes().getInode());
    inodes.add(ask.getQuery().getGetXattr().getInode());
    inodes.add(ask.getQuery().getListXattrs().getInode());
    for (DirectoryEntry entry : answer.getEntriesList()) {
      // A subdirectory would need its own lease. Links are 0 if the caller may not search.
      if (entry.getAttributes().getType() != FileType.DIRECTORY
          && entry.getAttributes().getLinks() > 0) {
        inodes.add(entry.getAttributes().getInode());
      }
    }

    Optional<CacheUpdate.Builder> update = grant(ask.getCache(), caller, ticket, inodes, names);
    boolean mayOwn = !answer.hasFault() && update.filter(u -> u.getInodesCount() > 0).isPresent();
    Optional<ExclusiveLease.Builder> lease = mayOwn ? exclusive.grant(ask) : Optional.empty();
    if (lease.isPresent()) {
      // Again, to include the invalidation of any command that began before the exclusive lease.
      update = grant(ask.getCache(), caller, leases.ticket(), inodes, names);
      update.ifPresent(granted -> granted.setExclusive(lease.get().setNowMs(clock.millis())));
    }
    return with(Header.newBuilder().setAnswer(answer), update);
  }

  /**
   * Returns the inodes in a complete layout or listing, which reveal no more than the answer does.
   * Links are 0 after an error, for a file without a name, and if the caller may not search.
   */
  private static CacheStates narrowStates(Query query, Answer answer) {
    Attributes subject = answer.getAttributes();
    boolean listing = query.hasReadDirectory() && query.getReadDirectory().getAfter().isEmpty();
    List<InodeState> states = new ArrayList<>();
    states.add(narrowState(subject, listing ? READ_AND_SEARCH : 0));
    answer.getEntriesList().forEach(entry -> states.add(narrowState(entry.getAttributes(), 0)));
    return (listing || subject.getType() == FileType.REGULAR)
            && !answer.getMore()
            && states.stream().allMatch(state -> state.getAnswer().getAttributes().getLinks() > 0)
        ? new CacheStates(states, List.of())
        : CacheStates.NONE;
  }

  private static InodeState narrowState(Attributes inode, int allowed) {
    return InodeState.newBuilder()
        .setAnswer(Answer.newBuilder().setAttributes(inode))
        .setScope(inode.getInode())
        .setAllowed(allowed)
        .build();
  }

  private static boolean isOneName(Location location) {
    return location.getBase() != 0
        && !location.getPath().isEmpty()
        && location.getPath().indexOf('/') < 0;
  }

  /** Returns the response to a command, with the new states of what it touched. */
  public Header.Builder outcome(Mutate mutate, Outcome outcome, Touched touched) {
    if (mutate.getCache().getNarrow()) {
      return with(
          Header.newBuilder().setOutcome(outcome), table.update(mutate.getCache(), clock.nanos()));
    }
    Set<Long> inodes = new LinkedHashSet<>(touched.inodes());
    inodes.add(outcome.getAttributes().getInode());
    List<Touched.Name> names =
        touched.changed().stream().filter(name -> !name.name().equals("..")).toList();
    Optional<Credentials> caller =
        Optional.of(mutate.getCredentials()).filter(_ -> mutate.hasCredentials());
    Optional<CacheUpdate.Builder> update =
        grant(mutate.getCache(), caller, leases.ticket(), inodes, new LinkedHashSet<>(names));
    if (!outcome.hasFault() && mutate.getCommand().getSession() != 0) {
      table.setSession(mutate.getCache(), mutate.getCommand().getSession());
    }
    List<Long> created =
        mutate.getCommand().getCompound().getStepsList().stream()
            .limit(outcome.getValue())
            .filter(Compound.Step::hasMkdir)
            .map(Compound.Step::getInode)
            .toList();
    if (answersAllQueries && !created.isEmpty()) {
      table.ownCreated(mutate.getCache(), created, clock.nanos());
    }
    return with(Header.newBuilder().setOutcome(outcome), update);
  }

  private Optional<CacheUpdate.Builder> grant(
      CacheRequest request,
      Optional<Credentials> caller,
      Optional<CacheLeaseTable.Ticket> ticket,
      Set<Long> inodes,
      Set<Touched.Name> names) {
    inodes.remove(0L);
    if (ticket.isEmpty()) {
      return table.update(request, clock.nanos());
    }
    CacheStates states = namespace.cacheStates(caller, inodes, names);
    boolean confined = caller.filter(credentials -> !credentials.getUser().isEmpty()).isPresent();
    return table.grant(request, confined, states, ticket.get(), clock.nanos());
  }

  /** Returns when the client has an invalidation to apply, or after at most {@link #POLL}. */
  public Header.Builder renew(CacheRenewal renewal, Deadline deadline) throws InterruptedException {
    long came = clock.nanos();
    CompletableFuture<Boolean> news = table.receive(renewal, came);
    extend(renewal.getRequest());
    // The client must hear from this renewal and from the next one before its leases end.
    long delay = Math.min(POLL.toNanos(), table.remaining(renewal.getRequest(), came) / 3);
    // After a timeout, the response only extends the leases.
    Waits.succeeds(clock, news, deadline.leftAtMost(Duration.ofNanos(delay)));
    extend(renewal.getRequest());
    return with(
        Header.newBuilder().setKeepLeasesReply(KeepLeasesReply.getDefaultInstance()),
        table.renewed(renewal.getRequest(), came, clock.nanos()));
  }

  private void extend(CacheRequest request) {
    leases.renewableUntil().ifPresent(until -> table.extend(request, until, clock.nanos()));
  }

  private Header.Builder with(Header.Builder response, Optional<CacheUpdate.Builder> update) {
    update.ifPresent(present -> response.setCacheUpdate(present.setCompounds(true)));
    return response;
  }
}

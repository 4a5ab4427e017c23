package io.sandstore.node.internal.lease;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.LeaseView;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRequest;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.WriteBackTerms;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongPredicate;

/**
 * Proposes each command once no other client caches what it may change. Only the primary grants
 * leases, and none beyond {@link CommandLog#promise}, so the next primary need not know of them.
 *
 * <p>A command's footprint is computed before it is proposed. It holds only if every command that
 * is applied in between passed through the {@link CommandOrder} in the same period. A period starts
 * when leases are requested after an idle time, or with a new epoch of the log. No command begins
 * and no lease is granted until the commands of earlier periods have ended. Thread-safe.
 */
public final class Leases {

  /** Without leases for so long, commands are not looked at any more. */
  private static final Duration IDLE = Duration.ofSeconds(5);

  private static final Duration SETTLE_LIMIT = Duration.ofSeconds(2);

  /** After which somebody who waits looks again, though he was told nothing. */
  private static final Duration PAUSE = Duration.ofMillis(10);

  /** Longer, because each attempt of a tree command walks the tree. */
  private static final Duration TREE_PAUSE = Duration.ofMillis(250);

  private final Host host;
  private final Clock clock;
  private final CommandLog log;
  private final LeaseView namespace;
  private final CacheLeaseTable cacheTable;

  /** Commands are looked at. */
  private volatile boolean watching;

  /** Commands under way that are not. */
  private final AtomicInteger unseen = new AtomicInteger();

  private final AtomicBoolean settling = new AtomicBoolean();
  private final ReentrantLock lock = new ReentrantLock();

  // Guarded by the lock.
  private final CommandOrder order = new CommandOrder();
  private long wantedAt;
  private long epoch;

  /** Counts periods. */
  private long period;

  /** Changes under way of this period, and of those before. */
  private int current;

  private int early;

  /** Commands of which it is not known whether they will still be applied, and how many are. */
  private long lost;

  private long settled;

  /**
   * The directories of the tree command that is waiting or in flight. No other command that uses
   * their names begins, so what it touches stays known, and a busy tree cannot starve it.
   */
  private Set<Long> fence = Set.of();

  /** A quota is being set, so no exclusive lease is granted. */
  private boolean settingQuota;

  /**
   * The {@link #redefinedTrees} of the commands in flight. No exclusive lease is granted in them.
   */
  private final List<Long> redefining = new ArrayList<>();

  private boolean awaited;
  private CompletableFuture<Boolean> moved = new CompletableFuture<>();

  public Leases(Host host, CommandLog log, LeaseView namespace) {
    this.host = host;
    this.clock = host.clock();
    this.log = log;
    this.namespace = namespace;
    this.cacheTable = new CacheLeaseTable(namespace::scopes, () -> host.random().nextLong());
  }

  public CacheLeaseTable cacheTable() {
    return cacheTable;
  }

  /** A command under way, and when it was looked at. */
  private record Begun(CacheLeaseTable.Change cached, long period, List<Long> redefined) {}

  // --- Changes ---

  /**
   * Proposes a command, once nobody keeps anything that it may change.
   *
   * @param from the request that it came with
   * @param touched receives what the command may change, if any client can hold a lease
   * @throws PosixException EAGAIN if somebody did up to the deadline, and as {@link
   *     CommandLog#propose}
   */
  public Outcome propose(Command command, Mutate from, Deadline deadline, Consumer<Touched> touched)
      throws IOException, InterruptedException {
    if (!watching) {
      unseen.incrementAndGet();
      if (!watching) { // who gives leases looks the other way round
        return proposeUnseen(command, deadline);
      }
      unseen.decrementAndGet();
    }
    try {
      return proposeSeen(command, from, deadline, touched);
    } finally {
      if (Operations.of(command).has(Trait.ON_TREE)) {
        liftFence();
      }
    }
  }

  private void liftFence() {
    lock.lock();
    try {
      settingQuota = false;
      fence = Set.of();
      move();
    } finally {
      lock.unlock();
    }
  }

  private Outcome proposeSeen(
      Command command, Mutate from, Deadline deadline, Consumer<Touched> touched)
      throws IOException, InterruptedException {
    Begun begun = begin(command, from, deadline);
    boolean over = true;
    try {
      touched.accept(begun.cached.touched());
      awaitCaches(begun.cached, deadline);
      over = false; // from here on it may be in the log
      Outcome outcome = log.propose(command, deadline);
      over = true;
      if (begun.cached.moves() && Operations.of(command).has(Trait.MOVES_NAMES)) {
        cacheTable.recallWithoutTerms(namespace::isUnderQuota, clock.nanos());
      }
      return outcome;
    } catch (PosixException e) {
      over = true; // it was not taken
      throw e;
    } finally {
      end(begun, over);
    }
  }

  private Outcome proposeUnseen(Command command, Deadline deadline)
      throws IOException, InterruptedException {
    boolean over = false;
    try {
      Outcome outcome = log.propose(command, deadline);
      over = true;
      return outcome;
    } catch (PosixException e) {
      over = true;
      throw e;
    } finally {
      if (over && !watching) {
        unseen.decrementAndGet();
      } else {
        endUnseen(over);
      }
    }
  }

  private void endUnseen(boolean over) {
    lock.lock();
    try {
      lost += over ? 0 : 1;
      unseen.decrementAndGet(); // after that, so that no lease is given in between
      move();
    } finally {
      lock.unlock();
    }
  }

  private Begun begin(Command command, Mutate from, Deadline deadline)
      throws IOException, InterruptedException {
    boolean onTree = Operations.of(command).has(Trait.ON_TREE);
    boolean caughtUp = false;
    while (true) {
      boolean guessed = false;
      CompletableFuture<Boolean> next;
      lock.lock();
      try {
        long at = clock.nanos();
        Optional<CacheHolder.Wait> recalled = Optional.empty();
        if (isClear() && !(onTree && order.anyChangeIn(fence))) {
          Touched touched = namespace.touched(command);
          // A user's command touches everything only if it replaces a large tree, or names a
          // directory that does not exist yet.
          guessed =
              touched.everything()
                  && touched.wholeDirectories().isEmpty()
                  && !command.getCredentials().getUser().isEmpty()
                  && !Operations.of(command).has(Trait.GLOBAL);
          recalled =
              guessed
                  ? Optional.empty()
                  : recallFor(command, touched, from.getCache(), at)
                      .or(() -> recallReservations(from, at));
          if (onTree) { // A recalled client must be able to commit its changes.
            fence = recalled.isPresent() ? Set.of() : touched.wholeDirectories();
            settingQuota = Operations.of(command).has(Trait.SETS_QUOTA);
          }
          boolean fenced =
              onTree
                  ? order.anyChangeIn(fence)
                  : CommandOrder.anyIn(fence, touched.looked(), touched.changed());
          if (!guessed && recalled.isEmpty() && !fenced && order.tryBegin(touched)) {
            watching = at - wantedAt < IDLE.toNanos() || cacheTable.anyLive(at);
            current++;
            CacheLeaseTable.Change cached =
                cacheTable.begin(touched, permissionsChangedBy(command), from.getCache(), at);
            List<Long> redefined = redefinedTrees(command, touched);
            redefining.addAll(redefined);
            return new Begun(cached, period, redefined);
          }
        }
        next = recalled.map(CacheHolder.Wait::acknowledged).orElseGet(this::next);
      } finally {
        lock.unlock();
      }
      if (!(log.commands() instanceof Route.Here)) {
        throw new PosixException(Errno.NOT_PRIMARY, "this node does not accept commands");
      }
      if (!guessed) {
        await(next, deadline, onTree ? TREE_PAUSE : PAUSE);
      } else if (caughtUp) {
        throw new PosixException(Errno.ESTALE, "no such directory");
      } else {
        log.readBarrier(deadline); // Another node may have applied its creation first.
        caughtUp = true;
      }
    }
  }

  /** Recalls other clients' exclusive leases on what a command changes or reads. */
  private Optional<CacheHolder.Wait> recallFor(
      Command command, Touched touched, CacheRequest from, long at) {
    boolean invisible = Operations.of(command).has(Trait.INVISIBLE);
    if (invisible || !cacheTable.hasOtherOwners(from)) {
      return Optional.empty();
    }
    Set<Long> trees = new HashSet<>(namespace.consultedTrees(command));
    trees.addAll(redefinedTrees(command, touched));
    return cacheTable.recall(
        touched, cacheTable.withOwnedIn(trees, namespace.consulted(command)), from, at);
  }

  /** Recalls the exclusive leases of all clients, the sender too, that reserve space it needs. */
  private Optional<CacheHolder.Wait> recallReservations(Mutate from, long at) {
    return cacheTable.hasOtherOwners(CacheRequest.getDefaultInstance())
        ? cacheTable.recallSessions(namespace.reservationsInTheWay(from), at)
        : Optional.empty();
  }

  /** Returns the directories below which a command may change the quotas or the access rights. */
  private List<Long> redefinedTrees(Command command, Touched touched) {
    if (Operations.of(command).has(Trait.MOVES_NAMES)) {
      return touched.changed().stream()
          .filter(name -> name.name().equals(".."))
          .map(Touched.Name::directory)
          .toList();
    }
    if (!Operations.of(command).setsModeOrOwner()) {
      return List.of();
    }
    return touched.inodes().stream()
        .filter(inode -> namespace.scopes(inode, 1).contains(inode))
        .filter(permissionsChangedBy(command)::test)
        .toList();
  }

  /** A user's attempt on the directory of another fails, and must not end the leases on it. */
  private LongPredicate permissionsChangedBy(Command command) {
    boolean changes = Operations.of(command).changesPermissions();
    if (!changes || !command.getCredentials().getItself()) {
      return _ -> changes;
    }
    Optional<Integer> uid = namespace.identity(command.getCredentials()).map(Credentials::getUid);
    return directory -> uid.equals(Optional.of(namespace.ownerOf(directory)));
  }

  /** True if the state is such that what a command touches can be told. The caller has the lock. */
  private boolean isClear() {
    CommandLog.Standing standing = log.standing();
    if (standing.epoch() != epoch) {
      epoch = standing.epoch();
      beginPeriod();
    }
    if (lost != settled) {
      settleSoon();
    }
    return standing.serves() && lost == settled && early == 0 && unseen.get() == 0;
  }

  private void beginPeriod() {
    period++;
    early += current;
    current = 0;
  }

  private void awaitCaches(CacheLeaseTable.Change change, Deadline deadline)
      throws IOException, InterruptedException {
    for (CacheHolder.Wait wait : change.waits()) {
      while (!wait.acknowledged().isDone() && wait.until() - clock.nanos() > 0) {
        await(wait.acknowledged(), deadline, Duration.ofNanos(wait.until() - clock.nanos()));
      }
    }
  }

  private void end(Begun begun, boolean over) {
    lock.lock();
    try {
      lost += over ? 0 : 1;
      order.end(begun.cached.touched());
      cacheTable.end(begun.cached);
      begun.redefined.forEach(redefining::remove);
      if (begun.period == period) {
        current--;
      } else {
        early--;
      }
      if (begun.cached.touched().everything()) {
        beginPeriod(); // those under way were looked at when names led elsewhere, perhaps
      }
      move();
    } finally {
      lock.unlock();
    }
  }

  /** Completed when a change has ended. The caller has the lock. */
  private CompletableFuture<Boolean> next() {
    awaited = true;
    return moved;
  }

  private void move() {
    if (awaited) {
      awaited = false;
      CompletableFuture<Boolean> before = moved;
      moved = new CompletableFuture<>();
      before.complete(true);
    }
  }

  private void await(CompletableFuture<Boolean> next, Deadline deadline, Duration limit)
      throws IOException, InterruptedException {
    if (deadline.passed()) {
      throw new PosixException(
          Errno.EAGAIN, "timed out recalling the leases that clients hold on this data");
    }
    Waits.succeeds(clock, next, deadline.leftAtMost(limit)); // The caller checks again.
  }

  /**
   * Finds out what became of commands whose outcome got lost: the log keeps their order, so that
   * they were applied, or never will be, when one is that was proposed later.
   */
  private void settleSoon() {
    if (settling.compareAndSet(false, true)) {
      long upTo = lost;
      host.threads().start("settle", () -> settle(upTo));
    }
  }

  private void settle(long upTo) {
    try {
      AllocateBlocks any = AllocateBlocks.newBuilder().setCount(1).build();
      log.propose(
          Command.newBuilder().setAllocateBlocks(any).build(), clock.deadline(SETTLE_LIMIT));
      lock.lock();
      try {
        settled = upTo;
        move();
      } finally {
        lock.unlock();
      }
    } catch (IOException e) {
      // Whoever needs it has it tried again.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      settling.set(false);
    }
  }

  // --- Leases ---

  /**
   * Returns a ticket for leasing states that are read after this call, or empty if none may be
   * leased. From now on every command passes through the {@link #cacheTable}.
   */
  Optional<CacheLeaseTable.Ticket> ticket() {
    OptionalLong until = log.promise();
    if (until.isEmpty()) {
      return Optional.empty();
    }
    lock.lock();
    try {
      wantedAt = clock.nanos();
      if (!watching) {
        watching = true;
        beginPeriod();
      }
      return isClear() ? Optional.of(cacheTable.ticket(until.getAsLong())) : Optional.empty();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Grants an exclusive lease on a directory in which no other client has cached anything, and
   * returns its terms.
   */
  Optional<WriteBackTerms> own(CacheRequest request, long directory, int uid) {
    lock.lock();
    try {
      long at = clock.nanos();
      boolean possible =
          !settingQuota
              && (redefining.isEmpty()
                  || Collections.disjoint(
                      redefining, namespace.scopes(directory, Integer.MAX_VALUE)))
              && (request.getKnowsTerms() || namespace.allowsWriteBack(directory, uid));
      Optional<WriteBackTerms> terms =
          possible ? namespace.writeBackTerms(directory, uid) : Optional.empty();
      return terms.isPresent() && cacheTable.own(request, directory, at) ? terms : Optional.empty();
    } finally {
      lock.unlock();
    }
  }

  /** Waits until other clients have committed the local changes on which a query depends. */
  public void recallFor(Ask ask, Deadline deadline) throws IOException, InterruptedException {
    while (cacheTable.hasOtherOwners(ask.getCache())) {
      Optional<CacheHolder.Wait> wait =
          cacheTable.recall(
              cacheTable.withOwnedIn(namespace.consultedTrees(ask), namespace.consulted(ask)),
              ask.getCache(),
              clock.nanos());
      if (wait.isEmpty()) {
        return;
      }
      long left = Math.max(0, wait.get().until() - clock.nanos());
      await(wait.get().acknowledged(), deadline, Duration.ofNanos(left));
    }
  }

  /** Returns until when existing leases may be extended. */
  OptionalLong renewableUntil() {
    OptionalLong until = log.promise();
    lock.lock();
    try {
      wantedAt = clock.nanos();
      return until;
    } finally {
      lock.unlock();
    }
  }
}

package io.sandstore.node.internal.request;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Stage;
import io.sandstore.host.internal.BlockingCall;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.node.internal.admission.Admission;
import io.sandstore.node.internal.admission.TreeCommandQueue;
import io.sandstore.node.internal.eviction.CacheUses;
import io.sandstore.node.internal.lease.CacheLeases;
import io.sandstore.node.internal.lease.Leases;
import io.sandstore.node.internal.lease.LockRecalls;
import io.sandstore.node.internal.maintenance.BlockHolds;
import io.sandstore.node.internal.maintenance.UpgradeOutlook;
import io.sandstore.node.internal.peer.Peers;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Route;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.CacheRenewal;
import io.sandstore.wire.CacheUse;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import io.sandstore.wire.KeepLeases;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.Watch;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * Brings commands and queries to where they are carried out, so that any node is a correct entry.
 * While that is nowhere it waits, up to the caller's deadline. Trying again is safe: a command is
 * applied once under its id.
 */
public final class Router implements Cluster {

  private static final Duration RETRY = Duration.ofMillis(15);
  private static final Duration FORWARD_LIMIT = Duration.ofSeconds(2);

  /** Who cannot know what is newest says so in time, where others may know. */
  private static final Duration KNOWING_LIMIT = Duration.ofSeconds(1);

  /** Clients that wait for changes here at a time. */
  private static final int WATCHES_MAX = 1024;

  /** Longest wait for one: less than it takes to be thought silent. */
  private static final Duration WATCH_MAX = Duration.ofMillis(1500);

  /** How often one who watches is told something at most, so that many of them cost little. */
  private static final Duration WATCH_PAUSE = Duration.ofMillis(20);

  private final Semaphore watches = new Semaphore(WATCHES_MAX);
  private final String self;
  private final Clock clock;
  private final Peers peers;
  private final CommandLog log;
  private final Namespace namespace;
  private final BlockPlane blocks;
  private final BlockHolds holds;
  private final Admission admission;
  private final UpgradeOutlook outlook;
  private final CacheUses uses;
  private final boolean othersAnswer;
  private final Leases leases;
  private final CacheLeases caches;
  private final LockRecalls locks;
  private final TreeCommandQueue trees;

  /** The lowest last index seen: a new primary may discard the end of the log. */
  private final AtomicLong replayEnd = new AtomicLong(Long.MAX_VALUE);

  private volatile boolean replayed;

  /**
   * @param holds told of what clients hold while commands are proposed here
   * @param uses told of what clients use
   * @param othersAnswer queries, without this node: who asks it has others to ask
   * @param leases for which commands wait, and which come with answers
   */
  public Router(
      String self,
      Clock clock,
      Peers peers,
      CommandLog log,
      Namespace namespace,
      BlockPlane blocks,
      BlockHolds holds,
      Admission admission,
      UpgradeOutlook outlook,
      CacheUses uses,
      boolean othersAnswer,
      Leases leases) {
    this.self = self;
    this.clock = clock;
    this.peers = peers;
    this.log = log;
    this.namespace = namespace;
    this.blocks = blocks;
    this.holds = holds;
    this.admission = admission;
    this.outlook = outlook;
    this.uses = uses;
    this.othersAnswer = othersAnswer;
    this.leases = leases;
    this.trees = new TreeCommandQueue(log, namespace.admission());
    this.caches = new CacheLeases(clock, namespace.leases(), leases, !othersAnswer);
    this.locks = new LockRecalls(clock, namespace.leases(), leases);
  }

  @Override
  public String self() {
    return self;
  }

  /** Must not be called before the log has started. */
  @Override
  public boolean hasReplayed() {
    if (!replayed) {
      CommandLog.Standing now = log.standing();
      if (now.appliedIndex() >= replayEnd.accumulateAndGet(now.lastIndex(), Math::min)) {
        replayed = true;
      }
    }
    return replayed;
  }

  @Override
  public RpcClient peer(String name) throws IOException {
    return peers.get(name);
  }

  @Override
  public Outcome mutate(Command command, Deadline deadline)
      throws IOException, InterruptedException {
    return mutateRouted(Mutate.newBuilder().setCommand(command).build(), deadline).getOutcome();
  }

  /** The answer to a client, which is not built before all is in it. */
  Header.Builder mutateRouted(Mutate mutate, Deadline deadline)
      throws IOException, InterruptedException {
    Supplier<Header.Builder> forward =
        () -> Header.newBuilder().setMutate(mutate.toBuilder().setForwarded(true));
    return route(log::commands, deadline, () -> mutateHere(mutate, deadline), forward);
  }

  @Override
  public Answer ask(Query query, Deadline deadline) throws IOException, InterruptedException {
    return askRouted(Ask.newBuilder().setQuery(query).build(), deadline).getAnswer();
  }

  /** The answer to a client, which is not built before all is in it. */
  Header.Builder askRouted(Ask ask, Deadline deadline) throws IOException, InterruptedException {
    boolean leased = ask.hasCache();
    Supplier<Header.Builder> forward =
        () -> {
          Ask.Builder on = ask.toBuilder().setForwarded(true);
          return Header.newBuilder().setAsk(leased ? on : on.clearFirstBytes());
        };
    Deadline limit =
        othersAnswer && !ask.getQuery().hasWatch()
            ? clock.deadline(deadline.leftAtMost(KNOWING_LIMIT))
            : deadline;
    boolean onPrimary = leased || ask.getQuery().hasGetLock(); // Only it can recall a delegation.
    return route(
        onPrimary ? log::commands : log::queries, limit, () -> askHere(ask, limit), forward);
  }

  /** Renews a client's leases on the primary. */
  Header.Builder renew(CacheRenewal renewal, Deadline deadline)
      throws IOException, InterruptedException {
    BlockingCall<Header.Builder> local =
        () -> {
          uses.heard(CacheUse.newBuilder().addAllRead(renewal.getReadList()).build());
          return caches.renew(renewal, deadline);
        };
    Supplier<Header.Builder> forward =
        () ->
            Header.newBuilder()
                .setKeepLeases(
                    KeepLeases.newBuilder().setCache(renewal.toBuilder().setForwarded(true)));
    return renewal.getForwarded() ? local.run() : route(log::commands, deadline, local, forward);
  }

  /** The node that carries commands out; empty if it is this one or nobody knows. */
  String elsewhere() {
    return log.commands() instanceof Route.At(String name) ? name : "";
  }

  private Header.Builder route(
      Supplier<Route> where,
      Deadline deadline,
      BlockingCall<Header.Builder> local,
      Supplier<Header.Builder> forward)
      throws IOException, InterruptedException {
    String why = "no request was sent";
    boolean mayHaveHappened = false;
    while (true) {
      try {
        switch (where.get()) {
          case Route.Here() -> {
            return local.run();
          }
          case Route.At(String name) -> {
            Deadline limit = clock.deadline(deadline.leftAtMost(FORWARD_LIMIT));
            long sent = clock.nanos();
            try (Frame answer = peers.get(name).call(forward.get(), limit)) {
              return answer.header().toBuilder();
            } finally {
              charge(Stage.NETWORK, sent); // Not exported: the other node reports its stages.
            }
          }
          case Route.Nobody(String reason) -> why = reason;
        }
      } catch (PosixException e) {
        boolean open = mayHaveHappened && e.isOfOneNode();
        if (e.errno() != Errno.NOT_PRIMARY && !open) {
          throw e;
        }
        why = String.valueOf(e.getMessage());
      } catch (IOException e) {
        mayHaveHappened |= e instanceof LostException && forward.get().hasMutate();
        why = Failures.describe(e);
      }
      if (deadline.left().compareTo(RETRY) <= 0) {
        throw new LostException("the primary could not be reached in time: " + why);
      }
      clock.sleep(RETRY);
    }
  }

  /** Proposes on this node, where commands must be proposed. */
  Header.Builder mutateHere(Mutate mutate, Deadline deadline)
      throws IOException, InterruptedException {
    Command command = mutate.getCommand();
    Optional<Fault> tooEarly = namespace.admission().tooEarly(command);
    if (tooEarly.isPresent()) {
      throw PosixException.of(outlook.explain(tooEarly.get()));
    }
    Command proposed = command;
    if (command.hasRetainOrphans()) {
      log.readBarrier(deadline); // one that is cut off must not say that all is well
      requirePrimary(); // who only follows is not asked what blocks are held
      RetainOrphans retain = command.getRetainOrphans();
      if (retain.getHolder() != 0) {
        holds.hold(mutate.getCredentials().getUser(), retain.getHolder(), retain.getLowestBlock());
      }
      uses.open(retain.getClosed() ? List.of() : retain.getInodesList());
      List<Long> orphans = namespace.orphansAmong(retain.getInodesList());
      if (orphans.isEmpty()) {
        return Header.newBuilder().setOutcome(Outcome.getDefaultInstance());
      }
      proposed =
          command.toBuilder()
              .setRetainOrphans(
                  RetainOrphans.newBuilder().addAllInodes(orphans).setClosed(retain.getClosed()))
              .build();
    }
    locks.recallFor(command, deadline);
    proposed = withCaller(toppedUp(proposed, deadline), mutate);
    AtomicReference<Touched> touched = new AtomicReference<>(Touched.NOTHING);
    Admission.Proposer recalling =
        admitted -> leases.propose(admitted, mutate, deadline, touched::set);
    Outcome outcome =
        trees.propose(proposed, deadline, next -> admission.propose(next, deadline, recalling));
    return mutate.hasCache()
        ? caches.outcome(
            mutate,
            outcome,
            outcome.hasFault() || Operations.of(command).has(Trait.ON_TREE)
                ? Touched.NOTHING
                : Objects.requireNonNull(touched.get()))
        : Header.newBuilder().setOutcome(outcome);
  }

  /** With its new blocks on all members that must have them by now. */
  private Command toppedUp(Command command, Deadline deadline)
      throws IOException, InterruptedException {
    Operation<?> op = Operations.of(command);
    return op.hasNewBlocks() && !namespace.admission().hasAnswered(command)
        ? op.withReplicas((block, length, where) -> blocks.topUp(block, length, where, deadline))
        : command;
  }

  private void requirePrimary() throws PosixException {
    if (!(log.commands() instanceof Route.Here)) {
      throw new PosixException(Errno.NOT_PRIMARY, "this node does not accept commands");
    }
  }

  private static Command withCaller(Command command, Mutate mutate) {
    return mutate.hasCredentials()
        ? command.toBuilder().setCredentials(mutate.getCredentials()).build()
        : command;
  }

  /** Answers from this node, where queries must be answered. */
  Header.Builder askHere(Ask ask, Deadline deadline) throws IOException, InterruptedException {
    if (ask.getQuery().hasWatch()) {
      return Header.newBuilder().setAnswer(watch(ask, deadline));
    }
    long begin = clock.nanos();
    log.readBarrier(deadline);
    charge(Stage.REPLICATION, begin);
    caches.prepare(ask, deadline);
    if (ask.getQuery().hasLayout()) {
      uses.read(ask.getQuery().getLayout().getInode());
    }
    if (ask.getQuery().hasGetLock()) {
      Answer answer = explained(locks.answer(ask, deadline));
      return ask.hasCache()
          ? caches.answer(ask, () -> answer)
          : Header.newBuilder().setAnswer(answer);
    }
    return ask.hasCache()
        ? caches.answer(ask, () -> answer(ask))
        : Header.newBuilder().setAnswer(answer(ask));
  }

  private Answer answer(Ask ask) {
    long begin = clock.nanos();
    Answer answer = namespace.ask(ask);
    charge(Stage.APPLY, begin);
    for (Answer file : answer.getFilesList()) {
      uses.read(file.getAttributes().getInode());
    }
    return explained(answer);
  }

  private void charge(Stage stage, long sinceNanos) {
    RequestTimer.current().charge(stage, clock.nanos() - sinceNanos);
  }

  private Answer explained(Answer answer) {
    return answer.getFault().getErrno() == Errno.EPROTO
        ? answer.toBuilder().setFault(outlook.explain(answer.getFault())).build()
        : answer;
  }

  /** Answers when there is something to tell, or as if nothing had happened when the time is up. */
  private Answer watch(Ask ask, Deadline deadline) throws IOException, InterruptedException {
    if (!watches.tryAcquire()) {
      throw new PosixException(
          Errno.EAGAIN, "too many watchers: the limit is " + WATCHES_MAX + " per node");
    }
    try {
      if (!namespace.canBeWatched()) {
        // Any entry will do: there is no position to go on from before one was applied.
        AllocateBlocks any = AllocateBlocks.newBuilder().setCount(1).build();
        mutate(Command.newBuilder().setAllocateBlocks(any).build(), deadline);
      }
      Duration wait =
          Duration.ofMillis(Integer.toUnsignedLong(ask.getQuery().getWatch().getWaitMs()));
      Duration most = wait.compareTo(WATCH_MAX) < 0 ? wait : WATCH_MAX;
      Deadline limit = clock.deadline(deadline.leftAtMost(most));
      Ask.Builder asked = ask.toBuilder();
      Watch.Builder watch = asked.getQueryBuilder().getWatchBuilder();
      while (true) {
        CompletableFuture<Boolean> next = namespace.nextChange();
        log.readBarrier(deadline);
        Answer answer = namespace.ask(asked.build());
        boolean tells = answer.getChangesCount() > 0 || !watch.hasAfter();
        if (answer.hasFault() || tells || limit.passed()) {
          return answer;
        }
        watch.setAfter(answer.getPosition());
        if (Waits.succeeds(clock, next, limit.left())) {
          clock.sleep(limit.leftAtMost(WATCH_PAUSE));
        }
      }
    } finally {
      watches.release();
    }
  }
}

package io.sandstore.chain;

import com.google.protobuf.ByteString;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.host.Mailbox;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.internal.Suspends;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.Configurations;
import io.sandstore.replication.LeftOutException;
import io.sandstore.replication.Route;
import io.sandstore.replication.Site;
import io.sandstore.replication.StateMachine;
import io.sandstore.replication.Traffic;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.ChainMessage;
import io.sandstore.wire.ChainRoom;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link ChainCore}: one thread takes events in batches, carries out what the core wants and
 * applies what is committed. Proposals that wait together become one entry. Nothing is kept on
 * disk: a process that ends is gone, and the one after it joins as a new member.
 */
public final class ChainLog implements CommandLog {

  private static final Logger log = LoggerFactory.getLogger(ChainLog.class);
  private static final int INBOX_MAX = 8192;
  private static final int NAMES_MAX = 1024;
  private static final Duration PAUSE = Duration.ofMillis(20);
  private static final Duration LEAVE_LIMIT = Duration.ofSeconds(2);

  private sealed interface Event {}

  private record Proposed(Proposals.Proposal proposal) implements Event {}

  private record Received(Message message, Optional<ChainRoom> room) implements Event {}

  private record Task(LongConsumer action) implements Event {}

  private final Host host;
  private final Clock clock;
  private final long self;
  private final String name;
  private final boolean everyoneReads;
  private final StateMachine machine;
  private final Traffic traffic;
  private final ChainCore core;
  private final Copies copies;
  private final Mailbox<Event> inbox;
  private final Room room;
  private final Proposals proposals;
  private final Membership membership;
  private final ViewRecord viewRecord;
  private final OutgoingCopy outgoingCopy;

  /** Waiting reads by id. Each completes with whether its read index was applied. */
  private final Map<Long, CompletableFuture<Boolean>> barriers = new ConcurrentHashMap<>();

  private final AtomicLong lastBarrier = new AtomicLong();
  private final Map<Long, String> names = new ConcurrentHashMap<>();
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private long applied;

  /** A round is due with every heartbeat. After a gap this long, the process was not running. */
  private final long pausedNanos;

  private long roundAt;

  /** What was in the log when an epoch began: some of it may be committed, and not known to be. */
  private long inherited;

  private long inheritedEpoch;
  private final HeadPromises promises;
  private final Suspends suspends;
  private volatile ChainStatus shown;
  private volatile boolean running = true;
  private volatile boolean closing;

  /**
   * A member that knows nothing yet. Nothing runs.
   *
   * @param everyoneReads false: queries are answered by the head alone
   * @throws IOException if there is nothing to agree by
   */
  public ChainLog(Site site, Timing timing, boolean everyoneReads, StateMachine machine)
      throws IOException {
    Optional<String> lacks = site.views().lacks();
    if (lacks.isPresent()) {
      throw new IOException("chain replication stores its membership in etcd, but " + lacks.get());
    }
    this.host = site.host();
    this.clock = host.clock();
    this.self = site.memberId();
    this.name = site.name();
    this.everyoneReads = everyoneReads;
    this.machine = machine;
    this.traffic = site.traffic();
    this.core = new ChainCore(self, name, site.identity().getClusterId(), timing, clock.nanos());
    this.promises = new HeadPromises(clock, timing);
    this.suspends = new Suspends(clock, timing.usableNanos());
    this.pausedNanos = timing.beatNanos() + timing.leaseNanos() / 3;
    this.roundAt = clock.nanos();
    this.copies = new Copies(self, traffic, host.memory());
    this.room = new Room(host.memory(), machine, core);
    this.proposals = new Proposals(host, core, room, machine);
    this.inbox = new Mailbox<>(clock, INBOX_MAX);
    this.viewRecord = new ViewRecord(host, site.views(), core, this::tell);
    this.outgoingCopy = new OutgoingCopy(host, core, machine, copies, this::tell);
    this.membership = new Membership(core, machine, site.identity().getFounders());
    if (Configurations.byId(site.identity().getFounders(), self).isPresent()) {
      core.markAsFounder();
    }
    host.telemetry().queue("log requests", inbox::size);
    this.shown = look();
  }

  @Override
  public void refersTo(BooleanSupplier isHere) {
    core.refersTo(isHere);
  }

  @Override
  public void waitsFor(Predicate<List<Member>> haveLastReplicas) {
    // The applied members may include some that an earlier view has removed.
    core.suffice(
        rest ->
            !haveLastReplicas.test(
                membership.applied().getMembersList().stream()
                    .filter(member -> rest.stream().noneMatch(link -> link.id() == member.getId()))
                    .toList()));
  }

  @Override
  public void start() {
    host.threads().startDedicated("chain", this::run);
  }

  // --- The thread ---

  private void run() {
    try {
      while (running) {
        long wait = Math.max(0, core.wakeAt() - clock.nanos());
        round(inbox.take(Duration.ofNanos(wait)));
      }
    } catch (IOException | RuntimeException | Error e) {
      if (running) {
        host.halt().halt("chain replication failed on this node: " + Failures.describe(e), e);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      running = false;
      giveUp();
      ended.complete(true);
    }
  }

  private void giveUp() {
    shown = ChainStatus.stopped(core, applied, membership.applied());
    LostException lost = new LostException("this member is no longer in the chain");
    proposals.giveUp(lost);
    barriers.values().forEach(barrier -> barrier.completeExceptionally(lost));
  }

  private void round(List<Event> events) throws IOException {
    suspends.check();
    long at = clock.nanos();
    if (at - roundAt > pausedNanos) {
      core.resumed(at);
    }
    roundAt = at;
    List<Proposals.Proposal> proposed = new ArrayList<>();
    for (Event event : events) {
      switch (event) {
        case Proposed(Proposals.Proposal proposal) -> proposed.add(proposal);
        case Received(Message message, Optional<ChainRoom> told) -> {
          core.receive(message, at);
          told.ifPresent(there -> room.heard(message.from(), there));
        }
        case Task(LongConsumer action) -> action.accept(at);
      }
    }
    spareMemory();
    membership.configure();
    if (proposals.areOfAnotherEpoch()) {
      carryOut(); // the state has all that is committed when what else it will get is counted
      proposals.begin();
    }
    proposals.ordered(core.readableUntil() > at, at);
    proposals.take(proposed, at);
    core.tick(at);
    viewRecord.pollIfAlone(at);
    carryOut();
    show();
  }

  private void carryOut() throws IOException {
    List<Output> outputs = core.ready();
    while (!outputs.isEmpty() && running) {
      show(); // what is sent below may make old what is readable here
      for (Output output : outputs) {
        carryOut(output);
      }
      membership.configure();
      outputs = core.ready();
    }
  }

  private void carryOut(Output output) throws IOException {
    switch (output) {
      case Output.Send(Message message) -> send(message);
      case Output.Commit(List<Entry> entries) -> {
        for (Entry entry : entries) {
          apply(entry);
        }
      }
      case Output.ReadView() -> viewRecord.startRead();
      case Output.Swap(ChainView next) -> viewRecord.startSwap(next);
      case Output.Copy(long to, long index) -> outgoingCopy.start(to, index, membership);
      case Output.Read(long id, long index) -> barrier(id).complete(applied >= index);
      case Output.ReadFailed(long id) -> barrier(id).completeExceptionally(Rejections.noLeases());
      case Output.Stop(String why) -> {
        running = false;
        if (!closing) {
          String whole = "this member is no longer in the chain: " + why;
          host.halt().halt(whole, new LeftOutException(whole));
        }
      }
    }
  }

  /** Returns a read's barrier, or an unused one if the reader has given up. */
  private CompletableFuture<Boolean> barrier(long id) {
    return Objects.requireNonNullElseGet(barriers.get(id), CompletableFuture::new);
  }

  private void send(Message message) {
    ChainView view = core.view();
    int position = view.position(message.to());
    String to =
        position >= 0
            ? view.chain().get(position).name()
            : names.getOrDefault(message.to(), membership.name(message.to()));
    if (!to.isEmpty()) {
      traffic.cast(
          to,
          message instanceof Message.Beat
              ? MessageCodec.encode(message, room.here(applied))
              : MessageCodec.encode(message));
    }
  }

  private void apply(Entry entry) throws IOException {
    switch (entry.kind()) {
      case CONFIGURATION -> membership.apply(Configuration.parseFrom(entry.data()));
      case COMMANDS -> proposals.apply(entry);
    }
    applied = entry.index();
  }

  private void show() {
    ChainStatus before = shown;
    shown = look();
    if (before.role() != shown.role()) {
      host.telemetry().role(shown.roleName());
    }
    if (before.view().epoch() != shown.view().epoch()) {
      log.info(
          "chain epoch {}: {} of {}",
          shown.view().epoch(),
          shown.roleName(),
          shown.view().chain().stream().map(ChainView.Link::name).toList());
    }
  }

  private ChainStatus look() {
    if (core.view().epoch() != inheritedEpoch) {
      inheritedEpoch = core.view().epoch();
      inherited = core.last();
    }
    return new ChainStatus(
        core.role(),
        core.view(),
        core.inStep(),
        core.leads(),
        core.isClean() && applied == core.commit(),
        applied >= inherited,
        core.readableUntil(),
        core.commit(),
        core.last(),
        applied,
        membership.applied(),
        core.suspected());
  }

  private void tell(LongConsumer action) {
    inbox.put(new Task(action));
  }

  // --- Members ---

  @Override
  public void join(String joins, long id, Deadline deadline)
      throws IOException, InterruptedException {
    CompletableFuture<Boolean> joined = new CompletableFuture<>();
    enqueue(new Task(at -> membership.join(joins, id, joined)));
    await(joined, deadline);
  }

  /** What is kept for one that joins goes before there is no room for it. */
  private void spareMemory() {
    if (core.hasJoiner() && !room.suffices()) {
      log.info("no memory left to retain log entries for a joining member");
      core.forgetJoiner();
      outgoingCopy.cancel();
    }
  }

  @Override
  public ByteString handle(ByteString request, ByteBuffer payload) throws IOException {
    Optional<Copies.Whole> whole = copies.receive(request, payload);
    tell(core::heard);
    whole.ifPresent(copy -> tell(at -> restore(copy)));
    return ByteString.EMPTY;
  }

  private void restore(Copies.Whole copy) {
    if (!core.wantsCopy(copy.index())) {
      return;
    }
    try (var state = copy.open()) {
      membership.apply(copy.members());
      machine.restore(state);
    } catch (IOException e) {
      throw new IllegalStateException("cannot read the tail's state: " + e.getMessage(), e);
    }
    applied = copy.index();
    proposals.restored();
    core.copied(copy.index(), clock.nanos());
    log.info("copied the tail's state at index {}", copy.index());
  }

  @Override
  public void stepAside(String to, Deadline deadline) throws IOException, InterruptedException {
    try {
      promises.suspend();
      handOver(to, deadline);
    } finally {
      // After the tasks above, one of which may still start the handover.
      tell(
          at -> {
            show();
            promises.resume();
          });
    }
  }

  private void handOver(String to, Deadline deadline) throws IOException, InterruptedException {
    while (coordinates()) {
      if (deadline.passed()) {
        tell(at -> core.stay());
        throw new PosixException(
            Errno.ETIMEDOUT, "primary transfer timed out: no member took over");
      }
      enqueue(
          new Task(
              at ->
                  core.stepAside(
                      core.view().chain().stream()
                          .filter(link -> link.name().equals(to))
                          .mapToLong(ChainView.Link::id)
                          .findFirst()
                          .orElse(0),
                      at)));
      clock.sleep(PAUSE);
    }
  }

  /** Leaves the chain, if others are in it and can be asked in time. */
  @Override
  public void close() {
    closing = true;
    try {
      promises.suspend();
      Deadline limit = clock.deadline(LEAVE_LIMIT);
      while (running
          && shown.view().chain().size() > 1
          && shown.view().has(self)
          && !limit.passed()) {
        tell(core::leave);
        clock.sleep(PAUSE);
      }
      running = false;
      tell(at -> {});
      clock.await(ended, LEAVE_LIMIT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } catch (ExecutionException | TimeoutException e) {
      log.warn("the log did not stop in time");
    }
  }

  // --- Callers ---

  @Override
  public Outcome propose(Command command, Deadline deadline)
      throws IOException, InterruptedException {
    CompletableFuture<Outcome> outcome = new CompletableFuture<>();
    enqueue(
        new Proposed(
            new Proposals.Proposal(command, outcome, clock.nanos(), RequestTimer.current())));
    return await(outcome, deadline);
  }

  @Override
  public boolean mayReadAlone() {
    // Order matters: what is shown was so when its leases held.
    ChainStatus now = shown;
    return now.clean() && now.readableUntil() > clock.nanos() && !suspends.isRecent();
  }

  @Override
  public OptionalLong promise() {
    ChainStatus now = shown;
    return now.leads() && now.abreast() && !suspends.isRecent()
        ? promises.promise(now.readableUntil())
        : OptionalLong.empty();
  }

  @Override
  public void readBarrier(Deadline deadline) throws IOException, InterruptedException {
    if (mayReadAlone()) {
      return;
    }
    suspends.awaitTrust(); // The core also answers under its leases.
    CompletableFuture<Boolean> reached = new CompletableFuture<>();
    long id = lastBarrier.incrementAndGet();
    barriers.put(id, reached);
    try {
      enqueue(new Task(at -> core.read(id, at)));
      if (!await(reached, deadline)) {
        throw new IllegalStateException("a read ran before its read index was applied");
      }
    } finally {
      barriers.remove(id);
    }
  }

  @Override
  public Route commands() {
    return shown.commands(name);
  }

  /** Every member answers while it has the leases for it, if it is to. */
  @Override
  public Route queries() {
    ChainStatus now = shown;
    return everyoneReads || now.leads() ? now.queries(clock.nanos()) : now.commands(name);
  }

  @Override
  public boolean coordinates() {
    return shown.role() == ChainCore.Role.HEAD;
  }

  @Override
  public Standing standing() {
    return shown.standing(clock.nanos(), viewRecord.trouble());
  }

  @Override
  public void describe(NodeStatus.Builder status) {
    shown.describe(status);
  }

  @Override
  public void receive(String from, ByteString bytes) {
    ChainMessage wire = MessageCodec.parse(bytes);
    Message message = MessageCodec.decode(wire);
    Optional<ChainRoom> told = wire.hasRoom() ? Optional.of(wire.getRoom()) : Optional.empty();
    if (names.size() < NAMES_MAX) {
      names.put(message.from(), from);
    }
    if (!inbox.offer(new Received(message, told))) {
      host.telemetry().rejected("log messages");
    }
  }

  private void enqueue(Event event) throws PosixException {
    if (!running || closing) {
      throw Rejections.notPrimary();
    }
    if (!inbox.offer(event)) {
      host.telemetry().rejected("log requests");
      throw Rejections.busy("too many requests are queued on this node");
    }
  }

  private <T> T await(CompletableFuture<T> future, Deadline deadline)
      throws IOException, InterruptedException {
    try {
      return clock.await(future, deadline.left());
    } catch (ExecutionException e) {
      if (e.getCause() instanceof PosixException refused) {
        throw PosixException.of(refused.fault());
      }
      throw new LostException("not applied while this node was in the chain; retry", e);
    } catch (TimeoutException e) {
      throw new LostException("the request to the chain timed out", e);
    }
  }
}

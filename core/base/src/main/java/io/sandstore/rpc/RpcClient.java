package io.sandstore.rpc;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Ping;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The other end of our calls: links to one process, opened when needed and again after they broke.
 *
 * <p>Thread-safe. Calls share links and their answers may come in any order. Lanes keep what must
 * be quick apart from what is large: a heartbeat never waits behind a block.
 */
public final class RpcClient implements Closeable {

  private static final Logger log = Logs.of(RpcClient.class);

  /** Lanes by number: metadata, log replication, and the rest for blocks in turn. */
  public static final int CONTROL = 0;

  public static final int LOG = 1;
  private static final int BULK = 2;
  private static final int BULK_LANES = 4;

  /** After a failed dial, calls fail at once for this long rather than dial in a storm. */
  private static final Duration REDIAL = Duration.ofMillis(50);

  private static final Duration CROWDED_PATIENCE = Duration.ofSeconds(12);
  private static final Duration REJECTION_LIFE = Duration.ofSeconds(10);
  private static final Duration DIAL_LIMIT = Duration.ofSeconds(2);

  /** A client may be one of a burst, whose handshakes queue for this many times the usual limit. */
  private static final int CLIENT_HANDSHAKE_FACTOR = 4;

  private static final Duration PROBE_LIMIT = Duration.ofSeconds(1);

  /** Of one that answered before: a node that is only busy must not be taken for a silent one. */
  private static final Duration CHECK_LIMIT = Duration.ofSeconds(2);

  /** A link that is open and silent is asked something this often. */
  static final Duration KEEP_ALIVE = Duration.ofSeconds(60);

  private static final Duration KEEP_ALIVE_LIMIT = Duration.ofSeconds(10);

  private static final Duration SAY_EVERY = Duration.ofSeconds(10);

  private final Host host;
  private final String address;
  private final Supplier<Hello> hello;

  /** The node that has to be there; empty: any. */
  private final Optional<String> expected;

  private final Lane[] lanes = new Lane[BULK + BULK_LANES];
  private final AtomicLong nextBulk = new AtomicLong();
  private final RpcHealth health = new RpcHealth();
  private final AtomicBoolean keepingAlive = new AtomicBoolean();
  private final LogLimit distrust;
  private final SendWatchdog watchdog;
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();
  private volatile @Nullable HelloReply greeting;
  private volatile boolean crowded;
  private volatile @Nullable Rejection rejection;

  /** A handshake that failed at a connection limit. */
  private record Rejection(String reason, Deadline validUntil) {}

  /**
   * @param address {@code host:port}; resolved again at every dial
   * @param hello what to introduce ourselves with
   */
  public RpcClient(Host host, String address, Supplier<Hello> hello) {
    this(host, address, hello, Optional.empty());
  }

  /**
   * @param expected the node that has to be there, if it can be seen from a certificate who is
   */
  public RpcClient(Host host, String address, Supplier<Hello> hello, Optional<String> expected) {
    this.expected = expected;
    this.distrust = new LogLimit(SAY_EVERY, host.clock()::nanos);
    this.host = host;
    this.address = address;
    this.hello = hello;
    this.watchdog = new SendWatchdog(host, address, closed);
    for (int i = 0; i < lanes.length; i++) {
      lanes[i] = new Lane();
    }
  }

  public String address() {
    return address;
  }

  /** What the other end called itself when it last answered, or null before that. */
  public @Nullable HelloReply greeting() {
    return greeting;
  }

  /**
   * It did not answer in time: whoever has a choice asks another one, until a probe is answered.
   */
  public void failed() {
    health.failed(host.clock().nanos());
  }

  /**
   * True if it is better not to ask this peer. Does not wait; finds out in the background, now and
   * then, whether that is still so, and who a peer is that never answered.
   */
  public boolean isSuspect() {
    long now = host.clock().nanos();
    if (health.claimProbe(now, greeting == null)) {
      host.threads().start("probe " + address, () -> probe(PROBE_LIMIT));
    }
    return health.isSuspect(now);
  }

  /** Finds out in the background whether a peer that is not suspect still answers. */
  public void check() {
    if (!isSuspect()) {
      host.threads().start("check " + address, () -> probe(CHECK_LIMIT));
    }
  }

  private void probe(Duration limit) {
    boolean answered = false;
    try {
      Header.Builder ping = Header.newBuilder().setPing(Ping.getDefaultInstance());
      call(ping, host.clock().deadline(patience(limit))).close();
      answered = true;
    } catch (LostException e) {
      dropUnresponsive();
    } catch (IOException e) {
      // Not back yet.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    health.probed(answered, host.clock().nanos());
  }

  private void keepAlive() {
    if (keepingAlive.compareAndSet(false, true)) {
      host.threads().start("keep alive " + address, this::keepAliveLoop);
    }
  }

  /** Keeps open links open, and finds out which of them have nobody at the other end. */
  private void keepAliveLoop() {
    try {
      do {
        // Ends early on close, since a sleeping thread would keep the owner's memory reachable.
        Waits.succeeds(host.clock(), closed, KEEP_ALIVE);
        for (int lane = 0; lane < lanes.length; lane++) {
          Optional<Connection> open = lanes[lane].open();
          if (open.isPresent() && open.get().isSilentFor(KEEP_ALIVE.dividedBy(2))) {
            ask(lane);
          }
        }
      } while (!closed.isDone() && Arrays.stream(lanes).anyMatch(lane -> lane.open().isPresent()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      keepingAlive.set(false);
    }
  }

  private void ask(int lane) throws InterruptedException {
    try {
      Header.Builder ping = Header.newBuilder().setPing(Ping.getDefaultInstance());
      Deadline limit = host.clock().deadline(KEEP_ALIVE_LIMIT);
      call(lane, ping, Frame.NO_PAYLOAD, limit).close();
    } catch (LostException e) {
      lanes[lane].drop();
    } catch (IOException e) {
      // It is closed already.
    }
  }

  /** True if a request on this lane goes out at once, without a dial before it. */
  public boolean isOpen(int lane) {
    return lanes[lane].open().isPresent();
  }

  /**
   * Returns a lane for a block. At a crowded node it opens only one, and at a node's connection
   * limit it uses the control lane instead.
   */
  public int bulkLane() {
    int turn = Math.floorMod(nextBulk.getAndIncrement(), BULK_LANES);
    boolean limited = connectionLimit().isPresent();
    if (!crowded && !limited) {
      return BULK + turn;
    }
    for (int i = 0; i < BULK_LANES; i++) {
      int lane = BULK + (turn + i) % BULK_LANES;
      if (isOpen(lane)) {
        return lane;
      }
    }
    return limited && hello.get().getFrom().isEmpty() ? CONTROL : BULK;
  }

  /**
   * Returns the time limit of one attempt. It is longer at a crowded node: after a timeout a client
   * reconnects and repeats its request, and many that do so keep the node overloaded.
   */
  public Duration patience(Duration usual) {
    return crowded && usual.compareTo(CROWDED_PATIENCE) < 0 ? CROWDED_PATIENCE : usual;
  }

  /** Returns true if the node is connected and last reported that it has many clients. */
  public boolean isCrowded() {
    return crowded && isOpen(CONTROL);
  }

  /** Returns the limit at which the node rejected a connection in the last 10 s, if it did. */
  public Optional<String> connectionLimit() {
    return Optional.ofNullable(rejection)
        .filter(last -> !last.validUntil.passed())
        .map(Rejection::reason);
  }

  /**
   * Sends a request and waits for its answer, whose payload the caller must release.
   *
   * @throws PosixException if the other end refused
   * @throws LostException if no answer came in time or the link broke: outcome unknown
   * @throws IOException if the request was certainly not sent
   */
  public Frame call(int lane, Header.Builder request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return begin(lane, request, payload, deadline).await();
  }

  /** Sends a request, whose answer must be waited for or given up. Fails as {@link #call} does. */
  public Call begin(int lane, Header.Builder request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    return lanes[lane].connection(deadline).begin(request, payload, deadline);
  }

  public Frame call(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    return call(CONTROL, request, Frame.NO_PAYLOAD, deadline);
  }

  /** Sends a frame that has no answer. */
  public void cast(int lane, Header header) throws IOException, InterruptedException {
    lanes[lane].connection(host.clock().deadline(DIAL_LIMIT)).link.send(Frame.of(header));
  }

  /** Sends a frame that has no answer if the link is open already; false if it is not. */
  public boolean castIfOpen(int lane, Header header) throws IOException {
    Optional<Connection> open = lanes[lane].open();
    if (open.isPresent()) {
      open.get().link.send(Frame.of(header));
    }
    return open.isPresent();
  }

  /** Opens the control link, if it is not open, to learn who is there. */
  public HelloReply greet(Deadline deadline) throws IOException, InterruptedException {
    return lanes[CONTROL].connection(deadline).greeting;
  }

  /** Breaks the links, so that calls which hang in a send end; the next call dials again. */
  public void drop() {
    for (Lane lane : lanes) {
      lane.drop();
    }
  }

  /**
   * Closes the connections after a timeout, since their other end may be gone. At a crowded node,
   * those that received something recently stay open: a slow handshake may have used up the time.
   */
  public void dropUnresponsive() {
    for (Lane lane : lanes) {
      lane.open()
          .filter(connection -> !crowded || connection.isSilentFor(CROWDED_PATIENCE.dividedBy(2)))
          .ifPresent(connection -> connection.link.close());
    }
  }

  /** Like {@link #drop()}, but spares the connections for metadata and the log. */
  public void dropBulk() {
    for (int lane = BULK; lane < lanes.length; lane++) {
      drop(lane);
    }
  }

  /** Closes the connection of one lane. Its next call dials again. */
  public void drop(int lane) {
    lanes[lane].drop();
  }

  @Override
  public void close() {
    closed.complete(true);
    drop();
  }

  private static String reason(ExecutionException e) {
    return Failures.describe(e.getCause());
  }

  /** At most one open connection, and at most one attempt to open it. */
  private final class Lane {

    private @Nullable CompletableFuture<Connection> current;
    private @Nullable Link dialing;
    private long dialedAtNanos;
    private long failedAtNanos;
    private @Nullable IOException failure;

    Connection connection(Deadline deadline) throws IOException, InterruptedException {
      CompletableFuture<Connection> attempt;
      boolean dial = false;
      synchronized (this) {
        if (closed.isDone()) {
          throw new IOException("closed");
        }
        CompletableFuture<Connection> open = current;
        if (open == null) {
          IOException recent = failure;
          if (recent != null && host.clock().nanos() - failedAtNanos < REDIAL.toNanos()) {
            throw again(recent);
          }
          open = new CompletableFuture<>();
          current = open;
          dialedAtNanos = host.clock().nanos();
          dial = true;
        }
        attempt = open;
      }
      if (dial) {
        dial(attempt, deadline);
      }
      try {
        return host.clock().await(attempt, deadline.leftAtMost(patience(DIAL_LIMIT)));
      } catch (ExecutionException e) {
        if (e.getCause() instanceof PosixException refused) {
          throw PosixException.of(refused.fault());
        }
        if (e.getCause() instanceof UntrustedException untrusted) {
          throw again(untrusted);
        }
        throw new IOException(reason(e), e);
      } catch (TimeoutException e) {
        IOException silent = new IOException("cannot reach " + address + ": timed out", e);
        giveUp(attempt, silent);
        throw silent;
      }
    }

    private static IOException again(IOException failure) {
      IOException anew =
          failure instanceof UntrustedException
              ? new UntrustedException(String.valueOf(failure.getMessage()))
              : new IOException(failure.getMessage());
      anew.initCause(failure);
      return anew;
    }

    /** A greeting that was lost would otherwise be waited for, for ever, by every later call. */
    private void giveUp(CompletableFuture<Connection> attempt, IOException cause) {
      boolean mayQueue = hello.get().getFrom().isEmpty() && (crowded || greeting == null);
      int factor = mayQueue ? CLIENT_HANDSHAKE_FACTOR : 1;
      Duration limit = DIAL_LIMIT.plus(host.network().handshake().multipliedBy(factor));
      Link silent;
      synchronized (this) {
        boolean longEnough = host.clock().nanos() - dialedAtNanos >= limit.toNanos();
        if (attempt != current || attempt.isDone() || !longEnough) {
          return;
        }
        silent = dialing;
      }
      fail(attempt, cause);
      if (silent != null) {
        silent.close();
      }
    }

    private void dial(CompletableFuture<Connection> attempt, Deadline deadline) {
      try {
        Link link = host.network().dial(address, deadline.leftAtMost(DIAL_LIMIT));
        synchronized (this) {
          dialing = link;
        }
        Connection connection = new Connection(link, this, attempt);
        host.threads().startDedicated("answers from " + address, connection::receiveLoop);
      } catch (IOException e) {
        fail(attempt, e);
      }
    }

    /** Makes the next call dial again. */
    void fail(CompletableFuture<Connection> attempt, IOException cause) {
      boolean worked = attempt.isDone();
      if (!worked) {
        failed(); // no link, or no greeting
      }
      synchronized (this) {
        if (attempt == current) {
          current = null;
          failure = worked ? null : cause; // one that ended is opened again at once
          failedAtNanos = host.clock().nanos();
        }
      }
      attempt.completeExceptionally(cause);
    }

    void drop() {
      open().ifPresent(connection -> connection.link.close());
    }

    Optional<Connection> open() {
      CompletableFuture<Connection> attempt;
      synchronized (this) {
        attempt = current;
      }
      return Optional.ofNullable(attempt)
          .filter(dialed -> dialed.state() == Future.State.SUCCESS)
          .map(Future::resultNow);
    }
  }

  /** A request that was sent. */
  public final class Call {

    private final Connection connection;
    private final long id;
    private final Deadline deadline;
    private final CompletableFuture<Frame> answer = new CompletableFuture<>();
    private final Header.BodyCase kind;
    private final long sentAt = host.clock().nanos();
    private volatile long arrivedAt;

    private Call(Connection connection, long id, Header.BodyCase kind, Deadline deadline) {
      this.kind = kind;
      this.connection = connection;
      this.id = id;
      this.deadline = deadline;
    }

    /** Waits for the answer, once, until the request's deadline. Fails as {@link #call} does. */
    public Frame await() throws IOException, InterruptedException {
      try {
        boolean early = answer.isDone();
        Frame frame = host.clock().await(answer, deadline.left());
        long now = host.clock().nanos();
        health.answered(now);
        host.telemetry().called(kind, (early ? arrivedAt : now) - sentAt);
        return checked(new Frame(frame.header(), frame.payload(), frame.release()));
      } catch (ExecutionException e) {
        throw new LostException("connection to " + address + " lost: " + reason(e), e);
      } catch (TimeoutException e) {
        discard();
        throw new LostException("request to " + address + " timed out", e);
      } catch (InterruptedException e) {
        discard();
        throw e;
      } finally {
        connection.pending.remove(id);
      }
    }

    /**
     * Tells when the answer is here, or why none will come; {@link #await} returns at once then.
     */
    public void onArrival(Consumer<@Nullable Throwable> todo) {
      answer.whenComplete((frame, failure) -> todo.accept(failure));
    }

    /** Takes no answer any more. */
    public void giveUp() {
      connection.pending.remove(id);
      discard();
    }

    private boolean complete(Frame frame, long now) {
      arrivedAt = now;
      return answer.complete(frame);
    }

    private Frame checked(Frame frame) throws IOException {
      try {
        if (frame.header().hasFault()) {
          throw PosixException.of(frame.header().getFault());
        }
        Payloads.verify(frame, address, host.telemetry());
        return frame;
      } catch (IOException e) {
        frame.close();
        throw e;
      }
    }

    /** An answer that came while its caller gave up still holds a buffer; a later one must not. */
    private void discard() {
      if (!answer.cancel(false) && answer.state() == Future.State.SUCCESS) {
        answer.resultNow().close();
      }
    }
  }

  private final class Connection {

    final Link link;
    HelloReply greeting = HelloReply.getDefaultInstance();
    private final Lane lane;
    private final CompletableFuture<Connection> ready;
    final ConcurrentHashMap<Long, Call> pending = new ConcurrentHashMap<>();
    private final AtomicLong nextId = new AtomicLong();
    private volatile @Nullable IOException broken;
    private volatile long heardAt = host.clock().nanos();

    Connection(Link link, Lane lane, CompletableFuture<Connection> ready) {
      this.link = link;
      this.lane = lane;
      this.ready = ready;
    }

    Call begin(Header.Builder request, ByteBuffer payload, Deadline deadline)
        throws LostException, InterruptedException {
      Call call = new Call(this, nextId.incrementAndGet(), request.getBodyCase(), deadline);
      pending.put(call.id, call);
      try {
        IOException gone = broken;
        if (gone != null) {
          throw gone;
        }
        long leftMs = deadline.left().toMillis();
        request.setId(call.id).setDeadlineMs((int) Math.min(Integer.MAX_VALUE, leftMs));
        Header sealed = Payloads.seal(request, payload, host.telemetry()).build();
        watchdog.send(link, Frame.of(sealed, payload), deadline);
        host.telemetry().blocked(host.clock().nanos() - call.sentAt);
        return call;
      } catch (IOException e) {
        call.giveUp();
        throw new LostException("connection to " + address + " lost: " + e.getMessage(), e);
      } catch (InterruptedException e) {
        call.giveUp();
        throw e;
      }
    }

    boolean isSilentFor(Duration time) {
      return host.clock().nanos() - heardAt >= time.toNanos();
    }

    void receiveLoop() {
      try (link) {
        greet();
        heardAt = host.clock().nanos();
        ready.complete(this);
        if (closed.isDone()) {
          throw new IOException("closed"); // close() skips a connection that is not ready.
        }
        keepAlive();
        Frame frame;
        while ((frame = link.receive()) != null) {
          heardAt = host.clock().nanos();
          crowded = frame.header().getCrowded();
          Call waiting = pending.get(frame.header().getId());
          if (waiting == null || !waiting.complete(frame, heardAt)) {
            frame.close();
          }
        }
        end(new IOException("closed by the peer"));
      } catch (IOException e) {
        end(e);
      } catch (RuntimeException | Error e) { // no memory for an answer, say
        end(new IOException(Failures.describe(e), e));
        throw e;
      }
    }

    /** Before a word is said: not everybody who takes a dial is to hear one. */
    private Optional<Subject> trusted() throws IOException {
      String why =
          switch (link.proof()) {
            case Proof.None() -> "";
            case Proof.Refused(String reason) -> reason;
            case Proof.Certified(Subject subject) -> {
              if (subject.isNode(expected.orElse(subject.name()))) {
                yield "";
              }
              yield "the certificate of %s does not identify %s"
                  .formatted(subject, expected.map(name -> "node '" + name + "'").orElse("a node"));
            }
          };
      if (!why.isEmpty()) {
        Fault fault = Fault.newBuilder().setErrno(Errno.EACCES).setMessage(why).build();
        try {
          link.send(Frame.of(Header.newBuilder().setFault(fault).build()));
        } catch (IOException e) {
          // It need not know.
        }
        throw untrusted(why);
      }
      return link.proof() instanceof Proof.Certified(Subject subject)
          ? Optional.of(subject)
          : Optional.empty();
    }

    private UntrustedException untrusted(String why) {
      String all = address + ": " + RpcServer.oneLine(why);
      distrust.say(more -> log.warn("{}{}", all, more));
      return new UntrustedException(all);
    }

    private void greet() throws IOException {
      Optional<Subject> subject = trusted();
      link.send(Frame.of(Header.newBuilder().setHello(hello.get()).build()));
      Frame first = link.receive();
      if (first == null) {
        throw new IOException(address + " closed the connection");
      }
      crowded = first.header().getCrowded();
      if (first.header().hasFault()) {
        if (first.header().getCrowded()) {
          String reason = RpcServer.oneLine(first.header().getFault().getMessage());
          rejection = new Rejection(reason, host.clock().deadline(REJECTION_LIFE));
        }
        PosixException refusal = PosixException.of(first.header().getFault());
        throw refusal.errno() == Errno.EACCES
            ? untrusted(String.valueOf(refusal.getMessage()))
            : refusal;
      }
      greeting = first.header().getHelloReply();
      if (subject.isPresent() && !subject.get().isNode(greeting.getName())) {
        throw untrusted(
            "the certificate of " + subject.get() + " does not match the claimed node name");
      }
      if (first.header().hasSocketOffer()) {
        link.acceptSocket(first.header().getSocketOffer());
      }
      RpcClient.this.greeting = greeting;
    }

    private void end(IOException cause) {
      broken = cause;
      lane.fail(ready, cause);
      for (Call waiting : pending.values()) {
        waiting.answer.completeExceptionally(cause);
      }
    }
  }
}

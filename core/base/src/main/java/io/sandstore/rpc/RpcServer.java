package io.sandstore.rpc;

import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import io.sandstore.host.Network;
import io.sandstore.host.RequestTimer;
import io.sandstore.host.Subject;
import io.sandstore.rpc.Admission.Kind;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.io.Closeable;
import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.slf4j.Logger;

/**
 * Answers requests. A virtual thread per request, a bound per link; frames without an id are
 * handled on the link's own thread, in order. Whatever a caller sends, it gets a typed refusal at
 * worst.
 *
 * <p>A link that does not say who it is within {@link #GREETING_LIMIT}, that stops in the middle of
 * a frame for {@link #FRAME_LIMIT}, or that says nothing for {@link #IDLE_LIMIT} is closed: callers
 * that want to keep one ask something now and then ({@link RpcClient#KEEP_ALIVE}). Places are
 * limited by kind ({@link Admission}); a client that has not spoken for {@link #YIELD_AFTER} makes
 * room for another.
 */
public final class RpcServer implements Closeable {

  private static final Logger log = Logs.of(RpcServer.class);
  private static final int IN_FLIGHT_PER_LINK = 256;

  /** Links of clients with a thread of their own; the others, of which there may be many, share. */
  private static final int CLIENT_THREADS_MAX = 64;

  private static final Duration DEADLINE_MAX = Duration.ofMinutes(5);
  private static final Duration DRAIN_PAUSE = Duration.ofMillis(5);
  private static final Duration LOOK_EVERY = Duration.ofSeconds(1);
  private static final Duration SAY_EVERY = Duration.ofSeconds(10);

  /** What a stranger's first frame may make this process keep. */
  private static final int GREETING_BYTES_MAX = 64 << 10;

  static final Duration GREETING_LIMIT = Duration.ofSeconds(5);
  static final Duration FRAME_LIMIT = Duration.ofSeconds(10);
  static final Duration IDLE_LIMIT = Duration.ofMinutes(3);
  static final Duration YIELD_AFTER = Duration.ofSeconds(20);

  /** What a process does with those who call. */
  public interface Handler {

    /** Returns the name by which users find the log of this process. */
    default String name() {
      return "the server";
    }

    /** Accepts or refuses a connection. */
    HelloReply hello(Caller caller, Hello hello) throws PosixException;

    /**
     * What takes the requests of one more connection, which are all this caller's.
     *
     * @param from the address of its other end
     */
    Requests forLink(Caller caller, String from);

    /** Hears of those that were not let in, though not of each if there are many. */
    default void refused(String from, String why) {}
  }

  /** What a process does with the requests of one connection. */
  public interface Requests {

    /** False of a request that {@link #handle} will refuse, whatever comes with it. */
    default boolean mayAsk(Header request) {
      return true;
    }

    /** True once the link is to end behind the next answer: who calls has to greet again. */
    default boolean areOver() {
      return false;
    }

    /** The answer to a request. The payload is whole, and only valid during the call. */
    Reply handle(Header request, ByteBuffer payload, Deadline deadline)
        throws IOException, InterruptedException;

    /** Takes a message that has no answer. The connection is not read until this returns. */
    void receive(Header message);

    /**
     * Takes a message whose handling may block.
     *
     * @param handOff starts a new thread that reads the connection in place of this one. Any thread
     *     may run it, once, before this call returns
     */
    default void receive(Header message, Runnable handOff) {
      receive(message);
    }
  }

  private final Host host;
  private final Handler handler;
  private final Network.Listener listener;
  private final AtomicLong arrivals = new AtomicLong();

  /** In the order of arrival: one by chance could not be simulated twice. */
  private final Set<Guest> guests =
      new ConcurrentSkipListSet<>(Comparator.comparingLong(guest -> guest.arrival));

  private final Admission<Guest> admission;
  private final Shares shares;
  private final LogLimit refusals;
  private final LogLimit defects;
  private final AtomicInteger answering = new AtomicInteger();
  private final Semaphore ownThreads = new Semaphore(CLIENT_THREADS_MAX);
  private volatile boolean crowded;
  private volatile boolean draining;
  private volatile boolean closed;

  public RpcServer(Host host, String address, Handler handler) throws IOException {
    this.host = host;
    this.handler = handler;
    this.shares = new Shares(host.network().uploadBytes(), host.telemetry());
    this.admission = new Admission<>(Admission.Places.of(host.network().capacity()));
    this.refusals = new LogLimit(SAY_EVERY, host.clock()::nanos);
    this.defects = new LogLimit(SAY_EVERY, host.clock()::nanos);
    this.listener = host.network().listen(address, this::serve);
    host.threads().start("links", this::look);
    host.telemetry().queue("links of strangers", () -> count(Kind.STRANGER));
    host.telemetry().queue("links of clients", () -> count(Kind.CLIENT));
  }

  private int count(Kind kind) {
    synchronized (admission) {
      return admission.count(kind);
    }
  }

  /** Why no client would be let in at the moment; empty if one would. */
  public String trouble() {
    String trouble = listener.trouble();
    if (!trouble.isEmpty()) {
      return trouble;
    }
    synchronized (admission) {
      boolean full = admission.isFull() && longestSilentClient(_ -> true).isEmpty();
      return full ? "the limit of client connections is reached" : "";
    }
  }

  /** A link, and what is known of its other end. */
  private final class Guest {
    final Link link;
    final long arrival = arrivals.getAndIncrement();
    final AtomicInteger answering = new AtomicInteger();
    final Semaphore inFlight = new Semaphore(IN_FLIGHT_PER_LINK);
    volatile Kind kind = Kind.STRANGER;
    boolean overLimit;

    /** True while a payload arrives or waits for memory. */
    volatile boolean uploading;

    volatile long heardAt = host.clock().nanos();

    /** A node forwards the long polls of all its clients on one connection. */
    final Semaphore forwardedPolls = new Semaphore(Shares.POLLS_MAX);

    Guest(Link link) {
      this.link = link;
    }

    /** Without a word for so long, and without a question of its own that waits for an answer. */
    boolean isSilentFor(Duration time) {
      return !uploading && answering.get() == 0 && host.clock().nanos() - heardAt >= time.toNanos();
    }
  }

  /** Ends links that hold a place or memory and do nothing with it. */
  private void look() {
    try {
      while (!closed) {
        host.clock().sleep(LOOK_EVERY);
        guests.forEach(this::endIfSilent);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void endIfSilent(Guest guest) {
    try {
      Duration patience = guest.kind == Kind.STRANGER ? GREETING_LIMIT : IDLE_LIMIT;
      if (guest.isSilentFor(patience) || guest.link.isStuck(FRAME_LIMIT)) {
        log.debug("closing unresponsive connection {}", guest.link.remote());
        host.telemetry().rejected("silent links");
        guest.link.close();
      }
    } catch (RuntimeException | Error e) { // the others are to be looked at all the same
      log.debug("cannot close connection {}: {}", guest.link.remote(), e.toString());
    }
  }

  private Optional<Guest> longestSilentClient(Predicate<Guest> among) {
    return guests.stream()
        .filter(guest -> guest.kind == Kind.CLIENT && guest.isSilentFor(YIELD_AFTER))
        .filter(among)
        .min(Comparator.comparingLong(guest -> guest.heardAt - host.clock().nanos()));
  }

  /**
   * Closes all links: who calls must greet again, and is told who this is now. One that has not
   * greeted yet may be closed as well.
   */
  public void greetAnew() {
    guests.forEach(guest -> guest.link.close());
  }

  /** Takes no more requests, and returns when those that were taken are answered. */
  public void drain(Deadline limit) throws IOException, InterruptedException {
    listener.close();
    draining = true;
    while (answering.get() > 0 && !limit.passed()) {
      host.clock().sleep(DRAIN_PAUSE);
    }
  }

  @Override
  public void close() throws IOException {
    closed = true;
    listener.close();
    guests.forEach(guest -> guest.link.close());
  }

  private void serve(Link link) {
    Guest guest = new Guest(link);
    guests.add(guest);
    Optional<Guest> goes;
    synchronized (admission) {
      goes = admission.enter(guest, address(link));
    }
    goes.ifPresent(
        stranger -> {
          host.telemetry().rejected("connections");
          stranger.link.close();
        });
    Optional<Caller> caller = Optional.empty();
    try {
      if (!closed) {
        caller = greet(guest);
      }
    } catch (ProtocolException e) { // a person may have mixed something up
      refusals.say(more -> log.info("{}{}", e.getMessage(), more));
    } catch (IOException e) {
      log.debug("handshake with {} failed: {}", link.remote(), e.toString());
    } catch (RuntimeException | Error e) { // its place is to be given back
      defects.say(more -> log.error("handshake with {} failed{}", link.remote(), more, e));
    }
    // A thread of its own is woken once for a message, a virtual one that waits for a socket twice.
    if (caller.isEmpty()) {
      end(guest);
      return;
    }
    Caller known = caller.get();
    Requests requests = handler.forLink(known, link.remote());
    Runnable serving = () -> serveRequests(guest, known, requests);
    if (guest.kind == Kind.NODE) {
      serveOnOwnThread(guest, serving, () -> {});
    } else if (ownThreads.tryAcquire()) {
      serveOnOwnThread(guest, serving, ownThreads::release);
    } else {
      serving.run();
    }
  }

  /** Without the port. */
  private static String address(Link link) {
    int colon = link.remote().lastIndexOf(':');
    return colon < 0 ? link.remote() : link.remote().substring(0, colon);
  }

  private void serveOnOwnThread(Guest guest, Runnable serving, Runnable onEnd) {
    try {
      host.threads()
          .startDedicated(
              "link " + guest.link.remote(),
              () -> {
                try {
                  serving.run();
                } finally {
                  onEnd.run();
                }
              });
    } catch (OutOfMemoryError e) { // the process has all the threads that it may have
      onEnd.run();
      end(guest);
      throw e;
    }
  }

  private void end(Guest guest) {
    guest.link.close();
    guests.remove(guest);
    synchronized (admission) {
      admission.leave(guest);
      crowded = admission.isCrowded();
    }
  }

  /** Who it is; empty: it may not stay. */
  private Optional<Caller> greet(Guest guest) throws IOException {
    Link link = guest.link;
    link.limitNext(GREETING_BYTES_MAX);
    Frame first = link.receive();
    if (first == null) {
      return Optional.empty();
    }
    first.close();
    Hello hello = first.header().getHello();
    try {
      if (first.header().hasFault()) {
        refusals.say(
            more ->
                log.warn(
                    "{} rejected this node: {}{}",
                    link.remote(),
                    oneLine(first.header().getFault().getMessage()),
                    more));
        return Optional.empty();
      }
      if (!first.header().hasHello()) {
        throw new PosixException(
            Errno.EPROTO, "the first message on a connection must be the handshake");
      }
      Caller caller = Caller.of(hello, link.proof());
      HelloReply reply = handler.hello(caller, hello);
      Kind kind = kind(caller);
      admit(guest, caller);
      if (kind == Kind.NODE) {
        link.markNode();
      }
      guest.heardAt = host.clock().nanos();
      Header.Builder accepted =
          Header.newBuilder().setHelloReply(reply).setCrowded(isCrowdedFor(kind));
      link.offerSocket().ifPresent(accepted::setSocketOffer);
      link.send(Frame.of(accepted.build()));
      guest.kind = kind;
      return Optional.of(caller);
    } catch (PosixException e) {
      String why = oneLine(String.valueOf(e.getMessage()));
      if (e.errno() == Errno.EACCES) {
        host.telemetry().rejected("strangers");
        handler.refused(link.remote(), why);
      }
      refusals.say(
          more ->
              log.info(
                  "rejected {} ({}): {}{}", link.remote(), oneLine(hello.getFrom()), why, more));
      link.send(
          Frame.of(Header.newBuilder().setFault(e.fault()).setCrowded(guest.overLimit).build()));
      return Optional.empty();
    }
  }

  /** Includes waiting connections, so that the first clients of a burst are notified too. */
  private boolean isCrowdedFor(Kind kind) {
    return kind != Kind.NODE && (crowded || host.network().isBacklogged());
  }

  /** What a stranger says, for the log. */
  static String oneLine(String text) {
    return text.substring(0, Math.min(text.length(), 300)).replaceAll("\\p{Cc}", " ");
  }

  private static Kind kind(Caller caller) {
    return switch (caller) {
      case Caller.Client client -> Kind.CLIENT;
      case Caller.Guest guest -> Kind.CLIENT;
      case Caller.Operator operator -> Kind.OPERATOR;
      case Caller.Node node -> Kind.NODE;
    };
  }

  private void admit(Guest guest, Caller caller) throws PosixException {
    Kind kind = kind(caller);
    String user = kind == Kind.CLIENT && caller.role() != Subject.Role.ADMIN ? caller.name() : "";
    synchronized (admission) {
      Optional<String> refusal = admission.admit(guest, kind, user);
      Optional<Guest> silent =
          refusal.isPresent() && kind == Kind.CLIENT && admission.contains(guest)
              ? longestSilentClient(admission.replaceableBy(guest, user))
              : Optional.empty();
      if (silent.isPresent()) {
        admission.replace(silent.get(), guest, user);
        silent.get().link.close();
        return;
      }
      crowded = admission.isCrowded();
      if (refusal.isPresent()) {
        guest.overLimit = admission.contains(guest);
        host.telemetry().rejected("connections");
        throw new PosixException(Errno.EAGAIN, refusal.get());
      }
    }
  }

  private void serveRequests(Guest guest, Caller caller, Requests requests) {
    Shares.Use share = shares.of(caller);
    guest.link.takePayloads(header -> header.getId() != 0 && requests.mayAsk(header));
    guest.link.chargePayloads(
        bytes -> {
          guest.uploading = true;
          return share.awaitPayload(bytes);
        });
    read(guest, share, requests);
  }

  /** Reads a connection and then ends it, unless another thread has taken it over. */
  private void read(Guest guest, Shares.Use share, Requests requests) {
    AtomicBoolean handedOff = new AtomicBoolean();
    try {
      takeRequests(guest, share, requests, handedOff);
    } catch (IOException e) {
      log.debug("connection {} closed: {}", guest.link.remote(), e.toString());
    } finally {
      if (!handedOff.get()) {
        share.close();
        end(guest);
      }
    }
  }

  private void takeRequests(
      Guest guest, Shares.Use share, Requests requests, AtomicBoolean handedOff)
      throws IOException {
    Link link = guest.link;
    Semaphore inFlight = guest.inFlight;
    Runnable handOff =
        () -> {
          host.threads()
              .startDedicated("link " + link.remote(), () -> read(guest, share, requests));
          handedOff.set(true);
        };
    Frame frame;
    while (!handedOff.get() && (frame = link.receive()) != null) {
      if (frame.header().getId() != 0 || guest.kind == Kind.NODE) { // nobody judges the others
        guest.heardAt = host.clock().nanos();
      }
      guest.uploading = false;
      if (frame.header().getId() == 0) {
        requests.receive(frame.header(), handOff);
        frame.close();
        continue;
      }
      RequestTimer timer = new RequestTimer(host.clock().nanos());
      Runnable done = share.awaitRequest(frame.header());
      answering.incrementAndGet();
      if (draining) {
        // Not answered: the caller asks another node once this link closes.
        answering.decrementAndGet();
        done.run();
        frame.close();
        continue;
      }
      Semaphore permits =
          guest.kind == Kind.NODE && Shares.isPoll(frame.header())
              ? guest.forwardedPolls
              : inFlight;
      permits.acquireUninterruptibly();
      guest.answering.incrementAndGet();
      Frame request = frame;
      host.threads()
          .start(
              "request",
              () -> {
                try {
                  timer.run(() -> answer(guest, request, requests), host.telemetry());
                } finally {
                  guest.answering.decrementAndGet();
                  answering.decrementAndGet();
                  permits.release();
                  done.run();
                }
              });
    }
  }

  private void answer(Guest guest, Frame request, Requests requests) {
    Link link = guest.link;
    long id = request.header().getId();
    try (request;
        Reply answer = handle(link, request, requests)) {
      Header.Builder header = answer.header().setId(id).setCrowded(isCrowdedFor(guest.kind));
      Header sealed = Payloads.seal(header, answer.payload(), host.telemetry()).build();
      guest.heardAt = host.clock().nanos(); // before the caller can know, and go on from there
      link.send(new Frame(sealed, answer.payload(), answer.region(), () -> {}));
      if (requests.areOver()) {
        link.close();
      }
    } catch (IOException e) {
      log.debug("cannot send the response to {}: {}", link.remote(), e.toString());
    }
  }

  private Reply handle(Link link, Frame request, Requests requests) {
    try {
      Payloads.verify(request, link.remote(), host.telemetry());
      // A little less than the caller waits, so that it hears what came of it.
      long limitMs = Integer.toUnsignedLong(request.header().getDeadlineMs());
      Deadline deadline =
          host.clock()
              .deadline(Duration.ofMillis(Math.min(limitMs * 9 / 10, DEADLINE_MAX.toMillis())));
      return requests.handle(request.header(), request.payload(), deadline);
    } catch (PosixException e) {
      return fault(e.fault());
    } catch (LostException e) {
      return fault(Errno.ETIMEDOUT, Failures.describe(e));
    } catch (IOException | InterruptedException e) {
      return Failures.isInternal(e)
          ? internalError(Errno.EAGAIN, request, e)
          : fault(Errno.EAGAIN, Failures.describe(e));
    } catch (RuntimeException | LinkageError | StackOverflowError e) {
      return internalError(Errno.EIO, request, e);
    }
  }

  private Reply internalError(Errno errno, Frame request, Throwable e) {
    defects.say(
        more ->
            log.error("request {} failed unexpectedly{}", request.header().getBodyCase(), more, e));
    return fault(
        errno, Failures.internal(e) + "; the stack trace is in the log of " + handler.name());
  }

  private static Reply fault(Errno errno, String message) {
    return fault(Fault.newBuilder().setErrno(errno).setMessage(message).build());
  }

  private static Reply fault(Fault fault) {
    return Reply.of(Header.newBuilder().setFault(fault));
  }
}

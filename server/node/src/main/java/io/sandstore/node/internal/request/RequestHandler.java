package io.sandstore.node.internal.request;

import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.host.RequestTimer;
import io.sandstore.node.internal.auth.AuditLog;
import io.sandstore.node.internal.auth.Login;
import io.sandstore.node.internal.auth.Login.Principal;
import io.sandstore.node.internal.auth.Permissions;
import io.sandstore.node.internal.auth.RequestLabels;
import io.sandstore.node.internal.peer.QueuedTraffic;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.Outcome;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects a node to its RPC server: {@link Handshake} admits a caller, a {@link Connection}
 * authorizes its requests, and {@link RequestDispatcher} executes them. Thread-safe.
 */
public final class RequestHandler implements RpcServer.Handler {

  private static final Logger log = LoggerFactory.getLogger(RequestHandler.class);
  private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);

  private final Host host;
  private final String name;
  private final Handshake handshake;
  private final RequestDispatcher dispatcher;
  private final BackgroundBudget background;

  // Each limit applies across all connections.
  private final LogLimit droppedLog;
  private final LogLimit deniedLog;
  private final LogLimit unauthenticatedLog;

  public RequestHandler(
      Host host, String name, RequestDispatcher dispatcher, BackgroundBudget background) {
    this.name = name;
    this.host = host;
    this.handshake = dispatcher.handshake();
    this.dispatcher = dispatcher;
    this.background = background;
    this.droppedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
    this.deniedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
    this.unauthenticatedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
  }

  @Override
  public String name() {
    return name;
  }

  @Override
  public HelloReply hello(Caller caller, Hello hello) throws PosixException {
    return handshake.accept(caller, hello);
  }

  @Override
  public RpcServer.Requests forLink(Caller caller, String from) {
    return new Connection(caller, from);
  }

  @Override
  public void refused(String from, String why) {
    unauthenticatedLog.say(more -> AuditLog.stranger(from, why + more));
  }

  /**
   * The server side of one connection. Authenticates and authorizes each request, limits how fast
   * the caller opens sessions, and records metrics and the audit log. Thread-safe.
   */
  private final class Connection implements RpcServer.Requests {

    private final Caller caller;
    private final String from;
    private final Login login;
    private final SessionRate sessions;
    private volatile boolean revoked;

    /**
     * @param from the caller's network address
     */
    Connection(Caller caller, String from) {
      this.caller = caller;
      this.from = from;
      this.login = handshake.logins().apply(caller);
      this.sessions = new SessionRate(host.clock());
    }

    @Override
    public boolean mayAsk(Header request) {
      try {
        Deadline deadline = host.clock().deadline(Handshake.LOGIN_TIMEOUT);
        Permissions.check(login.now(deadline).caller(), request);
        return true;
      } catch (PosixException e) {
        return e.errno() != Errno.EACCES && e.errno() != Errno.EPROTO;
      } catch (IOException | InterruptedException e) {
        return true; // Undecided; handle() checks again.
      }
    }

    @Override
    public Reply handle(Header request, ByteBuffer payload, Deadline deadline)
        throws IOException, InterruptedException {
      long begin = host.clock().nanos();
      String outcome = "error";
      Outcome applied = Outcome.getDefaultInstance();
      Answer answered = Answer.getDefaultInstance();
      Caller as = caller;
      try {
        Principal principal = authenticate(deadline);
        as = principal.caller();
        checkPermitted(as, request);
        if (dispatcher.awaitLock(request, deadline)) {
          begin = host.clock().nanos(); // Waiting for a lock does not count as latency.
        }
        if (!(caller instanceof Caller.Node) && request.getMutate().getCommand().hasOpenSession()) {
          sessions.take();
        }
        Reply answer = dispatch(principal, request, payload, deadline);
        outcome = RequestLabels.outcome(answer.header());
        applied = answer.header().getOutcome();
        answered = answer.header().getAnswer();
        return answer;
      } catch (PosixException e) {
        outcome = (revoked ? Errno.EACCES : e.errno()).name();
        throw e;
      } finally {
        host.telemetry()
            .request(
                RequestLabels.operation(request),
                RequestLabels.isFromClient(caller, request),
                outcome,
                host.clock().nanos() - begin);
        if (!(caller instanceof Caller.Node)) { // A forwarding node has audited it already.
          AuditLog.answered(as, from, request, outcome);
          AuditLog.steps(as, from, request, outcome, applied);
          AuditLog.deniedItems(as, from, request, answered);
        }
      }
    }

    /** Makes background work yield to a client's request, also if another node forwards it. */
    private Reply dispatch(
        Principal principal, Header request, ByteBuffer payload, Deadline deadline)
        throws IOException, InterruptedException {
      // A watch only waits, and the commands of background work have no session.
      boolean clientWork =
          request.hasAsk()
              ? !request.getAsk().getQuery().hasWatch()
              : RequestLabels.isFromClient(caller, request)
                  || request.getMutate().getCommand().getSession() != 0;
      if (clientWork) {
        background.beginClientRequest();
      }
      try {
        return dispatcher.dispatch(principal, request, payload, deadline);
      } finally {
        if (clientWork) {
          background.endClientRequest();
          markHandled(request);
        }
      }
    }

    /** Has the stages of a request reported, unless it waits for a lock. */
    private void markHandled(Header request) {
      if (request.getAsk().getQuery().getGetLock().getWaitMs() == 0) {
        RequestTimer.current()
            .handled(
                RequestLabels.operation(request),
                RequestLabels.isFromClient(caller, request),
                host.clock().nanos());
      }
    }

    /** Ends the connection if the account was revoked. The caller may retry with a new token. */
    private Principal authenticate(Deadline deadline) throws IOException, InterruptedException {
      try {
        return login.now(deadline);
      } catch (PosixException e) {
        if (e.errno() != Errno.EACCES) {
          throw e;
        }
        revoked = true;
        throw new PosixException(Errno.EAGAIN, String.valueOf(e.getMessage()));
      }
    }

    @Override
    public boolean areOver() {
      return revoked;
    }

    private void checkPermitted(Caller as, Header request) throws PosixException {
      try {
        Permissions.check(as, request);
      } catch (PosixException e) {
        deniedLog.say(more -> log.info("request denied: {}{}", e.getMessage(), more));
        throw e;
      }
    }

    @Override
    public void receive(Header message) {
      receive(message, () -> {});
    }

    @Override
    public void receive(Header message, Runnable handOff) {
      if (!(caller instanceof Caller.Node(String name))) {
        drop(caller + " sent " + message.getBodyCase());
      } else if (!message.hasLogCast() || message.getLog() != QueuedTraffic.LOG) {
        drop(
            "%s sent %s for log %d"
                .formatted(name, message.getBodyCase(), Integer.toUnsignedLong(message.getLog())));
      } else {
        try {
          dispatcher.receive(name, message.getLogCast(), handOff);
        } catch (IllegalArgumentException e) {
          drop(String.valueOf(e.getMessage()));
        }
      }
    }

    private void drop(String reason) {
      host.telemetry().rejected("messages");
      droppedLog.say(more -> log.warn("dropped a message: {}{}", reason, more));
    }
  }
}

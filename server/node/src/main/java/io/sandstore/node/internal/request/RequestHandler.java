package io.sandstore.node.internal.request;

import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.node.internal.auth.AuditLog;
import io.sandstore.node.internal.auth.Login;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.time.Duration;
import java.util.function.Function;

/**
 * Connects a node to its RPC server: {@link Handshake} admits a caller, a {@link Connection}
 * authorizes its requests, and {@link RequestDispatcher} executes them. Thread-safe.
 */
public final class RequestHandler implements RpcServer.Handler {

  private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);

  private final Function<Caller, Login> logins;
  private final Host host;
  private final Handshake handshake;
  private final RequestDispatcher dispatcher;
  private final LogLimit droppedLog;
  private final LogLimit deniedLog;
  private final LogLimit unauthenticatedLog;

  public RequestHandler(
      Host host,
      Function<Caller, Login> logins,
      Handshake handshake,
      RequestDispatcher dispatcher) {
    this.host = host;
    this.logins = logins;
    this.handshake = handshake;
    this.dispatcher = dispatcher;
    this.droppedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
    this.deniedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
    this.unauthenticatedLog = new LogLimit(LOG_INTERVAL, host.clock()::nanos);
  }

  @Override
  public HelloReply hello(Caller caller, Hello hello) throws PosixException {
    return handshake.accept(caller, hello);
  }

  @Override
  public RpcServer.Requests forLink(Caller caller, String from) {
    return new Connection(
        host, dispatcher, droppedLog, deniedLog, caller, logins.apply(caller), from);
  }

  @Override
  public void refused(String from, String why) {
    unauthenticatedLog.say(more -> AuditLog.stranger(from, why + more));
  }
}

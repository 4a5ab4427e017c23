package io.sandstore.node;

import io.sandstore.host.Host;
import io.sandstore.host.LogLimit;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcServer;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.time.Duration;

/**
 * Connects a node to its RPC server: {@link Handshake} admits a caller, a {@link Connection}
 * authorizes its requests, and {@link RequestDispatcher} executes them. Thread-safe.
 */
final class RequestHandler implements RpcServer.Handler {

  private static final Duration LOG_INTERVAL = Duration.ofSeconds(10);

  private final Node node;
  private final Host host;
  private final Handshake handshake;
  private final RequestDispatcher dispatcher;
  private final LogLimit droppedLog;
  private final LogLimit deniedLog;
  private final LogLimit unauthenticatedLog;

  RequestHandler(Node node, Host host) {
    this.node = node;
    this.host = host;
    this.handshake = new Handshake(node, host.clock());
    this.dispatcher = new RequestDispatcher(node, host.clock());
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
    return new Connection(node, host, dispatcher, droppedLog, deniedLog, caller, from);
  }

  @Override
  public void refused(String from, String why) {
    unauthenticatedLog.say(more -> Audit.stranger(from, why + more));
  }
}

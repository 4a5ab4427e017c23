package io.sandstore.mount.internal.rpc;

import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.IntPredicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves RPC on a TCP port of 127.0.0.1, in bounded memory: a record for each connection, and a
 * record and a reply for each call in flight. Any local user can connect, so unauthenticated peers
 * take none of the permits for calls, and are the first to lose their connections. Thread-safe.
 */
public final class RpcListener implements Closeable {

  public static final String ADDRESS = "127.0.0.1";

  static final int CONNECTIONS_MAX = 32;

  /** Further calls wait in the socket. */
  static final int CALLS_MAX = 64;

  private static final Logger LOG = LoggerFactory.getLogger(RpcListener.class);
  private static final Duration ACCEPT_RETRY = Duration.ofMillis(100);

  private final ServerSocket socket;
  private final RpcService service;
  private final Admission admission;
  private final int recordBytesMax;
  private final Semaphore inFlight = new Semaphore(CALLS_MAX, true);

  /** The oldest is first. */
  private final List<RpcConnection> connections = new CopyOnWriteArrayList<>();

  private RpcListener(
      ServerSocket socket, RpcService service, Admission admission, int recordBytesMax) {
    this.socket = socket;
    this.service = service;
    this.admission = admission;
    this.recordBytesMax = recordBytesMax;
  }

  /**
   * Starts to accept connections.
   *
   * @param port 0 for any free port
   * @param allowsPort decides by its source port whether a connection may be {@linkplain
   *     RpcService.Peer#admit admitted}
   * @throws BindException if the port is in use
   */
  public static RpcListener start(
      int port, RpcService service, IntPredicate allowsPort, int recordBytesMax)
      throws IOException {
    ServerSocket socket = new ServerSocket();
    try {
      socket.setReuseAddress(true); // The connections of a killed predecessor may linger.
      socket.bind(new InetSocketAddress(InetAddress.ofLiteral(ADDRESS), port));
    } catch (IOException e) {
      socket.close();
      throw e;
    }
    RpcListener listener =
        new RpcListener(socket, service, new Admission(allowsPort), recordBytesMax);
    Thread.ofVirtual().name("accept RPC").start(listener::acceptAll);
    return listener;
  }

  public int port() {
    return socket.getLocalPort();
  }

  public boolean hasAdmittedPeer() {
    return admission.isTaken();
  }

  private void acceptAll() {
    try {
      while (!socket.isClosed()) {
        try {
          serve(new RpcConnection(socket.accept(), service, admission, inFlight));
        } catch (IOException e) {
          LOG.debug("cannot accept a connection: {}", e.toString());
          Thread.sleep(ACCEPT_RETRY);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      connections.forEach(RpcConnection::close); // One may have been accepted during close().
    }
  }

  private void serve(RpcConnection connection) {
    List<RpcConnection> open = List.copyOf(connections);
    if (open.size() >= CONNECTIONS_MAX) {
      RpcConnection evicted =
          open.stream().filter(each -> !each.isAdmitted()).findFirst().orElse(open.getFirst());
      connections.remove(evicted);
      evicted.close();
    }
    connections.add(connection);
    Thread.startVirtualThread(
        () -> {
          try {
            connection.serve(recordBytesMax);
          } finally {
            connections.remove(connection);
          }
        });
  }

  @Override
  public void close() throws IOException {
    socket.close();
    connections.forEach(RpcConnection::close);
  }
}

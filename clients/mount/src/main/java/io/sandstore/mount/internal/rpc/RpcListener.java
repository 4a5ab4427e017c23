package io.sandstore.mount.internal.rpc;

import java.io.Closeable;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.net.StandardProtocolFamily;
import java.net.StandardSocketOptions;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves RPC on a TCP port or a Unix socket, in bounded memory: a record for each connection, and a
 * record and a reply for each call in flight. Any local user can connect to a port, so
 * unauthenticated peers take none of the permits for calls, and are the first to lose their
 * connections. Thread-safe.
 */
public final class RpcListener implements Closeable {

  public static final String ADDRESS = "127.0.0.1";

  static final int CONNECTIONS_MAX = 32;

  /** Further calls wait in the socket. */
  static final int CALLS_MAX = 64;

  private static final Logger LOG = LoggerFactory.getLogger(RpcListener.class);
  private static final Duration ACCEPT_RETRY = Duration.ofMillis(100);

  private final ServerSocketChannel socket;
  private final SocketAddress address;
  private final RpcService service;
  private final Admission admission;
  private final int recordBytesMax;
  private final Semaphore inFlight =
      new Semaphore(CALLS_MAX * RpcService.Deferred.SMALL_PER_CALL, true);

  /** The oldest is first. */
  private final List<RpcConnection> connections = new CopyOnWriteArrayList<>();

  private RpcListener(
      ServerSocketChannel socket, RpcService service, Admission admission, int recordBytesMax)
      throws IOException {
    this.socket = socket;
    this.address = socket.getLocalAddress();
    this.service = service;
    this.admission = admission;
    this.recordBytesMax = recordBytesMax;
  }

  /**
   * Starts to accept connections.
   *
   * @param address a {@link #loopback} port, or a Unix socket, whose file {@link #close} removes
   * @param allowsPeer decides by its source whether a connection may be {@linkplain
   *     RpcService.Peer#admit admitted}
   * @throws BindException if the address is in use
   */
  public static RpcListener start(
      SocketAddress address,
      RpcService service,
      Predicate<SocketAddress> allowsPeer,
      int recordBytesMax)
      throws IOException {
    boolean tcp = address instanceof InetSocketAddress;
    ServerSocketChannel socket =
        ServerSocketChannel.open(tcp ? StandardProtocolFamily.INET : StandardProtocolFamily.UNIX);
    try {
      if (tcp) { // The connections of a killed predecessor may linger.
        socket.setOption(StandardSocketOptions.SO_REUSEADDR, true);
      }
      socket.bind(address);
      RpcListener listener =
          new RpcListener(socket, service, new Admission(allowsPeer), recordBytesMax);
      Thread.ofVirtual().name("accept RPC").start(listener::acceptAll);
      return listener;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /** Returns a port of {@link #ADDRESS}; 0 stands for any free one. */
  public static InetSocketAddress loopback(int port) {
    return new InetSocketAddress(InetAddress.ofLiteral(ADDRESS), port);
  }

  public SocketAddress address() {
    return address;
  }

  /** Returns the TCP port, or 0 for a Unix socket. */
  public int port() {
    return address instanceof InetSocketAddress inet ? inet.getPort() : 0;
  }

  public boolean hasAdmittedPeer() {
    return admission.isTaken();
  }

  private void acceptAll() {
    try {
      while (socket.isOpen()) {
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
    if (address instanceof UnixDomainSocketAddress unix) {
      Files.deleteIfExists(unix.getPath());
    }
  }
}

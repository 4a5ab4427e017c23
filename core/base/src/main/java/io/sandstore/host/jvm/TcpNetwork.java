package io.sandstore.host.jvm;

import com.sun.management.UnixOperatingSystemMXBean;
import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Link;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Logs;
import io.sandstore.host.Network;
import io.sandstore.host.Telemetry;
import io.sandstore.host.Threads;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.net.UnknownHostException;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;

/**
 * Links over TCP: blocking sockets, a virtual thread each. Those with TLS move to a Unix socket if
 * both ends are on one machine and the listening end has a {@link #SOCKET_DIR}.
 */
public final class TcpNetwork implements Network {

  /**
   * The variable with the directory of a node's Unix socket. If it is empty, a process offers no
   * socket but uses those of others. If it is {@link #SOCKETS_OFF}, it does neither.
   */
  public static final String SOCKET_DIR = "SANDSTORE_SOCKET_DIR";

  public static final String SOCKETS_OFF = "off";

  private static final Logger log = Logs.of(TcpNetwork.class);
  private static final int CONNECTIONS_STEP = 1024;
  private static final int CONNECTION_STEPS_MAX = 32;
  private static final long HEAP_BYTES_PER_STEP = 88 << 20;

  /** The kernel lowers it to its own limit. */
  private static final int BACKLOG = 4096;

  private static final int QUEUED_HANDSHAKES_MAX = 16;

  /** A client gives up after 14 s, so a later handshake would be wasted. */
  private static final Duration DEFERRAL_MAX = Duration.ofSeconds(12);

  /** The rest of the descriptors is for the disk, without which a node ends itself. */
  private static final int DESCRIPTORS_PER_CONNECTION = 2;

  /** Half of the processors may be busy with handshakes of those who come. */
  private static final int HANDSHAKES = Math.max(1, Runtime.getRuntime().availableProcessors() / 2);

  /** What is revoked is to be refused within a second: files are looked at twice in it. */
  private static final Duration LOOK_EVERY = Duration.ofMillis(250);

  private static final int LOCAL_HANDSHAKES_MAX = 64;
  private static final Duration LOCAL_HANDSHAKE_TIMEOUT = Duration.ofSeconds(5);

  /** Shorter than the node's, so that a client does not move to a socket that is being closed. */
  private static final Duration LOCAL_DIAL_TIMEOUT = Duration.ofSeconds(3);

  private final Threads threads;
  private final Telemetry telemetry;
  private final int capacity = allowed();
  private final Semaphore connections = new Semaphore(capacity);

  private final HostBuffers buffers;

  private final ThreadPoolExecutor handshakes = handshakes();
  private final Optional<Certificates> certificates;
  private final String socketDirectory;
  private final LocalRoute dialer;
  private volatile int deferredConnections;

  /** Those by TLS, of both directions. */
  private final Set<TcpLink> secured = ConcurrentHashMap.newKeySet();

  /**
   * @param certificates with which all links are by TLS; empty: none is
   */
  public TcpNetwork(
      Threads threads, int buffers, Telemetry telemetry, Optional<Certificates> certificates) {
    this(
        threads,
        HostBuffers.ofClient(buffers),
        telemetry,
        certificates,
        socketDirectoryOfEnvironment());
  }

  TcpNetwork(
      Threads threads,
      HostBuffers buffers,
      Telemetry telemetry,
      Optional<Certificates> certificates,
      String socketDirectory) {
    boolean local = certificates.isPresent() && !socketDirectory.strip().equals(SOCKETS_OFF);
    this.socketDirectory = local ? socketDirectory.strip() : "";
    this.dialer = local ? new LocalDialer(LOCAL_DIAL_TIMEOUT) : LocalRoute.NONE;
    this.certificates = certificates;
    this.threads = threads;
    this.telemetry = telemetry;
    this.buffers = buffers;
    buffers.report(telemetry);
    telemetry.queue("local links", () -> (int) secured.stream().filter(TcpLink::isLocal).count());
  }

  static String socketDirectoryOfEnvironment() {
    return System.getenv().getOrDefault(SOCKET_DIR, "");
  }

  /**
   * Threads of their own, which end when there is nothing to do. On the virtual ones, which share a
   * few, all requests would wait while strangers have them compute one handshake after the other.
   */
  private static ThreadPoolExecutor handshakes() {
    ThreadPoolExecutor threads =
        new ThreadPoolExecutor(
            HANDSHAKES,
            HANDSHAKES,
            10,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(), // of connections, those that were closed cost nothing
            Thread.ofPlatform().daemon().name("handshake").factory());
    threads.allowCoreThreadTimeOut(true);
    return threads;
  }

  @Override
  public Duration handshake() {
    return Duration.ofSeconds(certificates.isPresent() ? 3 : 0);
  }

  private static int allowed() {
    long descriptors =
        ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
            ? unix.getMaxFileDescriptorCount()
            : Long.MAX_VALUE;
    return allowed(Runtime.getRuntime().maxMemory(), descriptors);
  }

  /** Returns the number of connections that a process with these limits accepts. */
  static int allowed(long heapBytes, long descriptors) {
    int steps = Math.clamp(heapBytes / HEAP_BYTES_PER_STEP, 1, CONNECTION_STEPS_MAX);
    return Math.clamp(descriptors / DESCRIPTORS_PER_CONNECTION, 1, steps * CONNECTIONS_STEP);
  }

  @Override
  public void spillTo(Disk disk) {
    buffers.slowUploads().useDisk(disk);
  }

  @Override
  public long uploadBytes() {
    return (long) buffers.fromClients().size() * Frame.PAYLOAD_BYTES_MAX;
  }

  @Override
  public int capacity() {
    return capacity;
  }

  @Override
  public boolean isBacklogged() {
    return deferredConnections > capacity / 16;
  }

  @Override
  public Listener listen(String address, Consumer<Link> accept) throws IOException {
    ServerSocketChannel server = ServerSocketChannel.open();
    try {
      server.setOption(StandardSocketOptions.SO_REUSEADDR, true);
      server.bind(resolve(address), BACKLOG);
    } catch (IOException e) {
      server.close();
      throw new IOException("cannot listen on " + address + ": " + e.getMessage(), e);
    }
    TcpListener listener = new TcpListener(server, listenLocally(), accept);
    threads.start("accept " + address, listener.loop);
    certificates.ifPresent(own -> threads.start("certificates", () -> watch(own, server)));
    return listener;
  }

  /** The socket only saves CPU time, so a node that cannot create it serves without it. */
  private Optional<LocalListener> listenLocally() {
    if (socketDirectory.isEmpty()) {
      return Optional.empty();
    }
    try {
      Path path = Path.of(socketDirectory, certificates.orElseThrow().subject().name() + ".sock");
      var limits =
          new LocalListener.Limits(
              Math.clamp(capacity / 8, 1, LOCAL_HANDSHAKES_MAX), LOCAL_HANDSHAKE_TIMEOUT);
      LocalListener listener = new LocalListener(path, limits, threads, telemetry);
      log.info("connections from this machine continue on {}", path);
      return Optional.of(listener);
    } catch (IOException | IllegalArgumentException | UnsupportedOperationException e) {
      log.warn(
          "cannot create a socket in {}={}, so connections from this machine use TLS: {}",
          SOCKET_DIR,
          socketDirectory,
          Failures.describe(e));
      return Optional.empty();
    }
  }

  /** Ends links to those whose certificate was revoked, and says once a day which end soon. */
  private void watch(Certificates own, ServerSocketChannel server) {
    LogLimit warnings = new LogLimit(Duration.ofDays(1), System::nanoTime);
    LogLimit failures = new LogLimit(Duration.ofMinutes(1), System::nanoTime);
    try {
      while (server.isOpen()) {
        try {
          own.warning().ifPresent(line -> warnings.say(more -> log.warn("{}", line)));
          endRevoked(own.current());
        } catch (RuntimeException | Error e) { // of memory, say: nobody else would look
          failures.say(
              more -> log.warn("cannot check open connections: {}{}", Failures.describe(e), more));
        }
        Thread.sleep(LOOK_EVERY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void endRevoked(Certificates.Loaded now) {
    for (TcpLink link : secured) {
      if (link.isRevoked(now)) {
        log.info("the certificate of {} was revoked: closing its connection", link.remote());
        link.close();
      }
    }
  }

  @Override
  public String warning() {
    return certificates.map(own -> own.warning().orElse("")).orElse(Certificates.NONE);
  }

  @Override
  public String token() {
    return certificates.map(Certificates::token).orElse("");
  }

  private TcpLink tracked(TcpLink link) {
    if (certificates.isPresent()) {
      secured.add(link);
    }
    return link;
  }

  @Override
  public Link dial(String address, Duration limit) throws IOException {
    InetSocketAddress target = resolve(address);
    SocketChannel channel = SocketChannel.open();
    try {
      channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
      channel.socket().connect(target, (int) Math.max(1, limit.toMillis()));
      Optional<TlsChannel> tls =
          certificates.map(own -> new TlsChannel(channel, own, true, target, Runnable::run));
      String remote = String.valueOf(channel.getRemoteAddress());
      return tracked(
          new TcpLink(channel, remote, tls, dialer, buffers, false, telemetry, secured::remove));
    } catch (IOException | OutOfMemoryError e) {
      channel.close();
      throw new IOException("cannot reach " + address + ": " + e.getMessage(), e);
    }
  }

  /** Parses {@code host:port} and resolves the name now, not from an earlier answer. */
  static InetSocketAddress resolve(String address) throws IOException {
    int colon = address.lastIndexOf(':');
    try {
      String host = address.substring(0, colon);
      int port = Integer.parseInt(address.substring(colon + 1));
      return new InetSocketAddress(InetAddress.getByName(host), port);
    } catch (UnknownHostException e) {
      throw new UnknownHostException("no such host: " + address);
    } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
      throw new IOException("invalid address '" + address + "': expected host:port", e);
    }
  }

  private record Deferred(SocketChannel channel, long since) {}

  private final class TcpListener implements Listener {
    private final ServerSocketChannel server;
    private final Optional<LocalListener> local;
    private final Consumer<Link> accept;
    private final AcceptLoop loop;
    private final FairQueue<InetAddress, Deferred> deferred = new FairQueue<>();
    private boolean resuming;
    private final LogLimit refusals = new LogLimit(AcceptLoop.SAY_EVERY, System::nanoTime);

    TcpListener(ServerSocketChannel server, Optional<LocalListener> local, Consumer<Link> accept) {
      this.server = server;
      this.local = local;
      this.accept = accept;
      this.loop =
          new AcceptLoop(server::accept, this::takeOrDefer, Thread::sleep, System::nanoTime);
    }

    /**
     * Defers a connection while handshakes wait for a CPU. If a whole burst started at once, each
     * connection would be evicted before its handshake completes.
     */
    private void takeOrDefer(SocketChannel channel) throws IOException {
      synchronized (this) {
        if (resuming || areHandshakesQueued()) {
          deferred.add(channel.socket().getInetAddress(), new Deferred(channel, System.nanoTime()));
          if (deferred.size() > capacity / 2) {
            telemetry.rejected("connections");
            deferred.evict().orElseThrow().channel.close();
          }
          if (!resuming) {
            threads.start("deferred connections", this::resume);
            resuming = true;
          }
          return;
        }
      }
      take(channel);
    }

    private boolean areHandshakesQueued() {
      return handshakes.getQueue().size() > QUEUED_HANDSHAKES_MAX;
    }

    private void resume() {
      for (Optional<Deferred> next; (next = nextDeferred()).isPresent(); ) {
        while (areHandshakesQueued()) {
          LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
        try {
          if (server.isOpen() && System.nanoTime() - next.get().since < DEFERRAL_MAX.toNanos()) {
            take(next.get().channel);
          } else {
            next.get().channel.close();
          }
        } catch (IOException | RuntimeException | Error e) { // The others must still be served.
          refusals.say(more -> log.warn("accept failed: {}{}", Failures.describe(e), more));
        }
      }
    }

    private synchronized Optional<Deferred> nextDeferred() {
      deferredConnections = deferred.size();
      resuming = deferred.size() > 0;
      return deferred.next();
    }

    private void take(SocketChannel channel) throws IOException {
      if (!connections.tryAcquire()) {
        refusals.say(
            more ->
                log.warn("rejecting a connection: the limit of {} is reached{}", capacity, more));
        telemetry.rejected("connections");
        channel.close();
        return;
      }
      TcpLink link;
      try {
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
        channel.setOption(StandardSocketOptions.SO_KEEPALIVE, true);
        InetSocketAddress from = (InetSocketAddress) channel.getRemoteAddress();
        Optional<TlsChannel> tls =
            certificates.map(own -> new TlsChannel(channel, own, false, from, handshakes));
        link =
            tracked(
                new TcpLink(
                    channel,
                    String.valueOf(from),
                    tls,
                    local.isPresent() ? local.get() : LocalRoute.NONE,
                    buffers,
                    true,
                    telemetry,
                    this::ended));
      } catch (IOException | RuntimeException e) {
        connections.release();
        channel.close();
        log.debug("a connection closed during setup: {}", e.toString());
        return;
      } catch (OutOfMemoryError e) {
        connections.release();
        channel.close();
        throw e;
      }
      threads.start("link " + link.remote(), () -> accept.accept(link));
    }

    private void ended(TcpLink link) {
      secured.remove(link);
      connections.release();
    }

    @Override
    public String trouble() {
      return connections.availablePermits() == 0
          ? "the connection limit is reached"
          : loop.trouble();
    }

    @Override
    public void close() throws IOException {
      server.close();
      if (local.isPresent()) {
        local.get().close();
      }
    }
  }
}

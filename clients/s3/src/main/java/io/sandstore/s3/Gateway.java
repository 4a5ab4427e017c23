package io.sandstore.s3;

import io.sandstore.client.AccountBook;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Failures;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.s3.internal.auth.KeyRing;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.origin.AttachedBuckets;
import io.sandstore.s3.internal.server.Backend;
import io.sandstore.s3.internal.server.DrainingHandler;
import io.sandstore.s3.internal.server.HttpConnections;
import io.sandstore.s3.internal.server.HttpsConnections;
import io.sandstore.s3.internal.server.S3Handler;
import io.sandstore.s3.internal.server.SlowReaderConnector;
import io.sandstore.s3.internal.store.ObjectStore;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executors;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.io.EndPoint;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/**
 * A cluster as an object store over HTTP. Keeps nothing of its own: any number of gateways may
 * serve the same buckets. docs/guides/s3.md says what is supported.
 */
public final class Gateway implements Closeable {

  private static final int CONNECTIONS_MAX = 4096;
  private static final int HEADER_BYTES_MAX = 32 << 10;

  /** After so long a client is cut off that does nothing; for slow ones, see {@code Pace}. */
  private static final Duration IDLE_MAX = Duration.ofMinutes(1);

  private static final int THREADS = 16;

  /**
   * @param listen host:port; port 0: any that is free
   * @param root directory of the cluster whose directories are buckets
   * @param domain below which buckets are hosts; empty: they are in the path only
   * @param requestsMax at a time; others are told to slow down
   * @param uploadsKept how long an upload stays to which nothing is added
   */
  public record Options(
      String listen, String root, String domain, int requestsMax, Duration uploadsKept) {}

  private final Server server;
  private final ServerConnector connector;
  private final DrainingHandler handler;
  private final S3Handler requests;
  private final ClusterTracker<Backend> cluster;

  private Gateway(
      Server server,
      ServerConnector connector,
      DrainingHandler handler,
      S3Handler requests,
      ClusterTracker<Backend> cluster) {
    this.handler = handler;
    this.requests = requests;
    this.server = server;
    this.connector = connector;
    this.cluster = cluster;
  }

  /**
   * Serves until it is closed.
   *
   * @param client is the caller's to close, afterwards
   * @throws IOException if the cluster does not answer or the address is taken
   */
  public static Gateway start(SandstoreClient client, AccessKeys keys, Options options)
      throws IOException {
    return start(client, keys, options, Optional.empty());
  }

  /**
   * Like {@link #start(SandstoreClient, AccessKeys, Options)}, but serves HTTPS instead of HTTP if
   * there is a certificate.
   */
  public static Gateway start(
      SandstoreClient client,
      AccessKeys keys,
      Options options,
      Optional<ServerCertificate> certificate)
      throws IOException {
    return start(client, keys, options, certificate, DefaultMode.PRIVATE_DIRECTORY);
  }

  /**
   * Like {@link #start(SandstoreClient, AccessKeys, Options, Optional)}.
   *
   * @param bucketMode permission bits of the directories that CreateBucket creates
   */
  public static Gateway start(
      SandstoreClient client,
      AccessKeys keys,
      Options options,
      Optional<ServerCertificate> certificate,
      int bucketMode)
      throws IOException {
    return start(client, keys, options, certificate, bucketMode, List.of());
  }

  /** Likewise, with buckets that cache other stores. */
  public static Gateway start(
      SandstoreClient client,
      AccessKeys keys,
      Options options,
      Optional<ServerCertificate> certificate,
      int bucketMode,
      List<Attachment> attachments)
      throws IOException {
    URI address = URI.create("http://" + options.listen());
    if (address.getHost() == null || address.getPort() < 0) {
      throw new IOException(
          "invalid listen address '" + options.listen() + "': expected HOST:PORT");
    }

    QueuedThreadPool threads = new QueuedThreadPool(THREADS);
    threads.setVirtualThreadsExecutor(Executors.newVirtualThreadPerTaskExecutor());
    threads.setDaemon(true);
    threads.setName("s3");
    Server server = new Server(threads);
    HttpConnectionFactory http = new HttpConnections(http());
    ServerConnector connector =
        certificate.isPresent()
            ? new SlowReaderConnector(server, HttpsConnections.around(http, certificate.get()))
            : new SlowReaderConnector(server, http);
    connector.setHost(address.getHost());
    connector.setPort(address.getPort());
    connector.setIdleTimeout(IDLE_MAX.toMillis());
    connector.setAcceptQueueSize(CONNECTIONS_MAX);
    server.addConnector(connector);
    server.addBean(new NetworkConnectionLimit(CONNECTIONS_MAX, server));
    ClusterTracker.Operation<SandstoreClient, Backend> start =
        connected -> {
          connected.parts().shareConcurrentReads();
          connected.mkdirs(options.root(), DefaultMode.CONTAINER);
          ObjectStore store = new ObjectStore(connected, options.root());
          Buckets.markRoot(store);
          KeyRing ring = keys.with(Optional.of(new AccountBook(connected)));
          AttachedBuckets attached = Attachment.attachAll(attachments, store, bucketMode);
          return Backend.start(store, ring, attached, bucketMode, options.uploadsKept());
        };
    ClusterTracker<Backend> cluster =
        new ClusterTracker<>(client, start.apply(client), start, Backend::stop);
    S3Handler requests = new S3Handler(cluster, options.domain(), options.requestsMax());
    DrainingHandler handler = new DrainingHandler(requests);
    server.setHandler(handler);
    Gateway gateway = new Gateway(server, connector, handler, requests, cluster);
    try {
      server.start();
    } catch (Exception e) { // it says no more of what it throws
      gateway.close();
      throw new IOException(
          "cannot listen on " + options.listen() + ": " + Failures.describe(e), e);
    }
    return gateway;
  }

  private static HttpConfiguration http() {
    HttpConfiguration http = new HttpConfiguration();
    http.setSendServerVersion(false);
    http.setInputBufferSize(64 << 10); // the default takes a system call for every 8 KiB
    http.setRequestHeaderSize(HEADER_BYTES_MAX);
    http.setHeaderCacheCaseSensitive(true); // headers are signed as they were sent
    http.setUriCompliance(UriCompliance.UNSAFE); // any key is one, and none is a path here
    return http;
  }

  /** Machines that have a connection now. */
  public int clients() {
    return (int)
        connector.getConnectedEndPoints().stream()
            .map(EndPoint::getRemoteSocketAddress)
            .map(address -> address instanceof InetSocketAddress inet ? inet.getHostString() : "")
            .distinct()
            .count();
  }

  /** Where it serves: a free port was chosen, for instance. */
  public int port() {
    return connector.getLocalPort();
  }

  /** Waits until somebody closes it. */
  public void awaitEnd() throws InterruptedException {
    server.join();
  }

  /**
   * Prepares for {@link #close} so that no request fails. Returns when no request is in flight, or
   * after both limits.
   *
   * @param accepting how long to accept new connections, until a load balancer has removed this
   *     gateway
   * @param finishing how long to wait for the requests in flight after that
   */
  public void drain(Duration accepting, Duration finishing) throws InterruptedException {
    handler.startDraining();
    Thread.sleep(accepting);
    connector.setShutdownIdleTimeout(connector.getIdleTimeout());
    var _ = connector.shutdown();
    requests.endListeners();
    long start = System.nanoTime();
    while (handler.getCurrentRequestCount() > 0
        && System.nanoTime() - start < finishing.toNanos()) {
      Thread.sleep(10);
    }
  }

  /** Ends what is under way, and serves no more. */
  @Override
  public void close() throws IOException {
    try (cluster) {
      server.stop();
    } catch (Exception e) {
      throw new IOException("cannot stop the HTTP server: " + Failures.describe(e), e);
    } finally {
      cluster.latest().stop();
    }
  }
}

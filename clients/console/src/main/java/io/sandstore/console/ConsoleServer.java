package io.sandstore.console;

import io.sandstore.client.AccountBook;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.s3.internal.server.SlowReaderConnector;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.workspaces.WorkspaceService;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Map;
import java.util.function.Function;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/** Serves the web console on 127.0.0.1. Every request runs with the rights of one client. */
public final class ConsoleServer implements Closeable {
  static final int CONNECTIONS_MAX = 64;

  private static final int THREADS = CONNECTIONS_MAX + 8;
  private static final Duration IDLE_MAX = Duration.ofSeconds(30);

  /** Enough for two percent-encoded paths of 4,096 bytes. */
  static final int HEADER_BYTES_MAX = 32 << 10;

  /**
   * @param cluster how the page and its questions name the cluster
   * @param buckets the directory that contains the buckets
   * @param port 0 picks a free one
   */
  public record Options(String cluster, String buckets, GatewayKeys keys, int port) {}

  private final Server server = new Server(new QueuedThreadPool(THREADS));
  private final Guard guard = new Guard();
  private final ServerConnector connector;

  private ConsoleServer(Routes routes, Tickets tickets, int port) {
    HttpConnectionFactory http = new HttpConnectionFactory();
    http.getHttpConfiguration().setSendServerVersion(false);
    http.getHttpConfiguration().setRequestHeaderSize(HEADER_BYTES_MAX);
    // Otherwise a connection's header cache would match a token regardless of its case.
    http.getHttpConfiguration().setHeaderCacheCaseSensitive(true);
    connector = new SlowReaderConnector(server, 1, 1, http);
    connector.setHost("127.0.0.1");
    connector.setPort(port);
    connector.setIdleTimeout(IDLE_MAX.toMillis());
    server.addConnector(connector);
    server.addBean(new NetworkConnectionLimit(CONNECTIONS_MAX, server));
    server.setHandler(new ConsoleHandler(guard, routes, tickets));
  }

  /**
   * Starts listening. The caller closes the client after the server.
   *
   * @param workspaces on the same client
   * @param overview turns a status into the JSON fields of the first page, which a node's dashboard
   *     shares
   */
  public static ConsoleServer start(
      SandstoreClient client,
      Options options,
      WorkspaceService workspaces,
      Function<ClusterStatus, Map<String, Object>> overview)
      throws IOException {
    Routes routes = new Routes();
    Tickets tickets = new Tickets(InstantSource.system());
    routes.get("cluster", _ -> Map.of("name", options.cluster()));
    routes.get("status", _ -> overview.apply(client.status()));
    new FileRoutes(client).addTo(routes);
    new ContentRoutes(client, tickets, new UploadRaces()).addTo(routes);
    new SpaceRoutes(client).addTo(routes);
    new BucketRoutes(client, options.buckets()).addTo(routes);
    new AccountRoutes(client, new AccountBook(client), options.keys()).addTo(routes);
    new ShareRoutes(client).addTo(routes);
    new HistoryRoutes(client).addTo(routes);
    new WorkspaceRoutes(client, workspaces).addTo(routes);
    new ReviewRoutes(client, workspaces).addTo(routes);
    return start(routes, tickets, options.port());
  }

  static ConsoleServer start(Routes routes, Tickets tickets, int port) throws IOException {
    ConsoleServer console = new ConsoleServer(routes, tickets, port);
    try {
      console.server.start();
    } catch (Exception e) {
      console.close();
      throw new IOException("cannot listen on port " + port + ": " + ErrorText.of(e), e);
    }
    return console;
  }

  /** Returns the scheme, host and port. */
  public String origin() {
    return "http://127.0.0.1:" + connector.getLocalPort();
  }

  public String token() {
    return guard.token();
  }

  /** Returns the link that signs in. The token is in the fragment, which no request carries. */
  public String link() {
    return origin() + "/#token=" + token();
  }

  public void awaitEnd() throws InterruptedException {
    server.join();
  }

  @Override
  public void close() throws IOException {
    try {
      server.stop();
    } catch (Exception e) {
      throw new IOException("cannot stop the console: " + ErrorText.of(e), e);
    }
  }
}

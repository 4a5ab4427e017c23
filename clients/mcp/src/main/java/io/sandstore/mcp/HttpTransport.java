package io.sandstore.mcp;

import io.sandstore.host.Failures;
import io.sandstore.host.jvm.ServerCertificate;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.SecureRequestCustomizer;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.server.SslConnectionFactory;
import org.eclipse.jetty.server.handler.GracefulHandler;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/** Listens for streamable HTTP. Plain HTTP is served on loopback only. */
public final class HttpTransport implements Closeable {
  private static final int CONNECTIONS_MAX = 256;
  private static final int THREADS = 48;
  private static final Duration IDLE_MAX = Duration.ofSeconds(30);
  private static final Duration FINISH_LIMIT = Duration.ofSeconds(20);
  private static final Pattern ADDRESS =
      Pattern.compile("(?:([\\w.-]+|\\[[0-9a-fA-F:.]+]):|:)?(\\d{1,5})");

  private final Server server;
  private final String url;

  private HttpTransport(Server server, String url) {
    this.server = server;
    this.url = url;
  }

  /**
   * Starts listening.
   *
   * @param address {@code [HOST:]PORT}; the default host is 127.0.0.1, and port 0 picks a free one
   * @param token the bearer token that every request must present
   * @param origins the accepted values of the Origin header
   */
  public static HttpTransport start(
      McpService service,
      String address,
      String token,
      Set<String> origins,
      Optional<ServerCertificate> certificate)
      throws IOException {
    Matcher parts = ADDRESS.matcher(address);
    if (!parts.matches() || Integer.parseInt(parts.group(2)) > 65_535) {
      throw new IllegalArgumentException(
          "invalid --http address '" + address + "': expected [HOST:]PORT");
    }
    if (!token.matches("[!-~]{32,1024}")) {
      throw new IllegalArgumentException(
          "--http needs a bearer token of 32 to 1024 random ASCII characters without spaces, in"
              + " --token-file or SANDSTORE_MCP_TOKEN");
    }
    String host = parts.group(1) == null ? "127.0.0.1" : parts.group(1);
    InetAddress resolved = InetAddress.getAllByName(host)[0];
    if (!resolved.isLoopbackAddress() && certificate.isEmpty()) {
      throw new IllegalArgumentException(
          "--http " + address + " is not on loopback: add --tls-cert to protect the token");
    }

    Server server = new Server(new QueuedThreadPool(THREADS));
    ServerConnector connector = connector(server, certificate);
    connector.setHost(resolved.getHostAddress());
    connector.setPort(Integer.parseInt(parts.group(2)));
    connector.setIdleTimeout(IDLE_MAX.toMillis());
    server.addConnector(connector);
    server.addBean(new NetworkConnectionLimit(CONNECTIONS_MAX, server));
    server.setHandler(new GracefulHandler(new HttpEndpoint(service.dispatcher(), token, origins)));
    server.setStopTimeout(FINISH_LIMIT.toMillis());
    server.setStopAtShutdown(true);
    try {
      server.start();
    } catch (Exception e) {
      stop(server);
      throw new IOException("cannot listen on " + address + ": " + Failures.describe(e), e);
    }
    String scheme = certificate.isPresent() ? "https://" : "http://";
    return new HttpTransport(
        server, scheme + host + ":" + connector.getLocalPort() + HttpEndpoint.PATH);
  }

  private static ServerConnector connector(Server server, Optional<ServerCertificate> certificate) {
    HttpConnectionFactory http = new HttpConnectionFactory();
    http.getHttpConfiguration().setSendServerVersion(false);
    // Otherwise a connection's header cache would match a token regardless of its case.
    http.getHttpConfiguration().setHeaderCacheCaseSensitive(true);
    if (certificate.isEmpty()) {
      return new ServerConnector(server, 1, 1, http);
    }
    SslContextFactory.Server tls = new SslContextFactory.Server();
    tls.setSslContext(certificate.get().sslContext());
    tls.setRenegotiationAllowed(false);
    SecureRequestCustomizer anyHost = new SecureRequestCustomizer();
    anyHost.setSniHostCheck(false);
    http.getHttpConfiguration().addCustomizer(anyHost);
    return new ServerConnector(
        server, 1, 1, new SslConnectionFactory(tls, http.getProtocol()), http);
  }

  public String url() {
    return url;
  }

  /** Waits until the server is closed or the process is terminated. */
  public void awaitEnd() throws InterruptedException {
    server.join();
  }

  /** Stops listening. Requests in flight get 20 s to finish. */
  @Override
  public void close() throws IOException {
    stop(server);
  }

  private static void stop(Server server) throws IOException {
    try {
      server.stop();
    } catch (Exception e) {
      throw new IOException("cannot stop the HTTP server: " + Failures.describe(e), e);
    }
  }
}

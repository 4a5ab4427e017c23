package io.sandstore.control;

import ch.qos.logback.classic.Level;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.prometheus.metrics.expositionformats.PrometheusTextFormatWriter;
import io.prometheus.metrics.model.registry.PrometheusRegistry;
import io.sandstore.config.NodeConfig;
import io.sandstore.config.TlsFiles;
import io.sandstore.host.LogLimit;
import io.sandstore.host.jvm.ServerCertificate;
import io.sandstore.node.Audit;
import io.sandstore.node.Node;
import io.sandstore.node.StatusReport;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.web.WebAssets;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NodeStatus;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Probes and metrics over HTTP or HTTPS. These tell numbers only, and are for everybody who gets to
 * the port; the rest is not ({@link HttpLogin}).
 *
 * <ul>
 *   <li>{@code /livez}: 200 while this process works. Nothing that a restart would not mend counts.
 *   <li>{@code /readyz}: 200 while this node is in the quorum, caught up and has its blocks; else
 *       503 and the reasons, a line each. Only {@code /readyz?strict} fails on a primary that
 *       restores a disk.
 *   <li>{@code /metrics}: for Prometheus
 *   <li>{@code /ui}: the dashboard, fed by {@code /ui/events}: for this machine and for tokens
 *   <li>{@code /log-level}: PUT {@code LEVEL} or {@code LOGGER LEVEL}; for operators, from this
 *       machine
 * </ul>
 */
final class HttpEndpoint implements Closeable {

  private static final Logger log = LoggerFactory.getLogger(HttpEndpoint.class);
  private static final LogLimit failures = new LogLimit(Duration.ofSeconds(10), System::nanoTime);
  private static final String TEXT = "text/plain; charset=utf-8";
  private static final int BACKLOG = 64;
  private static final int LEVEL_BYTES_MAX = 200;

  static {
    // The JDK's server has next to no bounds by itself, and takes them in no other way.
    System.setProperty("jdk.httpserver.maxConnections", "256");
    System.setProperty("sun.net.httpserver.maxIdleConnections", "64");
    System.setProperty("sun.net.httpserver.maxReqHeaderSize", "16384"); // bytes
    System.setProperty("sun.net.httpserver.maxReqTime", "5"); // seconds
    System.setProperty("sun.net.httpserver.maxRspTime", "600"); // a dashboard asks again
  }

  /** Of every answer, after OWASP's HTTP Security Response Headers Cheat Sheet. */
  private static final Map<String, String> HEADERS =
      Map.of(
          "Cache-Control", "no-store",
          "Cross-Origin-Resource-Policy", "same-origin",
          "Referrer-Policy", "no-referrer",
          "X-Content-Type-Options", "nosniff",
          "X-Frame-Options", "DENY");

  private final HttpServer server;
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();

  HttpEndpoint(NodeConfig config, Map<String, String> settings, Node node, Metrics metrics)
      throws IOException {
    String address = config.operations().http();
    URI uri = URI.create("http://" + address);
    if (uri.getHost() == null || uri.getPort() < 0) {
      throw new IOException("SANDSTORE_HTTP must be host:port, not '" + address + "'");
    }
    try {
      server = listen(new InetSocketAddress(uri.getHost(), uri.getPort()), TlsFiles.of(settings));
    } catch (IOException e) {
      throw new IOException("cannot listen on " + address + ": " + e.getMessage(), e);
    }
    PrometheusRegistry registry = metrics.registry();
    NodeMetrics.register(node, registry);
    HttpLogin login = new HttpLogin(node, config.operations().certificates().isEmpty(), metrics);
    Dashboard dashboard = new Dashboard(node, config, settings, login);
    serve("/livez", exchange -> text(exchange, 200, "ok\n"));
    serve("/readyz", exchange -> ready(exchange, node));
    serve(
        "/metrics",
        exchange ->
            answer(
                exchange,
                200,
                PrometheusTextFormatWriter.CONTENT_TYPE,
                metrics.exposition().getBytes(StandardCharsets.UTF_8)));
    serve("/ui", dashboard::page);
    serve("/ui/events", dashboard::events);
    serve(WebAssets.PREFIX, _ -> true, dashboard::asset);
    serve("/log-level", exchange -> logLevel(exchange, login.caller(exchange)));
    serve("/", HttpEndpoint::home);
    server.setExecutor(NoReverseLookups.in(threads));
    server.start();
  }

  private static HttpServer listen(InetSocketAddress address, TlsFiles settings)
      throws IOException {
    if (settings.httpCert().isEmpty()) {
      return HttpServer.create(address, BACKLOG);
    }
    ServerCertificate certificate =
        ServerCertificate.load(settings.httpCert(), settings.httpKey(), "SANDSTORE_HTTP_CERT");
    HttpsServer https = HttpsServer.create(address, BACKLOG);
    https.setHttpsConfigurator(new HttpsConfigurator(certificate.sslContext()));
    log.info("the HTTP port serves HTTPS with the certificate {}", settings.httpCert());
    return https;
  }

  private interface Page {
    void answer(HttpExchange exchange) throws IOException;
  }

  private void serve(String path, Page page) {
    serve(path, path::equals, page);
  }

  /** Serves those of the paths with a prefix that exist. */
  private void serve(String prefix, Predicate<String> exists, Page page) {
    server.createContext(
        prefix,
        exchange -> {
          try (exchange) {
            HEADERS.forEach(exchange.getResponseHeaders()::set);
            if (!exists.test(exchange.getRequestURI().getPath())) {
              text(exchange, 404, "no such page\n");
            } else {
              answerOrRefuse(page, exchange);
            }
          }
        });
  }

  private static void answerOrRefuse(Page page, HttpExchange exchange) throws IOException {
    try {
      page.answer(exchange);
    } catch (PosixException e) {
      if (exchange.getResponseCode() < 0) { // else it has begun, and ends here
        exchange.getResponseHeaders().set("WWW-Authenticate", "Bearer");
        text(exchange, e.errno() == Errno.EACCES ? 401 : 503, e.getMessage() + "\n");
      }
    } catch (RuntimeException e) {
      String path = exchange.getHttpContext().getPath();
      failures.say(more -> log.error("request for {} failed unexpectedly{}", path, more, e));
      if (exchange.getResponseCode() < 0) {
        // These pages are open to anonymous callers.
        text(exchange, 500, "internal error; the stack trace is in this node's log\n");
      }
    }
  }

  private static void ready(HttpExchange exchange, Node node) throws IOException {
    NodeStatus status = node.status().ofThis();
    boolean strict = "strict".equals(exchange.getRequestURI().getQuery());
    List<String> reasons = strict ? status.getNotReadyList() : StatusReport.whyUnreachable(status);
    String text = reasons.isEmpty() ? "ok\n" : String.join("\n", reasons) + "\n";
    text(exchange, reasons.isEmpty() ? 200 : 503, text);
  }

  private static void home(HttpExchange exchange) throws IOException {
    exchange.getResponseHeaders().set("Location", "/ui");
    text(exchange, 302, "/ui\n");
  }

  private static void logLevel(HttpExchange exchange, Caller caller) throws IOException {
    String from = exchange.getRemoteAddress().toString();
    if (!(caller instanceof Caller.Operator) || !HttpLogin.isLocal(exchange)) {
      Audit.changed(caller, from, "log_level", Errno.EACCES.name());
      text(
          exchange,
          403,
          "changing the log level needs an operator on"
              + " this machine: use kubectl port-forward\n");
      return;
    }
    String body =
        new String(exchange.getRequestBody().readNBytes(LEVEL_BYTES_MAX), StandardCharsets.UTF_8);
    String[] words = body.strip().split("\\s+");
    String logger = words.length == 2 ? words[0] : "io.sandstore";
    Level level = Level.toLevel(words[words.length - 1], null);
    if (!exchange.getRequestMethod().equals("PUT") || level == null || words.length > 2) {
      text(
          exchange,
          400,
          "PUT a level (TRACE, DEBUG, INFO, WARN, ERROR), or a logger and a level\n");
      return;
    }
    if (logger.equals(Audit.LOGGER)) {
      Audit.changed(caller, from, "log_level", Errno.EPERM.name());
      text(exchange, 403, "the level of the audit logger cannot be changed\n");
      return;
    }
    Audit.changed(caller, from, "log_level", "ok");
    ((ch.qos.logback.classic.Logger) LoggerFactory.getLogger(logger)).setLevel(level);
    log.info("log level of {} set to {}", logger, level);
    text(exchange, 200, logger + " " + level + "\n");
  }

  static void text(HttpExchange exchange, int code, String text) throws IOException {
    answer(exchange, code, TEXT, text.getBytes(StandardCharsets.UTF_8));
  }

  static void answer(HttpExchange exchange, int code, String type, byte[] body) throws IOException {
    exchange.getResponseHeaders().set("Content-Type", type);
    exchange.sendResponseHeaders(code, body.length);
    exchange.getResponseBody().write(body);
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}

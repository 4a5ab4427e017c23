package io.sandstore.control;

import com.sun.net.httpserver.HttpExchange;
import io.sandstore.config.NodeConfig;
import io.sandstore.host.internal.Digests;
import io.sandstore.node.Node;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Semaphore;

/** A page that shows the cluster as this node sees it, live by server-sent events. */
final class Dashboard {

  private static final Duration EVERY = Duration.ofSeconds(1);
  private static final int WATCHERS_MAX = 16;

  private final Node node;
  private final NodeConfig config;
  private final Map<String, String> settings;
  private final HttpLogin login;
  private final Semaphore watchers = new Semaphore(WATCHERS_MAX);
  private final byte[] page;
  private final String policy;

  Dashboard(Node node, NodeConfig config, Map<String, String> settings, HttpLogin login)
      throws IOException {
    this.settings = settings;
    this.login = login;
    this.node = node;
    this.config = config;
    try (InputStream in = Dashboard.class.getResourceAsStream("ui.html")) {
      page = Objects.requireNonNull(in, "ui.html is missing").readAllBytes();
    }
    policy =
        "default-src 'none'; style-src %s; script-src %s; ".formatted(own("style"), own("script"))
            + "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
            + "frame-ancestors 'none'";
  }

  /** Names the page's one element of a kind by its digest: a browser heeds no other. */
  private String own(String tag) {
    String content = new String(page, StandardCharsets.UTF_8).split("</?" + tag + ">", -1)[1];
    return "'sha256-" + Base64.getEncoder().encodeToString(Digests.sha256(content)) + "'";
  }

  /** The page; it needs nothing else from anywhere. */
  void page(HttpExchange exchange) throws IOException {
    exchange.getResponseHeaders().set("Content-Security-Policy", policy);
    HttpEndpoint.answer(exchange, 200, "text/html; charset=utf-8", page);
  }

  /** The status of all nodes, again and again until the reader goes. */
  void events(HttpExchange exchange) throws IOException {
    login.requireMayWatch(exchange);
    if (!watchers.tryAcquire()) {
      HttpEndpoint.text(
          exchange, 503, "too many dashboard connections: the limit is " + WATCHERS_MAX + "\n");
      return;
    }
    try {
      exchange.getResponseHeaders().set("Content-Type", "text/event-stream");
      exchange.sendResponseHeaders(200, 0);
      OutputStream out = exchange.getResponseBody();
      while (true) {
        String message = "data: " + StatusJson.line(message()) + "\nretry: 1000\n\n";
        out.write(message.getBytes(StandardCharsets.UTF_8));
        out.flush();
        Thread.sleep(EVERY);
        login.requireMayWatch(exchange); // it may have been revoked
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      watchers.release();
    }
  }

  private Map<String, Object> message() throws IOException, InterruptedException {
    ClusterStatus all = node.status().ofAll();
    Map<String, Object> message = new LinkedHashMap<>();
    message.put("from", config.name());
    message.put("time_ms", System.currentTimeMillis());
    message.put("nodes", StatusJson.nodes(all));
    message.put("bytes_to_move", new MemberView(all).bytesToMove());
    message.put("health", StatusJson.health(all));
    message.put("configuration", NodeConfig.values(settings));
    return message;
  }
}

package io.sandstore.control;

import com.sun.net.httpserver.HttpExchange;
import io.sandstore.config.NodeConfig;
import io.sandstore.node.Node;
import io.sandstore.web.WebAssets;
import io.sandstore.wire.ClusterStatus;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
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

  Dashboard(Node node, NodeConfig config, Map<String, String> settings, HttpLogin login) {
    this.settings = settings;
    this.login = login;
    this.node = node;
    this.config = config;
  }

  /** Serves the page, which loads nothing but {@link #asset assets} and {@link #events}. */
  void page(HttpExchange exchange) throws IOException {
    send(exchange, WebAssets.dashboard());
  }

  void asset(HttpExchange exchange) throws IOException {
    Optional<WebAssets.Asset> asset = WebAssets.find(exchange.getRequestURI().getPath());
    if (asset.isPresent()) {
      send(exchange, asset.get());
    } else {
      HttpEndpoint.text(exchange, 404, "no such page\n");
    }
  }

  private static void send(HttpExchange exchange, WebAssets.Asset asset) throws IOException {
    exchange.getResponseHeaders().set("Content-Security-Policy", WebAssets.POLICY);
    HttpEndpoint.answer(exchange, 200, asset.type(), asset.text().getBytes(StandardCharsets.UTF_8));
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
    message.putAll(StatusJson.overview(all));
    message.put("configuration", NodeConfig.values(settings));
    return message;
  }
}

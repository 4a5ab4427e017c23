package io.sandstore.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.web.WebAssets;
import java.io.IOException;
import java.io.OutputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.UrlEncoded;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Checks each HTTP request, passes it to the front end's files or to a route, and responds. */
final class ConsoleHandler extends Handler.Abstract {
  static final int CALLS_MAX = 16;

  private static final Logger log = LoggerFactory.getLogger(ConsoleHandler.class);
  private static final Map<String, String> HEADERS =
      Map.of(
          "Cache-Control", "no-store",
          "Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'; sandbox",
          "Cross-Origin-Opener-Policy", "same-origin",
          "Cross-Origin-Resource-Policy", "same-origin",
          "Referrer-Policy", "same-origin",
          "X-Content-Type-Options", "nosniff");

  private final Guard guard;
  private final Routes routes;
  private final Tickets tickets;
  private final Semaphore calls = new Semaphore(CALLS_MAX);

  ConsoleHandler(Guard guard, Routes routes, Tickets tickets) {
    this.guard = guard;
    this.routes = routes;
    this.tickets = tickets;
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) throws IOException {
    request.addIdleTimeoutListener(_ -> false); // Cluster operations have their own deadlines.
    try {
      send(reply(request), request, response);
    } catch (IOException | RuntimeException e) {
      if (response.isCommitted()) {
        callback.failed(e); // Aborts the connection, so that a part cannot pass for the whole.
        return true;
      }
      if (e instanceof RuntimeException && !(e instanceof IllegalArgumentException)) {
        log.error("a request to the console failed", e);
      }
      response.reset();
      send(Reply.failure(e), request, response);
    }
    callback.succeeded();
    return true;
  }

  private Reply reply(Request request) throws IOException {
    String host = header(request, "Host");
    if (!Guard.isOwnHost(host, Request.getLocalPort(request))) {
      return Reply.error(403, "HOST", "open the console at 127.0.0.1 or localhost, on its port");
    }
    if (!Guard.isOwnOrigin(request.getHeaders().getValuesList("Origin"), host)) {
      return Reply.error(403, "ORIGIN", "the console accepts no requests from other sites");
    }
    String path = Objects.requireNonNullElse(request.getHttpURI().getPath(), "");
    if (request.getMethod().equals("GET") && !path.startsWith("/api/")) {
      return replyWithoutToken(path, request);
    }
    if (!guard.hasToken(header(request, "Authorization"))) {
      return Reply.error(401, "TOKEN", "open the link that 'sandstore ui' printed");
    }
    if (!calls.tryAcquire()) {
      return Reply.error(429, "BUSY", "at most " + CALLS_MAX + " requests may be in flight");
    }
    try {
      return routes.dispatch(request.getMethod(), path, call(request));
    } finally {
      calls.release();
    }
  }

  private Reply replyWithoutToken(String path, Request request) throws IOException {
    if (path.equals("/")) {
      return Reply.asset(ConsoleAssets.page());
    }
    if (path.equals(Tickets.PATH)) {
      Optional<Reply> download = tickets.redeem(call(request).optional("ticket"));
      return download.isPresent()
          ? download.get()
          : Reply.error(403, "TICKET", "this download link has expired: start the download again");
    }
    Optional<WebAssets.Asset> asset = ConsoleAssets.find(path);
    return asset.isPresent()
        ? Reply.asset(asset.get())
        : Reply.error(404, "NO_ROUTE", "no such page");
  }

  private static Call call(Request request) {
    Map<String, String> parameters = new HashMap<>();
    String query = Objects.requireNonNullElse(request.getHttpURI().getQuery(), "");
    UrlEncoded.decodeTo(query, parameters::put, UTF_8);
    return new Call(parameters, Request.asInputStream(request), request.getLength());
  }

  private static String header(Request request, String name) {
    return Objects.requireNonNullElse(request.getHeaders().get(name), "");
  }

  private static void send(Reply reply, Request request, Response response) throws IOException {
    HttpFields.Mutable headers = response.getHeaders();
    response.setStatus(reply.status());
    HEADERS.forEach((name, value) -> headers.put(name, value));
    reply.headers().forEach((name, value) -> headers.put(name, value));
    if (!request.consumeAvailable()) {
      headers.put("Connection", "close");
    }
    OutputStream out = Content.Sink.asOutputStream(response);
    reply.body().writeTo(out);
    out.close(); // Marks the body as complete, so it must not happen after a failure.
  }
}

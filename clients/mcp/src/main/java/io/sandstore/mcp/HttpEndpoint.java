package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.modelcontextprotocol.server.transport.HeaderAccessor;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Semaphore;
import org.eclipse.jetty.http.HttpFields;
import org.eclipse.jetty.server.Handler;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.jspecify.annotations.Nullable;

/** Authenticates streamable HTTP requests and responds to each with one JSON message. */
final class HttpEndpoint extends Handler.Abstract {
  static final String PATH = "/mcp";
  static final int REQUESTS_MAX = 16;
  private static final String SCHEME = "Bearer ";

  private final Dispatcher dispatcher;
  private final byte[] token;
  private final Set<String> origins;
  private final Semaphore slots = new Semaphore(REQUESTS_MAX);

  HttpEndpoint(Dispatcher dispatcher, String token, Set<String> origins) {
    this.dispatcher = dispatcher;
    this.token = token.getBytes(UTF_8);
    this.origins = Set.copyOf(origins);
  }

  @Override
  public boolean handle(Request request, Response response, Callback callback) throws IOException {
    Reply reply = reply(request, response.getHeaders());
    response.setStatus(reply.status());
    response.getHeaders().put("Cache-Control", "no-store");
    if (reply.body().length > 0) {
      response.getHeaders().put("Content-Type", "application/json");
    }
    if (!request.consumeAvailable()) {
      response.getHeaders().put("Connection", "close");
    }
    response.write(true, ByteBuffer.wrap(reply.body()), callback);
    return true;
  }

  private Reply reply(Request request, HttpFields.Mutable responseHeaders) throws IOException {
    HttpFields headers = request.getHeaders();
    if (!origins.containsAll(headers.getValuesList("Origin"))) {
      return Reply.rejection(403, "this Origin is not allowed: see --allow-origin");
    }
    if (!isAuthorized(headers.get("Authorization"))) {
      responseHeaders.put("WWW-Authenticate", "Bearer realm=\"sandstore\"");
      return Reply.rejection(401, "missing or wrong bearer token");
    }
    if (!PATH.equals(request.getHttpURI().getPath())) {
      return Reply.rejection(404, "the endpoint is " + PATH);
    }
    if (!request.getMethod().equals("POST")) {
      responseHeaders.put("Allow", "POST");
      return Reply.rejection(405, "use POST: this server has no sessions or event streams");
    }
    if (!String.valueOf(headers.get("Content-Type")).matches("(?i)application/json *(;.*)?")) {
      return Reply.rejection(415, "Content-Type must be application/json");
    }
    if (!slots.tryAcquire()) {
      responseHeaders.put("Retry-After", "1");
      return Reply.rejection(429, "at most " + REQUESTS_MAX + " requests may be in flight");
    }
    try {
      byte[] body = Request.asInputStream(request).readNBytes(Dispatcher.REQUEST_BYTES_MAX + 1);
      request.addIdleTimeoutListener(_ -> false); // Cluster operations have their own deadlines.
      return dispatcher.handle(body, Optional.of(new Headers(headers)));
    } finally {
      slots.release();
    }
  }

  private boolean isAuthorized(@Nullable String header) {
    return header != null
        && header.regionMatches(true, 0, SCHEME, 0, SCHEME.length())
        && MessageDigest.isEqual(header.substring(SCHEME.length()).getBytes(UTF_8), token);
  }

  private record Headers(HttpFields fields) implements HeaderAccessor {
    @Override
    public List<String> getHeader(String name) {
      return fields.getValuesList(name);
    }

    @Override
    public List<String> getHeaderNames() {
      return List.copyOf(fields.getFieldNamesCollection());
    }
  }
}

package io.sandstore.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.sandstore.s3.internal.protocol.Range;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import software.amazon.awssdk.utils.Md5Utils;

/**
 * An origin in eu-west-1, behind a proxy that compresses plain objects for clients that accept
 * gzip. The names of some buckets and keys select further behavior.
 */
final class MockOrigin implements AutoCloseable {

  static final String MODIFIED = "Thu, 02 Jan 2020 03:04:05 GMT";

  /** An object with this header gets a server error. */
  static final String BROKEN = "broken";

  private static final String TAGS =
      "<Tagging><TagSet><Tag><Key>class</Key><Value>cat</Value></Tag></TagSet></Tagging>";

  private record Stored(ByteArrayOutputStream data, Map<String, String> headers) {}

  final AtomicInteger misdirected = new AtomicInteger();
  private final Map<String, Stored> objects = new ConcurrentHashMap<>();
  private final HttpServer server;

  MockOrigin() throws IOException {
    server =
        HttpServer.create(
            new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0, "/", this::respond);
    server.setExecutor(Thread::startVirtualThread);
    server.start();
  }

  /** Returns settings with the default region, which is the wrong one. */
  Map<String, String> environment() {
    return Map.of(
        "AWS_ENDPOINT_URL",
        "http://127.0.0.1:" + server.getAddress().getPort(),
        "AWS_ACCESS_KEY_ID",
        "key",
        "AWS_SECRET_ACCESS_KEY",
        "secret");
  }

  Origin bucket(String name) {
    return Origin.of(environment(), "s3://" + name);
  }

  void put(String key, byte[] data, Map<String, String> headers) {
    ByteArrayOutputStream copy = new ByteArrayOutputStream();
    copy.writeBytes(data);
    objects.put(key, new Stored(copy, headers));
  }

  void delete(String key) {
    objects.remove(key);
  }

  static String etag(byte[] data) {
    return '"' + Seal.hex(Md5Utils.computeMD5Hash(data)) + '"';
  }

  static byte[] gzip(byte[] data) throws IOException {
    ByteArrayOutputStream packed = new ByteArrayOutputStream();
    try (GZIPOutputStream out = new GZIPOutputStream(packed)) {
      out.write(data);
    }
    return packed.toByteArray();
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      String[] path = exchange.getRequestURI().getPath().split("/", 3);
      String key = path.length < 3 ? "" : path[2];
      String signature = header(exchange, "Authorization");
      Stored object = objects.get(key);
      if (path[1].equals("elsewhere")
          || (path[1].endsWith("-region") && !signature.contains("/eu-west-1/"))) {
        misdirected.incrementAndGet();
        if (path[1].equals("body-region")) {
          fail(
              exchange, 400, "<Code>AuthorizationHeaderMalformed</Code><Region>eu-west-1</Region>");
        } else {
          exchange.getResponseHeaders().set("x-amz-bucket-region", "eu-west-1");
          fail(exchange, 301, "<Code>PermanentRedirect</Code>");
        }
      } else if (signature.contains("accept-encoding")) {
        fail(exchange, 403, "<Code>SignatureDoesNotMatch</Code>");
      } else if (key.isEmpty()) {
        list(exchange, path[1]);
      } else if (object == null) {
        fail(exchange, 404, "<Code>NoSuchKey</Code>");
      } else if (object.headers.containsKey(BROKEN)) {
        fail(exchange, 500, "<Code>InternalError</Code>");
      } else if (String.valueOf(exchange.getRequestURI().getQuery()).startsWith("tagging")) {
        send(exchange, 200, TAGS.getBytes(UTF_8), true);
      } else {
        serve(exchange, key, object);
      }
    }
  }

  /** Responds with one page of all keys that have the prefix. */
  private void list(HttpExchange exchange, String bucket) throws IOException {
    if (bucket.equals("unlistable")) {
      fail(exchange, 403, "<Code>AccessDenied</Code>");
      return;
    }
    String prefix = exchange.getRequestURI().getQuery().replaceFirst(".*prefix=([^&]*).*|.*", "$1");
    StringBuilder xml = new StringBuilder("<ListBucketResult>");
    objects.forEach(
        (key, object) -> {
          if (key.startsWith(prefix)) {
            xml.append("<Contents><Key>%s</Key>".formatted(key))
                .append("<LastModified>2020-01-02T03:04:05.000Z</LastModified>")
                .append("<ETag>%s</ETag>".formatted(etag(object.data.toByteArray())))
                .append("<Size>%d</Size></Contents>".formatted(object.data.size()));
          }
        });
    send(exchange, 200, xml.append("</ListBucketResult>").toString().getBytes(UTF_8), true);
  }

  private static void serve(HttpExchange exchange, String key, Stored object) throws IOException {
    byte[] data = object.data.toByteArray();
    Headers headers = exchange.getResponseHeaders();
    headers.set("ETag", etag(data));
    headers.set("Last-Modified", MODIFIED);
    object.headers.forEach(headers::set);
    boolean encoded = headers.containsKey("Content-Encoding");
    boolean accepted = header(exchange, "Accept-Encoding").contains("gzip");
    if (encoded && !accepted) {
      headers.remove("Content-Encoding");
      send(
          exchange, 200, new GZIPInputStream(new ByteArrayInputStream(data)).readAllBytes(), false);
      return;
    }
    if (accepted && !encoded) {
      headers.set("Content-Encoding", "gzip");
      send(exchange, 200, gzip(data), false);
      return;
    }
    Optional<Range> range;
    try {
      range = Range.of(key.equals("no-ranges") ? "" : header(exchange, "Range"), data.length);
    } catch (S3Exception e) {
      fail(exchange, 416, "<Code>InvalidRange</Code>");
      return;
    }
    if (range.isPresent()) {
      int start = (int) range.get().start();
      int end = (int) range.get().end();
      headers.set("Content-Range", "bytes %d-%d/%d".formatted(start, end - 1, data.length));
      data = Arrays.copyOfRange(data, start, end);
    }
    send(exchange, range.isPresent() ? 206 : 200, data, !key.startsWith("chunked"));
  }

  private static String header(HttpExchange exchange, String name) {
    return Optional.ofNullable(exchange.getRequestHeaders().getFirst(name)).orElse("");
  }

  private static void fail(HttpExchange exchange, int status, String elements) throws IOException {
    send(exchange, status, ("<Error>" + elements + "</Error>").getBytes(UTF_8), true);
  }

  private static void send(HttpExchange exchange, int status, byte[] body, boolean withLength)
      throws IOException {
    if (withLength) {
      exchange.getResponseHeaders().set("Content-Length", Integer.toString(body.length));
    }
    if (exchange.getRequestMethod().equals("HEAD") || body.length == 0) {
      exchange.sendResponseHeaders(status, -1);
      return;
    }
    exchange.sendResponseHeaders(status, withLength ? body.length : 0);
    boolean breaks = exchange.getRequestURI().getPath().endsWith("/interrupted");
    exchange
        .getResponseBody()
        .write(body, 0, breaks ? Math.min(body.length, 600_000) : body.length);
  }

  @Override
  public void close() {
    server.stop(0);
  }
}

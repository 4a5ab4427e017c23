package io.sandstore.s3.internal.event;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.eclipse.jetty.io.Content;

/**
 * Streams events to the listeners of one gateway, as lines of JSON. A listener has no queue: if it
 * reads too slowly, it falls behind the change feed and its stream fails. Thread-safe.
 */
public final class Listeners {

  /** Each keeps a request waiting on the gateway's connection, of which a node serves 256. */
  static final int LISTENERS_MAX = 128;

  static final int PER_USER_MAX = 32;

  private static final int BUFFER_CHARS = 32 << 10;
  private static final long PING_NANOS = 1_000_000_000;

  /** Clients skip this line. Sending it detects those that have gone. */
  private static final String PING = "{\"Records\":null}";

  /** The user of each listener. */
  private final List<String> users = new ArrayList<>();

  private volatile boolean closed;

  /**
   * Streams until the listener disconnects or would miss an event. Always throws: clients reconnect
   * silently after a complete response, and report an error only if the connection is aborted.
   *
   * @param user empty for one of the gateway's own keys
   * @param authorization fails once the listener's key is revoked or its URL expires
   */
  public void serve(Exchange exchange, BucketEvents events, String user, IoTask authorization)
      throws IOException {
    admit(user);
    try {
      exchange.set("Content-Type", "text/event-stream");
      exchange.set("Cache-Control", "no-cache");
      exchange.set("X-Accel-Buffering", "no");
      exchange.set("Transfer-Encoding", "chunked"); // Also with "Connection: close".
      stream(exchange, events, authorization);
    } finally {
      release(user);
    }
  }

  private void stream(Exchange exchange, BucketEvents events, IoTask authorization)
      throws IOException {
    Lines lines = new Lines(exchange, authorization);
    lines.add(PING);
    lines.flush();
    try {
      while (!closed) {
        events.poll(event -> lines.add(event.toJson(exchange.bucket(), Instant.now())));
        if (lines.isEmpty() && System.nanoTime() - lines.sentNanos >= PING_NANOS) {
          lines.add(PING);
        }
        if (!lines.isEmpty()) {
          lines.flush();
        }
      }
      throw S3Error.SLOW_DOWN.with("the gateway is shutting down");
    } catch (S3Exception | PosixException e) {
      String message = "events may be missing, so list the bucket again: " + e.getMessage();
      lines.add(
          JsonNodeFactory.instance
              .objectNode()
              .putNull("Records")
              .put("Error", message)
              .toString());
      lines.flush();
      throw e;
    }
  }

  synchronized void admit(String user) throws S3Exception {
    if (users.size() >= LISTENERS_MAX
        || (!user.isEmpty() && Collections.frequency(users, user) >= PER_USER_MAX)) {
      throw S3Error.SLOW_DOWN.with(
          "too many event listeners: a gateway serves %d, and %d for one user"
              .formatted(LISTENERS_MAX, PER_USER_MAX));
    }
    users.add(user);
  }

  synchronized void release(String user) {
    users.remove(user);
  }

  /** Ends every stream within a second. */
  public void close() {
    closed = true;
  }

  /** Buffers the lines of one response. */
  private static final class Lines {
    private final Exchange exchange;
    private final IoTask authorization;
    private final StringBuilder text = new StringBuilder();
    private long sentNanos;

    Lines(Exchange exchange, IoTask authorization) {
      this.authorization = authorization;
      this.exchange = exchange;
    }

    void add(String line) throws IOException {
      text.append(line).append('\n');
      if (text.length() >= BUFFER_CHARS) {
        flush();
      }
    }

    boolean isEmpty() {
      return text.isEmpty();
    }

    void flush() throws IOException {
      authorization.run();
      ByteBuffer bytes = ByteBuffer.wrap(text.toString().getBytes(UTF_8));
      text.setLength(0);
      Content.Sink.write(exchange.response(), false, bytes);
      sentNanos = System.nanoTime();
    }
  }
}

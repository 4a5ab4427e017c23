package io.sandstore.s3.internal.protocol;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Response;

/**
 * A request whose sender is known, and its answer.
 *
 * @param bucket empty: of all
 * @param key empty: of the bucket
 * @param parameters of the query
 */
public record Exchange(
    Message message,
    String bucket,
    String key,
    Map<String, String> parameters,
    Body body,
    Response response) {

  private static final DateTimeFormatter DATE =
      DateTimeFormatter.ofPattern("EEE, dd MMM yyyy HH:mm:ss 'GMT'", Locale.ENGLISH)
          .withZone(ZoneOffset.UTC);

  private static final Pattern NUMBER = Pattern.compile("[0-9]{1,9}");

  /** The value of a header; empty without it. */
  public String header(String name) {
    return message.header(name);
  }

  public String parameter(String name) {
    return parameters.getOrDefault(name, "");
  }

  public boolean has(String name) {
    return parameters.containsKey(name);
  }

  /**
   * A number of the query.
   *
   * @param most larger ones are this
   */
  public int number(String name, int otherwise, int most) throws S3Exception {
    return Math.min(most, number(name, parameter(name), otherwise));
  }

  /**
   * @param otherwise what no text stands for
   */
  public static int number(String name, String text, int otherwise) throws S3Exception {
    if (text.isEmpty()) {
      return otherwise;
    }
    if (!NUMBER.matcher(text).matches()) {
      throw S3Error.INVALID_ARGUMENT.with(name + " must be a number");
    }
    return Integer.parseInt(text);
  }

  public void set(String name, String value) {
    response.getHeaders().put(name, value);
  }

  public static String date(Instant time) {
    return DATE.format(time);
  }

  /** An answer without a body. */
  public void answer(int status) throws IOException {
    answer(status, new byte[0]);
  }

  public void answer(int status, Xml xml) throws IOException {
    answer(status, "application/xml", xml.bytes());
  }

  public void answer(int status, String contentType, byte[] bytes) throws IOException {
    set("Content-Type", contentType);
    answer(status, bytes);
  }

  private void answer(int status, byte[] bytes) throws IOException {
    response.setStatus(status);
    if (status != 204 && status != 304) {
      response.getHeaders().put(HttpHeader.CONTENT_LENGTH, bytes.length);
    }
    boolean head = message.method().equals("HEAD");
    Content.Sink.write(response, true, ByteBuffer.wrap(head ? new byte[0] : bytes));
  }
}

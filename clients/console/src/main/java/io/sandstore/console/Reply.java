package io.sandstore.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.ErrorText;
import io.sandstore.web.WebAssets;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URLEncoder;
import java.util.Map;

/**
 * A response, before it is sent.
 *
 * @param headers in addition to those that every response has
 */
record Reply(int status, Map<String, String> headers, Body body) {
  private static final ObjectMapper JSON = new ObjectMapper();

  /** Writes the body. Until its first byte, a failure still becomes an error response. */
  interface Body {
    void writeTo(OutputStream out) throws IOException;
  }

  static Reply json(Object value) throws IOException {
    return json(200, value);
  }

  static Reply error(int status, String code, String message) throws IOException {
    return json(status, Map.of("code", code, "message", message));
  }

  private static Reply json(int status, Object value) throws IOException {
    byte[] bytes = JSON.writeValueAsBytes(value);
    return new Reply(status, Map.of("Content-Type", "application/json"), out -> out.write(bytes));
  }

  /** Returns a file of the front end. No other reply has a type or policy that can run a script. */
  static Reply asset(WebAssets.Asset asset) {
    return new Reply(
        200,
        Map.of("Content-Type", asset.type(), "Content-Security-Policy", WebAssets.POLICY),
        out -> out.write(asset.text().getBytes(UTF_8)));
  }

  /** Returns stored bytes, which a browser saves and never displays, whatever their name. */
  static Reply attachment(String name, Body body) {
    String encoded = URLEncoder.encode(name, UTF_8).replace("+", "%20").replace("*", "%2A");
    return new Reply(
        200,
        Map.of(
            "Content-Type",
            "application/octet-stream",
            "Content-Disposition",
            "attachment; filename*=UTF-8''" + encoded),
        body);
  }

  static Reply failure(Exception failure) throws IOException {
    String message = ErrorText.of(failure);
    return switch (failure) {
      case PosixException e -> error(status(e.errno()), e.errno().name(), message);
      case IllegalArgumentException _ -> error(400, Errno.EINVAL.name(), message);
      default -> error(500, Errno.EIO.name(), message);
    };
  }

  private static int status(Errno errno) {
    return switch (errno) {
      case EACCES, EPERM, EROFS -> 403;
      case ENOENT -> 404;
      case EEXIST, ENOTEMPTY, ESTALE -> 409;
      case EIO -> 502;
      case EAGAIN, ETIMEDOUT -> 503;
      case ENOSPC, EDQUOT -> 507;
      default -> 400;
    };
  }
}

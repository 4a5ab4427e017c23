package io.sandstore.mcp;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Optional;

/** Serves one JSON-RPC message per line. Requests run in order, so scripts can pipe them in. */
public final class StdioTransport {
  private StdioTransport() {}

  /** Returns at the end of the input, after responding to every request. */
  public static void serve(McpService service, InputStream input, OutputStream output)
      throws IOException {
    InputStream buffered = new BufferedInputStream(input);
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    boolean more = true;
    while (more) {
      line.reset();
      more = readLine(buffered, line);
      byte[] response =
          line.size() == 0
              ? new byte[0]
              : service.dispatcher().handle(line.toByteArray(), Optional.empty()).body();
      if (response.length > 0) {
        output.write(response);
        output.write('\n');
        output.flush();
      }
    }
  }

  /**
   * Drops leading white space, and all but one byte beyond the limit. Returns false at the end of
   * the input.
   */
  private static boolean readLine(InputStream input, ByteArrayOutputStream line)
      throws IOException {
    for (int next = input.read(); next >= 0; next = input.read()) {
      if (next == '\n') {
        return true;
      }
      int size = line.size();
      if (size == 0 ? !Character.isWhitespace(next) : size <= Dispatcher.REQUEST_BYTES_MAX) {
        line.write(next);
      }
    }
    return false;
  }
}

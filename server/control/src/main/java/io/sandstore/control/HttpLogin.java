package io.sandstore.control;

import com.sun.net.httpserver.HttpExchange;
import io.sandstore.host.LogLimit;
import io.sandstore.host.Subject.Role;
import io.sandstore.host.Telemetry;
import io.sandstore.node.Audit;
import io.sandstore.node.Node;
import io.sandstore.rpc.Caller;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Token;
import io.sandstore.wire.Errno;
import java.time.Duration;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Who asks over HTTP: the user of a bearer token (RFC 6750). There are no cookies, which another
 * site could have a browser send, and no sessions, which a flood of logins could fill.
 */
final class HttpLogin {

  /** A site that has its own name lead to 127.0.0.1 is told by that name. */
  private static final Pattern LOOPBACK =
      Pattern.compile("(localhost|127(\\.\\d+){3}|\\[::1])(:\\d+)?");

  private final Node node;
  private final boolean open;
  private final Telemetry telemetry;
  private final LogLimit strangers = new LogLimit(Duration.ofSeconds(10), System::nanoTime);

  /**
   * @param open the node has no certificates, and everybody is an admin
   */
  HttpLogin(Node node, boolean open, Telemetry telemetry) {
    this.node = node;
    this.open = open;
    this.telemetry = telemetry;
  }

  /** True of whoever may run programs beside the node; a port-forward comes from there, too. */
  static boolean isLocal(HttpExchange exchange) {
    return exchange.getRemoteAddress().getAddress().isLoopbackAddress()
        && LOOPBACK.matcher(header(exchange, "Host")).matches();
  }

  /**
   * @throws PosixException if it is nobody, with a line that says what to do
   */
  Caller caller(HttpExchange exchange) throws PosixException {
    if (open) {
      return new Caller.Operator(Role.ADMIN, "");
    }
    String lacks = "authentication required: create a token with 'sandstore token add USER'";
    try {
      return node.userOf(
          Token.parse(header(exchange, "Authorization").replaceFirst("^(?i)Bearer +", ""))
              .orElseThrow(() -> new PosixException(Errno.EACCES, lacks)));
    } catch (PosixException e) {
      telemetry.rejected("strangers");
      String from = exchange.getRemoteAddress().toString();
      strangers.say(more -> Audit.stranger(from, "HTTP: " + e.getMessage() + more));
      throw e;
    }
  }

  /** The status is for every role, and for the machine itself, where no token may be to be had. */
  void requireMayWatch(HttpExchange exchange) throws PosixException {
    if (!isLocal(exchange)) {
      caller(exchange);
    }
  }

  private static String header(HttpExchange exchange, String name) {
    return Objects.requireNonNullElse(exchange.getRequestHeaders().getFirst(name), "");
  }
}

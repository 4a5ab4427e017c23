package io.sandstore.node.internal.auth;

import io.sandstore.rpc.Caller;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Header;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Labels requests and responses for metrics, the audit log and error messages. */
public final class RequestLabels {

  /** Caches the lower-case operation names, so that a request does not allocate one. */
  private static final Map<Enum<?>, String> OPERATIONS = new ConcurrentHashMap<>();

  private RequestLabels() {}

  /** Returns the name of the command, query or other request, such as {@code mkdir}. */
  public static String operation(Header request) {
    Enum<?> name =
        switch (request.getBodyCase()) {
          case MUTATE -> request.getMutate().getCommand().getOpCase();
          case ASK -> request.getAsk().getQuery().getOpCase();
          default -> request.getBodyCase();
        };
    return OPERATIONS.computeIfAbsent(name, n -> n.name().toLowerCase(Locale.ROOT));
  }

  /** Returns true for a client's file or block request, as opposed to a node's. */
  public static boolean isFromClient(Caller caller, Header request) {
    return !(caller instanceof Caller.Node)
        && switch (request.getBodyCase()) {
          case MUTATE, ASK, READ_BLOCK, READ_RANGES, WRITE_BLOCK -> true;
          default -> false;
        };
  }

  /** Returns {@code ok} or the name of the errno in a response. */
  public static String outcome(Header.Builder answer) {
    return switch (answer.getBodyCase()) {
      case OUTCOME -> name(answer.getOutcome().getFault());
      case ANSWER -> name(answer.getAnswer().getFault());
      default -> "ok";
    };
  }

  private static String name(Fault fault) {
    return fault.getErrno() == Errno.OK ? "ok" : fault.getErrno().name();
  }
}

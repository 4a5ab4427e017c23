package io.sandstore.mcp;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import io.modelcontextprotocol.modern.McpSchema.ErrorCodes;
import io.modelcontextprotocol.modern.McpSchema.MetaKeys;
import io.modelcontextprotocol.server.transport.HeaderAccessor;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Routes each JSON-RPC message to the SDK server of its protocol generation, and bounds requests
 * and responses. A generation is loaded on first use. Thread-safe.
 */
final class Dispatcher {
  static final int REQUEST_BYTES_MAX = 4 << 20;

  /** Includes the newline that ends a message on stdio. */
  static final int RESPONSE_BYTES_MAX = 64 << 10;

  static final int ID_CHARS_MAX = 128;

  private final Catalog catalog;
  private @Nullable LegacyProtocol legacy;
  private @Nullable ModernProtocol modern;

  Dispatcher(Catalog catalog) {
    this.catalog = catalog;
  }

  /** Handles one message. The headers are empty on stdio. */
  Reply handle(byte[] bytes, Optional<HeaderAccessor> headers) {
    if (bytes.length > REQUEST_BYTES_MAX) {
      return Reply.rejection(413, "a request may have at most " + REQUEST_BYTES_MAX + " bytes");
    }
    JsonNode message;
    try {
      message = Json.MAPPER.readTree(bytes);
    } catch (IOException _) {
      return Reply.error(
          NullNode.getInstance(),
          ErrorCodes.PARSE_ERROR,
          "a message must be one JSON value of at most 10,000 tokens, without duplicate keys");
    }
    JsonNode id = message.path("id");
    boolean validId =
        (id.isTextual() && id.asText().length() <= ID_CHARS_MAX) || id.isInt() || id.isLong();
    if (!message.path("jsonrpc").asText().equals("2.0") || !message.path("method").isTextual()) {
      return Reply.error(
          validId ? id : NullNode.getInstance(),
          ErrorCodes.INVALID_REQUEST,
          "expected one JSON-RPC 2.0 request or notification");
    }
    if (id.isMissingNode()) {
      return Reply.ACCEPTED; // There are no sessions, and calls cannot be cancelled.
    }
    if (!validId) {
      return Reply.rejection(
          400, "id must be an integer or a string of at most " + ID_CHARS_MAX + " characters");
    }
    Reply reply = route(message, headers);
    return reply.body().length < RESPONSE_BYTES_MAX
        ? reply
        : Reply.error(
            id,
            ErrorCodes.INTERNAL_ERROR,
            "the response would exceed " + RESPONSE_BYTES_MAX + " bytes");
  }

  private Reply route(JsonNode message, Optional<HeaderAccessor> headers) {
    List<String> versions =
        headers.map(all -> all.getHeader("MCP-Protocol-Version")).orElse(List.of());
    boolean isModern =
        message.path("params").path("_meta").has(MetaKeys.PROTOCOL_VERSION)
            || !LegacyProtocol.VERSIONS.containsAll(versions);
    try {
      return isModern ? modern().handle(message, headers) : legacy().handle(message);
    } catch (RuntimeException e) {
      // The SDK throws on some malformed parameters. Later requests must still be served.
      return Reply.error(
          message.path("id"),
          ErrorCodes.INVALID_PARAMS,
          "missing or malformed params for " + message.path("method"));
    }
  }

  private synchronized LegacyProtocol legacy() {
    if (legacy == null) {
      legacy = LegacyProtocol.of(catalog);
    }
    return legacy;
  }

  private synchronized ModernProtocol modern() {
    if (modern == null) {
      modern = new ModernProtocol(catalog);
    }
    return modern;
  }
}

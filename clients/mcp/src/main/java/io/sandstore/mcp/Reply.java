package io.sandstore.mcp;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.modelcontextprotocol.modern.McpSchema.ErrorCodes;

/** A serialized JSON-RPC response and its HTTP status. A notification gets an empty body. */
@SuppressWarnings("ArrayRecordComponent") // Written once and never compared.
record Reply(int status, byte[] body) {
  static final Reply ACCEPTED = new Reply(202, new byte[0]);

  static Reply error(JsonNode id, int code, String message) {
    ObjectNode response = Json.object().put("jsonrpc", "2.0").set("id", id);
    response.putObject("error").put("code", code).put("message", Json.clip(message));
    return new Reply(statusOf(code), Json.bytes(response));
  }

  /** Rejects a request whose ID is unknown. */
  static Reply rejection(int status, String message) {
    return new Reply(
        status, error(NullNode.getInstance(), ErrorCodes.INVALID_REQUEST, message).body());
  }

  static int statusOf(int errorCode) {
    return switch (errorCode) {
      case ErrorCodes.METHOD_NOT_FOUND -> 404;
      case ErrorCodes.INTERNAL_ERROR -> 200;
      default -> 400;
    };
  }
}

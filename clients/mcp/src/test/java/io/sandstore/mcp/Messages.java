package io.sandstore.mcp;

import java.time.Duration;

/** Builds requests, and services that have no cluster. */
final class Messages {
  static final String META =
      "\"_meta\":{\"io.modelcontextprotocol/protocolVersion\":\"2026-07-28\","
          + "\"io.modelcontextprotocol/clientCapabilities\":{}}";

  private Messages() {}

  static McpService.Options options(boolean allowWrite) {
    return new McpService.Options(
        "1", "/", allowWrite, Duration.ofMinutes(1), Duration.ofMinutes(1));
  }

  static McpService service(boolean allowWrite) {
    return new McpService(
        options(allowWrite),
        () -> {
          throw new AssertionError("connected");
        },
        () -> {});
  }

  static String request(String method, String params) {
    return "{\"jsonrpc\":\"2.0\",\"id\":1,\"method\":\"%s\",\"params\":{%s}}"
        .formatted(method, params);
  }

  static String ping(int bytes) {
    String ping = request("ping", "");
    return ping + " ".repeat(bytes - ping.length());
  }
}

package io.sandstore.mcp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.fuzz.Bounds;
import io.sandstore.fuzz.Seeds;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/** Every MCP message gets a bounded JSON-RPC response, and a tool gets only valid arguments. */
@Tag("slow")
class McpFuzzTest {

  private static final ObjectMapper RESPONSES = new ObjectMapper();

  private static final McpService SERVICE =
      new McpService(
          new McpService.Options("1", "/", true, Duration.ofMinutes(1), Duration.ofMinutes(1)),
          () -> {
            throw new IllegalArgumentException("there is no cluster");
          },
          () -> {});

  /** The dispatcher hides a tool's exceptions, so the arguments are also checked without it. */
  private static final List<Parameter> PARAMETERS =
      List.of(
          Parameter.text("path", "any text").optional(),
          Parameter.text("name", "a pattern").optional(),
          Parameter.text("kind", "a choice", "file", "link").optional(),
          Parameter.number("limit", "a number", 1, 1000),
          Parameter.flag("ignore_case", "a flag"));

  static Stream<?> messages() throws Exception {
    return Seeds.accepted(
        McpFuzzTest::handle,
        """
        {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "search",
         "arguments": {"path": "/é", "name": "src/**/*.{py,j?va}", "ignore_case": true}}}
        """,
        """
        {"jsonrpc": "2.0", "id": "a", "method": "tools/call", "params": {"name": "search",
         "arguments": {"kind": "file", "limit": 10.0, "name": null},
         "_meta": {"io.modelcontextprotocol/protocolVersion": "2026-07-28",
                   "io.modelcontextprotocol/clientCapabilities": {}}}}
        """);
  }

  @MethodSource("messages")
  @FuzzTest
  void message(byte[] data) throws Exception {
    Bounds.check(McpFuzzTest::handle, data, PosixException.class);
  }

  private static void handle(byte[] message) throws IOException {
    Reply reply = SERVICE.dispatcher().handle(message, Optional.empty());
    if (reply == Reply.ACCEPTED) {
      return;
    }
    assertThat(reply.body().length).isLessThan(Dispatcher.RESPONSE_BYTES_MAX);
    assertThat(new String(reply.body(), UTF_8)).doesNotContain("\n"); // It ends a message on stdio.
    JsonNode response = RESPONSES.readTree(reply.body());
    assertThat(response.path("jsonrpc").asText()).isEqualTo("2.0");
    assertThat(response.has("result")).isNotEqualTo(response.has("error"));
    if (response.has("result")) {
      JsonNode given = Json.MAPPER.readTree(message).path("params").path("arguments");
      if (given.isObject()) {
        validate(Json.MAPPER.convertValue(given, new TypeReference<Map<String, Object>>() {}));
      }
    }
  }

  private static void validate(Map<String, Object> given) throws PosixException {
    Arguments arguments = new Arguments(PARAMETERS, given);
    assertThat(arguments.number("limit", 1)).isBetween(1L, 1000L);
    assertThat(arguments.text("kind")).isIn("", "file", "link");
    String path = arguments.text("path");
    assertThat(new String(path.getBytes(UTF_8), UTF_8)).isEqualTo(path);
    assertThat(arguments.digest()).hasSize(64);

    String pattern = arguments.text("name");
    Glob glob = new Glob(pattern);
    if (!pattern.contains("/") && glob.matches(path)) {
      assertThat(glob.matches("above/" + path)).as("a name matches at any depth").isTrue();
    }
  }
}

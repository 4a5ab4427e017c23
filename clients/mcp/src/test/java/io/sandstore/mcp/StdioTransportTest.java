package io.sandstore.mcp;

import static io.sandstore.mcp.Messages.request;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StdioTransportTest {
  private static List<JsonNode> exchange(boolean allowWrite, String... lines) throws IOException {
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StdioTransport.serve(
        Messages.service(allowWrite),
        new ByteArrayInputStream(String.join("\n", lines).getBytes(UTF_8)),
        output);
    List<JsonNode> responses = new ArrayList<>();
    for (String line : output.toString(UTF_8).lines().toList()) {
      assertThat(line.getBytes(UTF_8).length).isLessThan(Dispatcher.RESPONSE_BYTES_MAX);
      responses.add(Json.MAPPER.readTree(line));
    }
    return responses;
  }

  private static List<Integer> errorCodes(String... lines) throws IOException {
    return exchange(false, lines).stream()
        .map(response -> response.at("/error/code").asInt())
        .toList();
  }

  @Test
  void bothGenerationsListTheSameToolsWithoutConnecting() throws IOException {
    List<JsonNode> responses =
        exchange(
            true,
            request(
                "initialize",
                "\"protocolVersion\":\"2025-06-18\",\"capabilities\":{},"
                    + "\"clientInfo\":{\"name\":\"test\",\"version\":\"1\"}"),
            "{\"jsonrpc\":\"2.0\",\"method\":\"notifications/initialized\"}",
            " \r",
            request("tools/list", ""),
            request("server/discover", Messages.META),
            request("tools/list", Messages.META));
    assertThat(responses).hasSize(4);
    assertThat(responses.get(0).at("/result/protocolVersion").asText()).isEqualTo("2025-06-18");
    assertThat(responses.get(2).at("/result/supportedVersions").toString()).contains("2026-07-28");
    assertThat(responses.get(1).at("/result/tools"))
        .hasSize(16)
        .isEqualTo(responses.get(3).at("/result/tools"));
  }

  @Test
  void readOnlyServerHasNoToolsThatChangeFiles() throws IOException {
    assertThat(exchange(false, request("tools/list", "")).getFirst().at("/result/tools"))
        .extracting(tool -> tool.path("name").asText())
        .containsExactly("list", "stat", "snapshots", "read", "search", "diff", "status");
    String call = "\"name\":\"mkdir\",\"arguments\":{\"path\":\"a\"}";
    assertThat(
            errorCodes(
                request("tools/call", call), request("tools/call", call + "," + Messages.META)))
        .containsExactly(-32602, -32602);
  }

  @Test
  void malformedMessagesGetErrorsAndLaterOnesAreServed() throws IOException {
    assertThat(
            errorCodes(
                "{",
                "[]",
                "{\"a\":1,\"a\":2}",
                "[" + "0,".repeat(10_000) + "0]",
                request("unknown", ""),
                request("tools/call", "\"name\":[]"),
                request("ping", "")))
        .containsExactly(-32700, -32600, -32700, -32700, -32601, -32602, 0);
  }

  @Test
  void requestsIdsAndResponsesAreBounded() throws IOException {
    String id = "i".repeat(Dispatcher.ID_CHARS_MAX);
    assertThat(
            errorCodes(
                Messages.ping(Dispatcher.REQUEST_BYTES_MAX + 1),
                Messages.ping(Dispatcher.REQUEST_BYTES_MAX),
                request("ping", "").replace("1", "\"" + id + "i\""),
                request("ping", "").replace("1", "\"" + id + "\""),
                request("m".repeat(70_000), "")))
        .containsExactly(-32600, 0, -32600, 0, -32603);
  }

  @Test
  void invalidArgumentsAreToolErrors() throws IOException {
    Map<String, String> cases =
        Map.of(
            "",
            "path is required",
            "\"path\":1",
            "must be a string",
            "\"path\":\"\\ud800\"",
            "valid Unicode",
            "\"path\":\"a\",\"columns\":1",
            "unknown argument columns",
            "\"path\":\"a\",\"length\":49153",
            "from 4 to 49152",
            "\"path\":\"a\",\"offset\":0.5",
            "must be an integer",
            "\"path\":\"" + "a".repeat(4097) + "\"",
            "ENAMETOOLONG");
    for (var each : cases.entrySet()) {
      String call = "\"name\":\"read\",\"arguments\":{" + each.getKey() + "}";
      assertThat(
              exchange(
                  false,
                  request("tools/call", call),
                  request("tools/call", call + "," + Messages.META)))
          .hasSize(2)
          .allSatisfy(
              response ->
                  assertThat(response.toString()).contains("\"isError\":true", each.getValue()));
    }
  }
}

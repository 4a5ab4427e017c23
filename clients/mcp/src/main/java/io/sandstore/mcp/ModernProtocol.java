package io.sandstore.mcp;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import io.modelcontextprotocol.common.McpTransportContext;
import io.modelcontextprotocol.modern.JsonRpc;
import io.modelcontextprotocol.modern.McpSchema;
import io.modelcontextprotocol.modern.McpSchema.ErrorCodes;
import io.modelcontextprotocol.modern.McpSchema.MetaKeys;
import io.modelcontextprotocol.modern.server.McpHeaders;
import io.modelcontextprotocol.modern.server.McpRequestContext;
import io.modelcontextprotocol.modern.server.McpServer;
import io.modelcontextprotocol.modern.server.McpSyncResponse;
import io.modelcontextprotocol.modern.server.McpTransportResponse;
import io.modelcontextprotocol.modern.server.feature.McpSyncTool;
import io.modelcontextprotocol.modern.server.feature.McpSyncToolRepository;
import io.modelcontextprotocol.modern.server.feature.ToolsFeature;
import io.modelcontextprotocol.modern.server.feature.ToolsPage;
import io.modelcontextprotocol.modern.server.transport.McpHeaderDecoder;
import io.modelcontextprotocol.server.transport.HeaderAccessor;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Serves protocol revision 2026-07-28, in which every request states its version. */
final class ModernProtocol {
  private final McpServer server;

  ModernProtocol(Catalog catalog) {
    Repository tools = new Repository(catalog.tools().stream().map(ModernProtocol::adapt).toList());
    server =
        McpServer.builder()
            .serverInfo(
                McpSchema.Implementation.builder(Catalog.SERVER_NAME, catalog.version()).build())
            .instructions(catalog.instructions())
            .jsonMapper(Json.SDK_MAPPER)
            .feature(
                ToolsFeature.ofSync(
                    tools, Json.SDK_MAPPER, Json.NO_VALIDATION, 0, McpSchema.CacheScope.PRIVATE))
            .build();
  }

  private record Repository(List<McpSyncTool> tools) implements McpSyncToolRepository {
    @Override
    public ToolsPage list(McpRequestContext context, @Nullable String cursor) {
      return ToolsPage.of(tools.stream().map(McpSyncTool::definition).toList());
    }

    @Override
    public @Nullable McpSyncTool find(McpRequestContext context, String name) {
      return tools.stream()
          .filter(tool -> tool.definition().name().equals(name))
          .findFirst()
          .orElse(null);
    }
  }

  private static McpSyncTool adapt(Tool tool) {
    var hints =
        McpSchema.ToolAnnotations.builder()
            .readOnlyHint(tool.effect() == Tool.Effect.READS)
            .destructiveHint(tool.effect() == Tool.Effect.DESTROYS)
            .openWorldHint(false);
    return McpSyncTool.of(
        McpSchema.Tool.builder(tool.name(), tool.schema())
            .description(tool.description())
            .annotations(hints.build())
            .build(),
        (_, call) -> McpSyncResponse.result(result(tool.call(call.arguments()))));
  }

  private static McpSchema.CallToolOutcome result(Tool.Result result) {
    return McpSchema.CallToolResult.builder()
        .addContent(McpSchema.TextContent.builder(result.text()).build())
        .isError(result.isError())
        .build();
  }

  /** Proxies may act on these headers. */
  private static boolean agree(HeaderAccessor headers, JsonNode message) {
    JsonNode version = message.path("params").path("_meta").path(MetaKeys.PROTOCOL_VERSION);
    return headers.getHeader("MCP-Protocol-Version").equals(List.of(version.asText()))
        && headers.getHeader("Mcp-Method").equals(List.of(message.path("method").asText()))
        && (!message.path("method").asText().equals("tools/call")
            || headers.getHeader("Mcp-Name").equals(List.of(message.at("/params/name").asText())));
  }

  Reply handle(JsonNode message, Optional<HeaderAccessor> headers) {
    if (headers.isPresent() && !agree(headers.get(), message)) {
      return Reply.error(
          message.path("id"),
          ErrorCodes.HEADER_MISMATCH,
          "the headers MCP-Protocol-Version, Mcp-Method and Mcp-Name must occur once and match the body");
    }
    var context =
        McpTransportContext.create(
            Map.of(
                McpHeaders.TRANSPORT_CONTEXT_KEY,
                headers.map(McpHeaderDecoder::headers).orElse(McpHeaders.NOT_MIRRORED)));
    var request = Json.MAPPER.convertValue(message, JsonRpc.JSONRPCRequest.class);
    return switch (requireNonNull(server.handleBlocking(context, request).block())) {
      case McpTransportResponse.Result result -> new Reply(200, Json.bytes(result.response()));
      case McpTransportResponse.Error error ->
          new Reply(
              Reply.statusOf(requireNonNull(error.response().error()).code()),
              Json.bytes(error.response()));
      default ->
          Reply.error(
              message.path("id"), ErrorCodes.METHOD_NOT_FOUND, "this server has no streams");
    };
  }
}

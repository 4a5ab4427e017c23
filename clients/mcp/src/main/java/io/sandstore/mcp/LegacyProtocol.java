package io.sandstore.mcp;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.databind.JsonNode;
import io.modelcontextprotocol.common.McpTransportContext;
import io.modelcontextprotocol.server.McpServer;
import io.modelcontextprotocol.server.McpStatelessServerHandler;
import io.modelcontextprotocol.spec.McpSchema;
import io.modelcontextprotocol.spec.McpStatelessServerTransport;
import java.util.List;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

/** Serves the protocol revisions that start with {@code initialize}, without sessions. */
final class LegacyProtocol implements McpStatelessServerTransport {
  static final List<String> VERSIONS =
      List.of("2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25");

  private @Nullable McpStatelessServerHandler handler;

  private LegacyProtocol() {}

  static LegacyProtocol of(Catalog catalog) {
    LegacyProtocol protocol = new LegacyProtocol();
    var server =
        McpServer.sync(protocol)
            .serverInfo(Catalog.SERVER_NAME, catalog.version())
            .instructions(catalog.instructions())
            .capabilities(McpSchema.ServerCapabilities.builder().tools(false).build())
            .jsonMapper(Json.SDK_MAPPER)
            .jsonSchemaValidator(Json.NO_VALIDATION)
            .immediateExecution(true);
    for (Tool tool : catalog.tools()) {
      server.toolCall(definition(tool), (_, call) -> result(tool.call(call.arguments())));
    }
    var _ = server.build(); // Calls setMcpHandler.
    return protocol;
  }

  private static McpSchema.Tool definition(Tool tool) {
    var hints =
        McpSchema.ToolAnnotations.builder()
            .readOnlyHint(tool.effect() == Tool.Effect.READS)
            .destructiveHint(tool.effect() == Tool.Effect.DESTROYS)
            .openWorldHint(false);
    return McpSchema.Tool.builder(tool.name(), tool.schema())
        .description(tool.description())
        .annotations(hints.build())
        .build();
  }

  private static McpSchema.CallToolResult result(Tool.Result result) {
    return McpSchema.CallToolResult.builder()
        .addTextContent(result.text())
        .isError(result.isError())
        .build();
  }

  Reply handle(JsonNode message) {
    var request = Json.MAPPER.convertValue(message, McpSchema.JSONRPCRequest.class);
    var response =
        requireNonNull(handler).handleRequest(McpTransportContext.EMPTY, request).block();
    return new Reply(200, Json.bytes(requireNonNull(response)));
  }

  @Override
  public void setMcpHandler(McpStatelessServerHandler handler) {
    this.handler = handler;
  }

  @Override
  public List<String> protocolVersions() {
    return VERSIONS;
  }

  @Override
  public Mono<Void> closeGracefully() {
    return Mono.empty();
  }
}

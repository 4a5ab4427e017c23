package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.sandstore.client.Snapshots;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** An MCP server on standard input and output. Applies every plan. Not thread-safe. */
record McpClient(Actor actor, Deployment deployment, Process process)
    implements Client.Names, Client.Copies {

  private static final ObjectMapper JSON = new ObjectMapper();

  static McpClient start(Actor actor, Deployment deployment) throws IOException {
    ProcessBuilder command =
        deployment.command(
            actor, "mcp", "--allow-write", "--root", Tree.ROOT, Deployment.TIMEOUT_OPTION);
    return new McpClient(
        actor, deployment, deployment.start(command.redirectError(deployment.log("mcp"))));
  }

  @Override
  public String kind() {
    return "mcp";
  }

  private JsonNode call(String tool, Map<String, String> arguments) throws IOException {
    Map<String, Object> request =
        Map.of(
            "jsonrpc",
            "2.0",
            "id",
            1,
            "method",
            "tools/call",
            "params",
            Map.of("name", tool, "arguments", arguments));
    process.outputWriter(UTF_8).append(JSON.writeValueAsString(request)).append('\n').flush();
    String line = process.inputReader(UTF_8).readLine();
    if (line == null) {
      throw new IOException("the MCP server has exited");
    }
    JsonNode result = JSON.readTree(line).path("result");
    String text = result.at("/content/0/text").asText(line);
    if (result.path("isError").asBoolean(true)) {
      throw Errors.parse(text);
    }
    return JSON.readTree(text);
  }

  private JsonNode apply(String tool, Map<String, String> arguments) throws IOException {
    JsonNode plan = call(tool, arguments);
    if (!plan.has("token")) {
      return plan;
    }
    Map<String, String> confirmed = new HashMap<>(arguments);
    confirmed.put("token", plan.path("token").asText());
    JsonNode result = call(tool, confirmed);
    // The automatic snapshot would keep other clients from removing its directory.
    JsonNode snapshot = result.path("snapshot");
    if (!snapshot.isMissingNode()) {
      new Snapshots(deployment.admin())
          .delete(snapshot.path("path").asText(), snapshot.path("name").asText());
    }
    return result;
  }

  private List<JsonNode> pages(String tool, String path) throws IOException {
    List<JsonNode> pages = new ArrayList<>();
    pages.add(call(tool, Map.of("path", path)));
    while (pages.getLast().has("next_cursor")) {
      pages.add(
          call(tool, Map.of("path", path, "cursor", pages.getLast().path("next_cursor").asText())));
    }
    return pages;
  }

  @Override
  public ByteString read(String path) throws IOException {
    ByteString all = ByteString.EMPTY;
    for (JsonNode page : pages("read", path)) {
      String content = page.path("content").asText();
      all =
          all.concat(
              page.path("encoding").asText().equals("base64")
                  ? ByteString.copyFrom(Base64.getDecoder().decode(content))
                  : ByteString.copyFromUtf8(content));
    }
    return all;
  }

  @Override
  public List<String> list(String directory) throws IOException {
    return pages("list", directory).stream()
        .flatMap(page -> page.path("entries").findValuesAsText("name").stream())
        .toList();
  }

  @Override
  public void put(String path, ByteString contents) throws IOException {
    apply(
        "write",
        Map.of(
            "path",
            path,
            "encoding",
            "base64",
            "content",
            Base64.getEncoder().encodeToString(contents.toByteArray())));
  }

  @Override
  public void unlink(String path) throws IOException {
    apply("delete", Map.of("path", path));
  }

  @Override
  public void mkdir(String path) throws IOException {
    apply("mkdir", Map.of("path", path));
  }

  @Override
  public void rmdir(String path) throws IOException {
    unlink(path);
  }

  @Override
  public void rename(String from, String to) throws IOException {
    apply("move", Map.of("source", from, "target", to));
  }

  @Override
  public void snapshot(String directory, String name) throws IOException {
    apply("snapshot", Map.of("action", "create", "path", directory, "name", name));
  }

  @Override
  public String restore(String directory, String name) throws IOException {
    return apply("snapshot", Map.of("action", "restore", "path", directory, "name", name))
        .path("undo")
        .toString();
  }

  @Override
  public void cloneTree(String source, String target) throws IOException {
    apply("clone", Map.of("source", source, "target", target));
  }

  @Override
  public void promote(String clone) throws IOException {
    apply("promote", Map.of("path", clone));
  }
}

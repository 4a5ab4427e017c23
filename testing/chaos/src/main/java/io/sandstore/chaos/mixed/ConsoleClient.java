package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.sandstore.cli.internal.console.ConsoleServer;
import io.sandstore.cli.internal.console.GatewayKeys;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A web console in the test's own process, with the HTTP requests that its page would send. */
final class ConsoleClient implements Client.Names {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .proxy(HttpClient.Builder.NO_PROXY)
          .build();

  private final Actor actor;
  private final ConsoleServer server;

  ConsoleClient(Actor actor, Deployment deployment) throws IOException {
    this.actor = actor;
    var options = new ConsoleServer.Options("mixed", "/", GatewayKeys.of(Optional.empty()), 0);
    server = ConsoleServer.start(deployment.library(actor), options);
    deployment.closeAtEnd(server::close);
  }

  @Override
  public Actor actor() {
    return actor;
  }

  @Override
  public String kind() {
    return "console";
  }

  private byte[] send(String method, String target, ByteString body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.origin() + target))
            .header("Authorization", "Bearer " + server.token())
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body.toByteArray()))
            .build();
    HttpResponse<byte[]> response = HTTP.send(request, HttpResponse.BodyHandlers.ofByteArray());
    if (response.statusCode() != 200) {
      JsonNode error = JSON.readTree(response.body());
      throw Errors.parse(error.path("code").asText() + " " + error.path("message").asText());
    }
    return response.body();
  }

  private byte[] post(String target) throws Exception {
    return send("POST", target, ByteString.EMPTY);
  }

  private static String route(String name, String path) {
    return "/api/files/" + name + "?path=" + URLEncoder.encode(path, UTF_8);
  }

  @Override
  public ByteString read(String path) throws Exception {
    String link = JSON.readTree(post(route("download", path))).path("url").asText();
    return ByteString.copyFrom(send("GET", link, ByteString.EMPTY));
  }

  @Override
  public List<String> list(String directory) throws Exception {
    List<String> names = new ArrayList<>();
    JsonNode page;
    do {
      String after = names.isEmpty() ? "" : URLEncoder.encode(names.getLast(), UTF_8);
      page =
          JSON.readTree(
              send("GET", route("list", directory) + "&after=" + after, ByteString.EMPTY));
      for (String path : page.path("entries").findValuesAsText("path")) {
        names.add(path.substring(directory.length() + 1));
      }
    } while (page.path("more").asBoolean());
    return names;
  }

  @Override
  public void put(String path, ByteString contents) throws Exception {
    send("POST", route("upload", path) + "&replace=true", contents);
  }

  @Override
  public void unlink(String path) throws Exception {
    post(route("delete", path));
  }

  @Override
  public void mkdir(String path) throws Exception {
    post(route("mkdir", path));
  }

  @Override
  public void rmdir(String path) throws Exception {
    post(route("delete", path) + "&recursive=true");
  }

  /** Fails with EEXIST instead of replacing a file. */
  @Override
  public void rename(String from, String to) throws Exception {
    post(route("rename", from) + "&to=" + URLEncoder.encode(to, UTF_8));
  }
}

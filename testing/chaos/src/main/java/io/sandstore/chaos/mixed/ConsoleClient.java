package io.sandstore.chaos.mixed;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A process of {@code sandstore ui}, with the HTTP requests that its page would send. */
final class ConsoleClient implements Client.Names {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Pattern LINK = Pattern.compile("Console at (.+)/#token=(.+)");
  private static final HttpClient HTTP =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .proxy(HttpClient.Builder.NO_PROXY)
          .build();

  private final Actor actor;
  private final String origin;
  private final String token;

  /** Starts the console, and waits for the link that it prints. */
  ConsoleClient(Actor actor, Deployment deployment) throws IOException {
    this.actor = actor;
    ProcessBuilder command =
        deployment.command(actor, "ui", "--no-open", Deployment.TIMEOUT_OPTION);
    Process process = deployment.start(command.redirectError(deployment.log("console")));
    Matcher link = LINK.matcher(String.valueOf(process.inputReader(UTF_8).readLine()));
    if (!link.matches()) {
      throw new IOException("the console printed no link; see console.log");
    }
    origin = link.group(1);
    token = link.group(2);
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
        HttpRequest.newBuilder(URI.create(origin + target))
            .header("Authorization", "Bearer " + token)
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

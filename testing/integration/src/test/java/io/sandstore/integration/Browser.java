package io.sandstore.integration;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/** A real Chromium, without a window, driven by chromedriver (W3C WebDriver). */
public final class Browser implements AutoCloseable {

  // WebDriver's codes for keys.
  public static final String TAB = Character.toString(0xe004);
  public static final String ENTER = Character.toString(0xe007);
  public static final String ARROW_DOWN = Character.toString(0xe015);

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final Process driver;
  private final HttpClient http = HttpClient.newHttpClient();
  private final String base;
  private String session = "";

  public Browser(Path directory) throws Exception {
    int port;
    try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = socket.getLocalPort();
    }
    base = "http://127.0.0.1:" + port;
    Files.createDirectories(directory);
    try {
      driver =
          new ProcessBuilder("chromedriver", "--port=" + port)
              .redirectErrorStream(true)
              .redirectOutput(directory.resolve("chromedriver.log").toFile())
              .start();
    } catch (IOException e) {
      throw new AssertionError("install chromium: apt install chromium chromium-driver", e);
    }
    TestCluster.await(this::listens);
    List<String> arguments =
        List.of(
            "--headless=new",
            "--no-sandbox",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--user-data-dir=" + directory.resolve("profile"));
    Map<String, Object> options =
        Map.of(
            "capabilities",
            Map.of("alwaysMatch", Map.of("goog:chromeOptions", Map.of("args", arguments))));
    session = "/session/" + post("/session", options).path("sessionId").asText();
    post(session + "/timeouts", Map.of("implicit", LIMIT.dividedBy(2).toMillis()));
  }

  private boolean listens() throws InterruptedException {
    try {
      return http.send(
                  HttpRequest.newBuilder(URI.create(base + "/status")).build(),
                  HttpResponse.BodyHandlers.ofString())
              .statusCode()
          == 200;
    } catch (IOException notYet) {
      return false;
    }
  }

  private JsonNode post(String path, Object body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(base + path))
            .timeout(LIMIT)
            .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(body)))
            .build();
    HttpResponse<String> answer = http.send(request, HttpResponse.BodyHandlers.ofString());
    if (answer.statusCode() != 200) {
      throw new IOException(path + ": " + answer.body());
    }
    return JSON.readTree(answer.body()).path("value");
  }

  public void open(String url) throws Exception {
    post(session + "/url", Map.of("url", url));
  }

  public void resize(int width, int height) throws Exception {
    post(session + "/window/rect", Map.of("width", width, "height", height));
  }

  /** Light or dark, as the user's system would ask for. */
  public void prefer(String scheme) throws Exception {
    devTools(
        "Emulation.setEmulatedMedia",
        Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", scheme))));
  }

  public void downloadTo(Path directory) throws Exception {
    devTools(
        "Browser.setDownloadBehavior",
        Map.of("behavior", "allow", "downloadPath", directory.toString()));
  }

  /** Lets {@link #type} choose the files of an input that the page has clicked. */
  public void keepFileChooserClosed() throws Exception {
    devTools("Page.setInterceptFileChooserDialog", Map.of("enabled", true));
  }

  private void devTools(String command, Map<String, ?> parameters) throws Exception {
    post(session + "/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
  }

  public void reload() throws Exception {
    post(session + "/refresh", Map.of());
  }

  public void click(String xpath) throws Exception {
    post(element(xpath) + "/click", Map.of());
  }

  public void clear(String xpath) throws Exception {
    post(element(xpath) + "/clear", Map.of());
  }

  public void type(String xpath, String text) throws Exception {
    post(element(xpath) + "/value", Map.of("text", text));
  }

  /** Waits for the first element that matches, and returns its path in the driver. */
  private String element(String xpath) throws Exception {
    JsonNode found = post(session + "/element", Map.of("using", "xpath", "value", xpath));
    return session + "/element/" + found.elements().next().asText();
  }

  /** Presses one key after another, wherever the focus is. */
  public void press(String keys) throws Exception {
    List<Map<String, String>> strokes = new ArrayList<>();
    for (int key : keys.codePoints().toArray()) {
      strokes.add(Map.of("type", "keyDown", "value", Character.toString(key)));
      strokes.add(Map.of("type", "keyUp", "value", Character.toString(key)));
    }
    Map<String, Object> keyboard = Map.of("type", "key", "id", "keyboard", "actions", strokes);
    post(session + "/actions", Map.of("actions", List.of(keyboard)));
  }

  public JsonNode evaluate(String expression) throws Exception {
    return post(
        session + "/execute/sync", Map.of("script", "return " + expression, "args", List.of()));
  }

  public void screenshot(Path file) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(base + session + "/screenshot")).timeout(LIMIT).build();
    String answer = http.send(request, HttpResponse.BodyHandlers.ofString()).body();
    Files.createDirectories(file.toAbsolutePath().getParent());
    Files.write(file, Base64.getDecoder().decode(JSON.readTree(answer).path("value").asText()));
  }

  @Override
  public void close() throws Exception {
    http.send(
        HttpRequest.newBuilder(URI.create(base + session)).DELETE().build(),
        HttpResponse.BodyHandlers.discarding());
    http.close();
    driver.destroyForcibly().onExit().join();
  }
}

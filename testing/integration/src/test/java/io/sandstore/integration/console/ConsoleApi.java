package io.sandstore.integration.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.console.ConsoleServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;

/** Calls the routes of a console as its page does. A call is a route with its query string. */
public record ConsoleApi(ConsoleServer server) {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final HttpClient HTTP = HttpClient.newHttpClient();

  JsonNode get(String call) throws Exception {
    return json(send("GET", call, new byte[0]));
  }

  JsonNode post(String call) throws Exception {
    return post(call, "");
  }

  JsonNode post(String call, String body) throws Exception {
    return json(send("POST", call, body.getBytes(UTF_8)));
  }

  /** Returns the code of the error with which a call fails. */
  String error(String method, String call) throws Exception {
    HttpResponse<byte[]> response = send(method, call, new byte[0]);
    assertThat(response.statusCode()).as(call).isGreaterThanOrEqualTo(400);
    return JSON.readTree(response.body()).path("code").asText();
  }

  public HttpResponse<byte[]> send(String method, String call, byte[] body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.origin() + "/api/" + call))
            .header("Authorization", "Bearer " + server.token())
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body))
            .build();
    return HTTP.send(request, HttpResponse.BodyHandlers.ofByteArray());
  }

  /** Follows a download link, which needs no token. */
  byte[] download(String path) throws Exception {
    URI link =
        URI.create(server.origin() + post("files/download?path=" + path).get("url").asText());
    return HTTP.send(HttpRequest.newBuilder(link).build(), HttpResponse.BodyHandlers.ofByteArray())
        .body();
  }

  private static JsonNode json(HttpResponse<byte[]> response) throws IOException {
    assertThat(response.statusCode()).as(new String(response.body(), UTF_8)).isEqualTo(200);
    return JSON.readTree(response.body());
  }
}

package io.sandstore.kubernetes;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;

/** Reads and writes the Secrets of this pod's namespace through the API server. */
final class ApiSecrets implements Secrets {

  private static final ObjectMapper JSON = new ObjectMapper();

  private final String instance;

  /**
   * @param instance the label {@code sandstore.io/instance} of new Secrets
   */
  ApiSecrets(String instance) {
    this.instance = instance;
  }

  @Override
  public Optional<Secret> get(String name) throws IOException, InterruptedException {
    HttpResponse<String> response = ApiServer.send("GET", path(name), "application/json", "");
    if (response.statusCode() == 404) {
      return Optional.empty();
    }
    JsonNode secret = parse(response, "read", name);
    Map<String, String> data = new TreeMap<>();
    secret
        .path("data")
        .properties()
        .forEach(key -> data.put(key.getKey(), key.getValue().asText()));
    return Optional.of(new Secret(secret.at("/metadata/resourceVersion").asText(), data));
  }

  @Override
  public void write(String name, Optional<Secret> before, Map<String, String> data)
      throws IOException, InterruptedException {
    ObjectNode secret = JSON.createObjectNode().put("apiVersion", "v1").put("kind", "Secret");
    data.forEach(secret.putObject("data")::put);
    ObjectNode metadata = secret.putObject("metadata").put("name", name);
    String path = path(name);
    String type = "application/merge-patch+json";
    if (before.isPresent()) {
      metadata.put("resourceVersion", before.get().version());
    } else {
      // Unlike a POST, server-side apply can be limited to names by a Role. As a new field manager,
      // it conflicts with any other data that was written in the meantime.
      metadata.putObject("labels").put("app", "sandstore").put("sandstore.io/instance", instance);
      path += "?fieldManager=sandstore-" + UUID.randomUUID();
      type = "application/apply-patch+yaml";
    }
    parse(ApiServer.send("PATCH", path, type, secret.toString()), "write", name);
  }

  private static String path(String name) throws IOException {
    return "/api/v1/namespaces/%s/secrets/%s".formatted(ApiServer.namespace(), name);
  }

  /** Omits the body of an error, which can repeat the Secret's data. */
  private static JsonNode parse(HttpResponse<String> response, String verb, String name)
      throws IOException {
    if (response.statusCode() / 100 != 2) {
      throw new IOException(
          "cannot %s the Secret %s: the API server returned HTTP %d"
              .formatted(verb, name, response.statusCode()));
    }
    return JSON.readTree(response.body());
  }
}

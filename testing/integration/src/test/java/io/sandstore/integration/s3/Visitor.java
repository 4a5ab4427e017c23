package io.sandstore.integration.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** An HTTP client without an access key, such as a browser. */
final class Visitor implements AutoCloseable {

  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final int port;

  Visitor(int port) {
    this.port = port;
  }

  /** Returns the version 2 signature that the owner of the test key gives to a visitor. */
  static String sign(String text) throws Exception {
    return sign(S3Door.SECRET, text);
  }

  static String sign(String secret, String text) throws Exception {
    Mac mac = Mac.getInstance("HmacSHA1");
    mac.init(new SecretKeySpec(secret.getBytes(UTF_8), "HmacSHA1"));
    return Base64.getEncoder().encodeToString(mac.doFinal(text.getBytes(UTF_8)));
  }

  /**
   * @param headers names and values in turn
   */
  HttpResponse<String> send(String method, String target, String body, String... headers)
      throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + target))
            .timeout(Duration.ofSeconds(20))
            .method(method, HttpRequest.BodyPublishers.ofString(body));
    for (int i = 0; i < headers.length; i += 2) {
      request.header(headers[i], headers[i + 1]);
    }
    return http.send(request.build(), HttpResponse.BodyHandlers.ofString());
  }

  HttpResponse<String> get(String target) throws Exception {
    return send("GET", target, "");
  }

  int status(String target) throws Exception {
    return get(target).statusCode();
  }

  HttpResponse<String> post(String target, Map<String, String> fields, String file)
      throws Exception {
    StringBuilder body = new StringBuilder();
    String part = "--edge\r\nContent-Disposition: form-data; name=\"%s\"%s\r\n\r\n%s\r\n";
    fields.forEach((name, value) -> body.append(part.formatted(name, "", value)));
    body.append(part.formatted("file", "; filename=\"a.txt\"", file)).append("--edge--\r\n");
    return send(
        "POST", target, body.toString(), "Content-Type", "multipart/form-data; boundary=edge");
  }

  @Override
  public void close() {
    http.close();
  }
}

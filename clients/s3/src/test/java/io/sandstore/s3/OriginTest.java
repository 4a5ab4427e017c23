package io.sandstore.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The credentials that an origin receives. Only the bucket "public" of the mock can be read. */
class OriginTest {

  private static final String SECRET = "0123456789abcdefghijklmnopqrstuv";

  /** The values of all headers of each request. */
  private final List<String> headers = new CopyOnWriteArrayList<>();

  private final Map<String, String> environment = new HashMap<>();
  private HttpServer server;

  @BeforeEach
  void start() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          try (exchange) {
            headers.add(exchange.getRequestHeaders().entrySet().toString());
            boolean allowed = exchange.getRequestURI().getPath().startsWith("/public/");
            exchange.getResponseHeaders().set("Content-Length", "0");
            exchange.sendResponseHeaders(allowed ? 200 : 403, -1);
          }
        });
    server.start();
    environment.put("AWS_ENDPOINT_URL", "http://127.0.0.1:" + server.getAddress().getPort());
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private void setKey(String name, String secret) {
    environment.put("AWS_ACCESS_KEY_ID", name);
    environment.put("AWS_SECRET_ACCESS_KEY", secret);
  }

  @Test
  void requestsAreUnsignedWithoutAKeyOrOnRequest() throws Exception {
    Origin.of(environment, "s3://public").remote.head("a");
    setKey("somekey", SECRET);
    environment.put("AWS_SESSION_TOKEN", "sometoken");
    Origin.unsigned(environment, "s3://public").remote.head("a");
    assertThat(headers).hasSize(2).noneMatch(all -> all.matches("(?is).*(authorization|some).*"));

    Origin.of(environment, "s3://public").remote.head("a");
    assertThat(headers.getLast()).contains("Credential=somekey/", "sometoken");
  }

  @Test
  void deniedRequestNamesTheRemedy() {
    assertThatThrownBy(() -> Origin.of(environment, "s3://private").remote.head("a"))
        .hasMessageContainingAll("HTTP 403", "no key is set", "AWS_ACCESS_KEY_ID");
    setKey("somekey", SECRET);
    assertThatThrownBy(() -> Origin.unsigned(environment, "s3://private").remote.head("a"))
        .hasMessageContaining("unsigned because of --no-sign-request");
    assertThatThrownBy(() -> Origin.of(environment, "s3://private").remote.head("a"))
        .hasMessageContaining("use --no-sign-request for a public bucket");
  }

  @Test
  void halfOfAKeyIsRejectedAndBackupsStillNeedOne() {
    assertThatThrownBy(() -> BackupBucket.of(environment, "public"))
        .hasMessageContaining("needs AWS_ACCESS_KEY_ID");
    setKey("somekey", "");
    assertThatThrownBy(() -> Origin.of(environment, "s3://public"))
        .hasMessageContaining("AWS_SECRET_ACCESS_KEY");
  }

  /** Sends no request. */
  @ParameterizedTest
  @CsvSource({
    "https://store.invalid, sandstore, false",
    "https://amazonaws.com.invalid, sandstore, false",
    "https://s3.us-east-1.amazonaws.com, sandstore, true",
    "https://s3.us-east-1.amazonaws.com, SAND0123456789ABCDEF, true",
    "https://s3.us-east-1.amazonaws.com, other, false"
  })
  void generatedKeyIsWithheldFromAmazonOnly(String endpoint, String key, boolean withheld) {
    environment.put("AWS_ENDPOINT_URL", endpoint);
    setKey(key, SECRET);
    assertThat(Origin.of(environment, "s3://public").withholdsKey()).isEqualTo(withheld);
  }
}

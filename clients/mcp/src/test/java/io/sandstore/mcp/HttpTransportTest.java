package io.sandstore.mcp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.SandstoreClient;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class HttpTransportTest {
  private static final String TOKEN = "t".repeat(32);
  private static final String ORIGIN = "https://app.example";
  private static final String PING = Messages.request("ping", "");

  private final CompletableFuture<Void> released = new CompletableFuture<>();
  private HttpClient client;
  private HttpTransport server;

  @BeforeEach
  void start() throws IOException {
    Supplier<SandstoreClient> blocked =
        () -> {
          released.join();
          throw new IllegalArgumentException("no cluster");
        };
    server =
        HttpTransport.start(
            new McpService(Messages.options(false), blocked, () -> {}),
            "0",
            TOKEN,
            Set.of(ORIGIN),
            Optional.empty());
    client = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  }

  @AfterEach
  void stop() throws IOException {
    released.complete(null);
    client.close();
    server.close();
  }

  private HttpRequest.Builder anonymous(String body) {
    return HttpRequest.newBuilder(URI.create(server.url()))
        .timeout(Duration.ofSeconds(60))
        .header("Content-Type", "application/json")
        .POST(HttpRequest.BodyPublishers.ofString(body));
  }

  private HttpRequest.Builder post(String body) {
    return anonymous(body).header("Authorization", "Bearer " + TOKEN);
  }

  private CompletableFuture<Integer> send(HttpRequest.Builder request) {
    return client
        .sendAsync(request.build(), HttpResponse.BodyHandlers.discarding())
        .thenApply(HttpResponse::statusCode);
  }

  private void expect(int status, HttpRequest.Builder request) {
    assertThat(send(request).join()).isEqualTo(status);
  }

  @Test
  void requestsNeedTheTokenAndAnAllowedOrigin() {
    assertThat(server.url()).startsWith("http://127.0.0.1:");
    expect(200, post(PING));
    expect(200, post(PING).header("Origin", ORIGIN));
    expect(401, anonymous("").header("Authorization", "Bearer " + "T".repeat(32)));
    expect(401, anonymous(""));
    expect(403, post("").header("Origin", "https://other.example"));
    expect(403, post("").header("Origin", "null"));
  }

  @Test
  void onlyBoundedJsonPostsAreServed() {
    expect(405, post("").GET());
    expect(404, post("").uri(URI.create(server.url() + "x")));
    expect(415, post("").setHeader("Content-Type", "text/plain"));
    expect(200, post(Messages.ping(Dispatcher.REQUEST_BYTES_MAX)));
    expect(413, post(Messages.ping(Dispatcher.REQUEST_BYTES_MAX + 1)));
  }

  @Test
  void protocolHeadersMustAgreeWithTheBody() {
    var call =
        post(Messages.request("tools/call", "\"name\":\"read\"," + Messages.META))
            .headers(
                "MCP-Protocol-Version",
                "2026-07-28",
                "Mcp-Method",
                "tools/call",
                "Mcp-Name",
                "read");
    expect(200, call);
    expect(400, call.copy().setHeader("Mcp-Name", "list"));
    expect(400, call.copy().setHeader("Mcp-Method", "tools/list"));
    expect(400, call.copy().setHeader("MCP-Protocol-Version", "2025-11-25"));
    expect(400, post(PING).header("MCP-Protocol-Version", "1999-01-01"));
  }

  @Test
  void requestBeyondTheConcurrencyLimitIsRejected() {
    List<CompletableFuture<Integer>> calls = new ArrayList<>();
    for (int i = 0; i <= HttpEndpoint.REQUESTS_MAX; i++) {
      calls.add(send(post(Messages.request("tools/call", "\"name\":\"list\""))));
    }
    assertThat(CompletableFuture.anyOf(calls.toArray(CompletableFuture<?>[]::new)).join())
        .isEqualTo(429);
    released.complete(null);
    assertThat(calls).filteredOn(call -> call.join() == 200).hasSize(HttpEndpoint.REQUESTS_MAX);
  }

  @Test
  void unsafeOptionsAreRejectedBeforeListening() {
    rejects("0.0.0.0:0", TOKEN, "add --tls-cert");
    rejects("0", TOKEN.substring(1), "32 to 1024");
    rejects("65536", TOKEN, "expected [HOST:]PORT");
  }

  private static void rejects(String address, String token, String message) {
    assertThatThrownBy(
            () ->
                HttpTransport.start(
                        Messages.service(false), address, token, Set.of(), Optional.empty())
                    .close())
        .hasMessageContaining(message);
  }
}

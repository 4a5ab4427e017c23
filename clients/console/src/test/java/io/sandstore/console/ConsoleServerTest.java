package io.sandstore.console;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.rpc.PosixException;
import io.sandstore.web.WebAssets;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the guards and bounds of the server with routes that need no cluster. */
@Timeout(60)
class ConsoleServerTest {
  private static final String PAGE = "<script>alert(1)</script>";

  private final AtomicInteger changes = new AtomicInteger();
  private final Semaphore entered = new Semaphore(0);
  private final Semaphore mayLeave = new Semaphore(0);
  private final Tickets tickets = new Tickets(InstantSource.system());
  private ConsoleServer server;
  private int port;

  @BeforeEach
  void start() throws IOException {
    Routes routes = new Routes();
    routes.change("change", _ -> changes.incrementAndGet());
    routes.get("echo", call -> List.of(call.path()));
    routes.get("stored", _ -> stored());
    routes.get("unreadable", _ -> failingAfter(0));
    routes.get("broken", _ -> failingAfter(1 << 20));
    routes.change(
        "wait",
        _ -> {
          entered.release();
          mayLeave.acquireUninterruptibly();
        });
    server = ConsoleServer.start(routes, tickets, 0);
    port = URI.create(server.origin()).getPort();
  }

  @AfterEach
  void stop() throws IOException {
    mayLeave.release(ConsoleHandler.CALLS_MAX);
    server.close();
  }

  private static Reply stored() {
    return Reply.attachment("a \"b\"\r\né日.html", out -> out.write(PAGE.getBytes(UTF_8)));
  }

  private static Reply failingAfter(int bytes) {
    return Reply.attachment(
        "file",
        out -> {
          if (bytes > 0) {
            out.write(new byte[bytes]);
          }
          throw new PosixException(Errno.EACCES, "permission denied");
        });
  }

  private String host() {
    return "Host: 127.0.0.1:" + port;
  }

  private String token() {
    return "Authorization: Bearer " + server.token();
  }

  /** Uses a socket, because HTTP clients do not let their caller choose the Host header. */
  private String send(String request, String... headers) throws IOException {
    try (Socket socket = new Socket("127.0.0.1", port)) {
      String head = request + " HTTP/1.1\r\nConnection: close\r\n" + String.join("\r\n", headers);
      socket.getOutputStream().write((head + "\r\n\r\n").getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  @Test
  void changeWithTokenAndOwnOriginIsApplied() throws IOException {
    assertThat(send("POST /api/change", host(), token(), "Origin: " + server.origin()))
        .startsWith("HTTP/1.1 200");
    assertThat(send("POST /api/change", "Host: localhost:" + port, token()))
        .startsWith("HTTP/1.1 200");
    assertThat(changes.get()).isEqualTo(2);
  }

  @Test
  void tokenCountsOnlyIfItIsExactAndInItsHeader() throws IOException {
    assertThat(
            List.of(
                send("GET /api/stored", host()),
                send("POST /api/change", host()),
                send("POST /api/change", host(), token() + "0"),
                send("POST /api/change", host(), "Authorization: Bearer " + Guard.newSecret()),
                send("POST /api/change", host(), "Cookie: token=" + server.token()),
                send("POST /api/change?token=" + server.token(), host())))
        .allMatch(response -> response.startsWith("HTTP/1.1 401"));
    assertThat(changes.get()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"site.test:PORT", "127.0.0.1.site.test:PORT", "127.0.0.1:1", "localhost"})
  void otherHostIsRejectedDespiteTheToken(String host) throws IOException {
    String header = "Host: " + host.replace("PORT", Integer.toString(port));
    assertThat(send("POST /api/change", header, token())).startsWith("HTTP/1.1 403");
    assertThat(send("GET /", header)).startsWith("HTTP/1.1 403");
    assertThat(changes.get()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"http://site.test", "http://127.0.0.1:1", "null"})
  void otherOriginIsRejectedDespiteTheToken(String origin) throws IOException {
    for (String method : List.of("POST", "OPTIONS")) {
      assertThat(send(method + " /api/change", host(), token(), "Origin: " + origin))
          .startsWith("HTTP/1.1 403")
          .doesNotContainIgnoringCase("Access-Control-Allow");
    }
    assertThat(changes.get()).isZero();
  }

  @Test
  void getChangesNothing() throws IOException {
    assertThat(send("GET /api/change", host(), token())).startsWith("HTTP/1.1 404");
    assertThat(changes.get()).isZero();
  }

  @Test
  void pageIsPublicAndHoldsNoToken() throws IOException {
    assertThat(send("GET /", host()))
        .startsWith("HTTP/1.1 200")
        .contains(WebAssets.POLICY, "/ui/assets/console/main.js")
        .doesNotContain(server.token(), "Set-Cookie");
    assertThat(send("GET /ui/assets/console/main.js", host())).contains("text/javascript");
  }

  @Test
  void storedPageIsASandboxedAttachment() throws IOException {
    String link = "GET /download?ticket=" + tickets.issue(stored());
    for (String response : List.of(send("GET /api/stored", host(), token()), send(link, host()))) {
      assertThat(response)
          .contains(PAGE, "Content-Type: application/octet-stream", "nosniff", "; sandbox\r\n")
          .contains("attachment; filename*=UTF-8''a%20%22b%22%0D%0A%C3%A9%E6%97%A5.html\r\n");
    }
    assertThat(send(link, host())).as("a second use").startsWith("HTTP/1.1 403");
  }

  @Test
  void failureBeforeTheFirstByteIsAnErrorResponse() throws IOException {
    assertThat(send("GET /api/unreadable", host(), token()))
        .startsWith("HTTP/1.1 403")
        .contains("EACCES")
        .doesNotContain("attachment");
  }

  @Test
  void failureWithinADownloadDoesNotLookLikeItsEnd() {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server.origin() + "/api/broken"))
            .header("Authorization", "Bearer " + server.token())
            .build();
    try (HttpClient http = HttpClient.newHttpClient()) {
      assertThatThrownBy(() -> http.send(request, HttpResponse.BodyHandlers.ofByteArray()))
          .isInstanceOf(IOException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a", "//", "/a/", "/a/..", "/.", "/a//b"})
  void pathThatIsNotPlainIsRejected(String path) throws IOException {
    assertThat(send("GET /api/echo?path=" + path, host(), token())).startsWith("HTTP/1.1 400");
  }

  @Test
  void twoPathsOfTheGreatestLengthFitIntoARequest() throws IOException {
    String path = "/" + "%C3%A9".repeat(2047);
    assertThat(send("GET /api/echo?path=" + path + "&to=" + path, host(), token()))
        .startsWith("HTTP/1.1 200")
        .contains("é".repeat(2047));
  }

  @Test
  void requestBeyondTheLimitIsRejectedUntilOthersFinish() throws Exception {
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (int i = 0; i < ConsoleHandler.CALLS_MAX; i++) {
        threads.submit(() -> send("POST /api/wait", host(), token()));
      }
      try {
        entered.acquire(ConsoleHandler.CALLS_MAX);
        assertThat(send("POST /api/change", host(), token())).startsWith("HTTP/1.1 429");
      } finally {
        mayLeave.release(ConsoleHandler.CALLS_MAX);
      }
    }
    assertThat(send("POST /api/change", host(), token())).startsWith("HTTP/1.1 200");
  }

  @Test
  void headersBeyondTheLimitAreRejected() throws IOException {
    String padding = "Padding: " + "x".repeat(ConsoleServer.HEADER_BYTES_MAX);
    assertThat(send("POST /api/change", host(), token(), padding)).startsWith("HTTP/1.1 431");
    assertThat(changes.get()).isZero();
  }

  @Test
  void connectionBeyondTheLimitWaitsUntilAnotherCloses() throws IOException {
    List<Socket> sockets = new ArrayList<>();
    try {
      for (int i = 0; i <= ConsoleServer.CONNECTIONS_MAX; i++) {
        Socket socket = new Socket("127.0.0.1", port);
        sockets.add(socket);
        socket
            .getOutputStream()
            .write(("GET / HTTP/1.1\r\n" + host() + "\r\n\r\n").getBytes(UTF_8));
        if (i < ConsoleServer.CONNECTIONS_MAX) {
          assertThat(socket.getInputStream().read()).isEqualTo('H');
        }
      }
      Socket excess = sockets.getLast();
      excess.setSoTimeout(200);
      assertThatThrownBy(excess.getInputStream()::read).isInstanceOf(SocketTimeoutException.class);
      sockets.getFirst().close();
      excess.setSoTimeout(0);
      assertThat(excess.getInputStream().read()).isEqualTo('H');
    } finally {
      for (Socket socket : sockets) {
        socket.close();
      }
    }
  }
}

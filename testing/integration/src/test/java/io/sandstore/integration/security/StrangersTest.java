package io.sandstore.integration.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.InProcess;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.URLConnection;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A node in a process of its own, and those who have no certificate. */
@Timeout(600)
@Tag("long")
@Tag("integration")
class StrangersTest {

  private static final String NAME = "sandstore-0";
  private static final int CROWD = 10_000;
  private static final int PLACES = 256;
  private static final int LIMIT_MS = (int) TestCluster.LIMIT.toMillis();

  /** How a record of TLS of 16 KiB begins. */
  private static final byte[] BEGIN = {22, 3, 3, 0x40, 0};

  private static final String DIRECT = "jvm_buffer_pool_used_bytes{pool=\"direct\"}";
  private static final String WAITING = "sandstore_queue_depth{queue=\"links of strangers\"}";
  private static final String NO_ROOM = "sandstore_rejections_total{queue=\"connections\"}";
  private static final String SILENT = "sandstore_rejections_total{queue=\"silent links\"}";

  @TempDir Path directory;
  private final Deque<Socket> crowd = new ArrayDeque<>();
  private Process node;
  private int port;
  private int pages;

  private void start(String certificates) throws IOException {
    try (ServerSocket one = new ServerSocket(0);
        ServerSocket other = new ServerSocket(0)) {
      port = one.getLocalPort();
      pages = other.getLocalPort();
    }
    ProcessBuilder builder = new ProcessBuilder(LocalCluster.command());
    Map<String, String> environment = builder.environment();
    environment.keySet().removeIf(key -> key.startsWith("SANDSTORE_"));
    environment.put("SANDSTORE_NAME", NAME);
    environment.put("SANDSTORE_MEMBERS", NAME + "=127.0.0.1:" + port);
    environment.put("SANDSTORE_LISTEN", "127.0.0.1:" + port);
    environment.put("SANDSTORE_HTTP", "127.0.0.1:" + pages);
    environment.put("SANDSTORE_DATA_DIR", directory.resolve("data").toString());
    environment.put("SANDSTORE_CERTS", certificates);
    node =
        builder.redirectErrorStream(true).redirectOutput(directory.resolve("log").toFile()).start();
  }

  @AfterEach
  void stop() throws Exception {
    node.destroyForcibly().waitFor();
    for (Socket socket : crowd) {
      socket.close();
    }
  }

  private SandstoreClient client() {
    return new SandstoreClient(
        new LocalCluster(directory, 0, Map.of()).host(4),
        ClientConfig.of("127.0.0.1:" + port).withTimeout(TestCluster.LIMIT));
  }

  private double metric(String name) throws IOException {
    URLConnection page =
        URI.create("http://127.0.0.1:" + pages + "/metrics").toURL().openConnection();
    page.setReadTimeout(LIMIT_MS);
    try (InputStream in = page.getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8)
          .lines()
          .filter(line -> line.startsWith(name))
          .mapToDouble(line -> Double.parseDouble(line.substring(name.length())))
          .findFirst()
          .orElseThrow();
    }
  }

  private Socket come() throws IOException {
    Socket socket = new Socket("127.0.0.1", port);
    crowd.add(socket);
    socket.setSoTimeout(LIMIT_MS);
    socket.setSoLinger(true, 0); // its port is free at once
    return socket;
  }

  /** None goes by itself. */
  private void awaitOneSentAway() throws IOException {
    try (Socket socket = crowd.remove()) {
      assertThat(socket.getInputStream().read()).isNegative();
    }
  }

  @Test
  void aNodeIsNotOpenToThemUnlessItIsTold() throws Exception {
    start("");
    assertThat(node.waitFor()).isEqualTo(InProcess.USAGE);
    assertThat(Files.readString(directory.resolve("log")))
        .contains("SANDSTORE_CERTS", "--insecure");
    assertThat(directory.resolve("data")).doesNotExist();
  }

  @Test
  void theSlowAndTheSilentAreSentAwayAndCountedWhileOthersAreServed() throws Exception {
    TestCluster.certify(directory);
    start(LocalCluster.certificates(directory).resolve(NAME).toString());
    try (SandstoreClient client = client()) {
      client.mkdir("/served", 0755);
      sendAByteASecond();
      assertThat(metric(SILENT)).isPositive();

      double before = metric(DIRECT);
      for (int i = 1; i <= CROWD; i++) {
        come();
        if (crowd.size() > 3 * PLACES) {
          awaitOneSentAway();
        }
        if (i % 1000 == 0) {
          client.mkdir("/served/" + i, 0755);
          try (SandstoreClient newcomer = client()) {
            assertThat(newcomer.readdir("/served")).hasSize(i / 1000);
          }
          assertThat(metric(WAITING)).isLessThanOrEqualTo(PLACES);
          // The heap has a bound, at which the process ends.
          assertThat(metric(DIRECT) - before).isLessThan(32 << 20);
        }
      }
      assertThat(metric(NO_ROOM) + metric(SILENT)).isGreaterThanOrEqualTo(CROWD - crowd.size());
    }
  }

  private void sendAByteASecond() throws IOException {
    Socket slow = come();
    assertThatThrownBy(
            () -> {
              for (int i = 0; i < TestCluster.LIMIT.toSeconds(); i++) {
                slow.getOutputStream().write(i < BEGIN.length ? BEGIN[i] : 1);
                Thread.sleep(1000);
              }
            })
        .isInstanceOf(IOException.class);
    crowd.remove().close();
  }
}

package io.sandstore.integration.faults;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.jvm.TcpNetwork;
import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A local cluster with TLS, whose connections move to Unix sockets unless that is switched off. */
@Tag("slow")
class LocalSocketClusterTest {

  private static final Pattern LOCAL_LINKS =
      Pattern.compile("sandstore_queue_depth\\{queue=\"local links\"} (\\d+)");

  @TempDir Path directory;

  private static int localLinks(TestCluster cluster, String node) throws IOException {
    URI metrics = URI.create(cluster.nodes.dashboard(node).replace("/ui", "/metrics"));
    try (InputStream in = metrics.toURL().openStream()) {
      Matcher line = LOCAL_LINKS.matcher(new String(in.readAllBytes(), UTF_8));
      assertThat(line.find()).isTrue();
      return Integer.parseInt(line.group(1));
    }
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void killedPrimaryLosesNothingAndReplacesItsStaleSocket() throws Exception {
    Path tooLongForASocket = directory.resolve("d".repeat(110));
    TestCluster.certify(tooLongForASocket);
    TestCluster cluster = new TestCluster(tooLongForASocket, Map.of(), true);
    Path socket;
    try (cluster;
        TestCluster.Writer writer = cluster.new Writer("/files")) {
      writer.awaitMore(20);
      String primary = cluster.awaitAll();
      assertThat(localLinks(cluster, primary)).isPositive();
      Matcher logged =
          Pattern.compile("continue on (\\S+)")
              .matcher(Files.readString(cluster.nodes.log(primary)));
      assertThat(logged.find()).isTrue();
      socket = Path.of(logged.group(1));

      cluster.nodes.kill(primary);
      assertThat(socket).exists();
      writer.awaitMore(20);
      cluster.nodes.start(primary);
      cluster.awaitAll();

      writer.verify();
      assertThat(Files.readString(cluster.nodes.log(primary)))
          .doesNotContain("cannot create a socket");
      assertThat(localLinks(cluster, primary)).isPositive();
    } finally {
      cluster.nodes.wipe();
    }
    assertThat(socket.getParent()).doesNotExist();
  }

  @Test
  void clusterThatIsSwitchedOffUsesOnlyTls() throws Exception {
    TestCluster.certify(directory);
    Map<String, String> off = Map.of(TcpNetwork.SOCKET_DIR, TcpNetwork.SOCKETS_OFF);
    try (TestCluster cluster = new TestCluster(directory, off, true);
        SandstoreClient client = cluster.client()) {
      byte[] content = TestCluster.content(1, 5 << 20);
      TestCluster.write(client, "/file", content);
      assertThat(TestCluster.read(client, "/file")).isEqualTo(content);
      for (String node : cluster.nodes.names()) {
        assertThat(localLinks(cluster, node)).isZero();
      }
    }
  }
}

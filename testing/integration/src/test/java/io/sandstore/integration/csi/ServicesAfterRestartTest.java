package io.sandstore.integration.csi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.grpc.StatusRuntimeException;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.mcp.McpService;
import io.sandstore.mcp.StdioTransport;
import io.sandstore.s3.AccessKeys;
import io.sandstore.s3.Gateway;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SecureDirectoryStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * The CSI driver and the other long-running clients, around one restart of an in-memory cluster.
 */
@Tag("long")
@Tag("etcd")
@EnabledOnOs(OS.LINUX)
class ServicesAfterRestartTest {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration HOUR = Duration.ofHours(1);

  @Test
  void servicesContinueAndOldHandlesFail(@TempDir(factory = ShortTempDir.class) Path directory)
      throws Exception {
    try (TestCluster cluster =
            new TestCluster(directory.resolve("cluster"), Map.of("SANDSTORE_PROFILE", "chain"));
        FileSystem files =
            FileSystems.newFileSystem(
                URI.create("sand://" + cluster.nodes.seeds() + "/"), Map.of())) {
      Path file = populate(files, "old");
      try (SandstoreClient client = cluster.client();
          Gateway gateway =
              Gateway.start(
                  client,
                  AccessKeys.parse(List.of("ann 0123456789abcdef0123"), "keys"),
                  new Gateway.Options("127.0.0.1:0", "/buckets", "", 8, HOUR));
          CsiPlugin csi = new CsiPlugin(cluster, directory);
          McpService mcp =
              new McpService(
                  new McpService.Options("1", "/", false, HOUR, HOUR), cluster::client, () -> {});
          FileChannel channel = FileChannel.open(file);
          var stream = Files.newDirectoryStream(files.getPath("/"))) {
        var root = (SecureDirectoryStream<Path>) stream;
        csi.create(CsiPlugin.volume("before", 1000));
        String cursor = JSON.readTree(read(mcp, "")).required("next_cursor").asText();
        assertThat(channel.read(ByteBuffer.allocate(3), 0)).isEqualTo(3);

        for (String node : cluster.nodes.names()) {
          cluster.nodes.kill(node);
        }
        cluster.nodes.startAll();
        cluster.awaitAll();

        assertThat(Files.readString(populate(files, "new"))).startsWith("new");
        assertThatThrownBy(() -> channel.read(ByteBuffer.allocate(3), 0))
            .isInstanceOf(IOException.class);
        assertThatThrownBy(() -> root.newDirectoryStream(files.getPath("d")))
            .hasMessageContaining("ESTALE");
        assertThat(read(mcp, cursor)).startsWith("ESTALE");
        assertThat(read(mcp, "")).contains("newnew");
        try (var health =
            URI.create("http://127.0.0.1:" + gateway.port() + "/-/healthz").toURL().openStream()) {
          assertThat(health).hasContent("ok\n");
        }
        TestCluster.await(() -> createsVolume(csi));
        assertThat(files.getPath("/buckets")).isDirectory();
        assertThat(files.getPath("/.csi/volumes/after")).isDirectory();
      }
    }
  }

  private static boolean createsVolume(CsiPlugin csi) {
    try {
      csi.create(CsiPlugin.volume("after", 1000));
      return true;
    } catch (StatusRuntimeException _) {
      return false; // Kubernetes repeats the call too.
    }
  }

  private static Path populate(FileSystem files, String text) throws IOException {
    return Files.writeString(
        Files.createDirectory(files.getPath("/d")).resolve("f"), text.repeat(20_000));
  }

  private static String read(McpService mcp, String cursor) throws IOException {
    var params = Map.of("name", "read", "arguments", Map.of("path", "/d/f", "cursor", cursor));
    var request = Map.of("jsonrpc", "2.0", "id", 1, "method", "tools/call", "params", params);
    ByteArrayOutputStream output = new ByteArrayOutputStream();
    StdioTransport.serve(mcp, new ByteArrayInputStream(JSON.writeValueAsBytes(request)), output);
    return JSON.readTree(output.toByteArray()).at("/result/content/0/text").asText();
  }
}

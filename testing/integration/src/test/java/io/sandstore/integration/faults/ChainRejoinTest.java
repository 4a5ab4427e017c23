package io.sandstore.integration.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that was removed from the chain restarts inside its process. */
@Tag("long")
@Tag("etcd")
class ChainRejoinTest {

  private static final String NODE = "io.sandstore.node.Node";
  private static final String POOL = "io.sandstore.host.BufferPool";

  @TempDir Path directory;

  @Test
  void aRestartReleasesTheOldNodeAndItsBuffers() throws Exception {
    TestCluster.certify(directory);
    try (TestCluster cluster =
            new TestCluster(directory, Map.of("SANDSTORE_PROFILE", "chain"), true);
        SandstoreClient client = cluster.client()) {
      String node = cluster.nodes.names().getLast();
      long pid = cluster.nodes.process(node).orElseThrow().pid();
      long pools = instances(histogram(pid), POOL);
      assertThat(pools).isPositive();
      byte[] content = TestCluster.content(1, 5 << 20);
      TestCluster.write(client, "/file", content);

      cluster.signal(node, "STOP");
      client.mkdir("/without", 0755); // Completes when the others have removed the node.
      cluster.signal(node, "CONT");
      TestCluster.await(
          () -> Files.readString(cluster.nodes.log(node)).contains("restarting as a new member"));
      cluster.awaitAll();

      assertThat(TestCluster.read(client, "/file")).isEqualTo(content);
      // Less than the keep-alive interval: the new node needs the memory to fetch its blocks.
      // A histogram can pause the node until it is removed again, so each follows a quiet period.
      List<String> histogram = List.of();
      for (int i = 0; i < 3 && instances(histogram, NODE) != 1; i++) {
        Thread.sleep(12_000);
        histogram = histogram(pid);
      }
      assertThat(instances(histogram, NODE)).isOne();
      assertThat(instances(histogram, POOL)).isEqualTo(pools);
    }
  }

  private static List<String> histogram(long pid) throws Exception {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    Process process = new ProcessBuilder(jcmd, "" + pid, "GC.class_histogram").start();
    try (var output = process.inputReader()) {
      return output.lines().toList();
    }
  }

  private static long instances(List<String> histogram, String type) {
    return histogram.stream()
        .filter(line -> line.endsWith(" " + type))
        .mapToLong(line -> Long.parseLong(line.strip().split(" +", -1)[1]))
        .sum();
  }
}

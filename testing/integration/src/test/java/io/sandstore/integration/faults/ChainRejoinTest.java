package io.sandstore.integration.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node that was removed from the chain restarts inside its process. */
@Tag("long")
@Tag("etcd")
class ChainRejoinTest {

  @TempDir Path directory;

  @Test
  void aRestartReleasesTheOldNodeAndItsBuffers() throws Exception {
    TestCluster.certify(directory);
    try (TestCluster cluster =
            new TestCluster(directory, Map.of("SANDSTORE_PROFILE", "chain"), true);
        SandstoreClient client = cluster.client()) {
      String node = cluster.nodes.names().getLast();
      long pid = cluster.nodes.process(node).orElseThrow().pid();
      long pools = liveInstances(pid, "io.sandstore.host.BufferPool");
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
      for (int i = 0; i < 20 && liveInstances(pid, "io.sandstore.node.Node") > 1; i++) {
        Thread.sleep(1000);
      }
      assertThat(liveInstances(pid, "io.sandstore.node.Node")).isOne();
      assertThat(liveInstances(pid, "io.sandstore.host.BufferPool")).isEqualTo(pools);
    }
  }

  private static long liveInstances(long pid, String type) throws Exception {
    String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    Process process = new ProcessBuilder(jcmd, "" + pid, "GC.class_histogram").start();
    try (var histogram = process.inputReader()) {
      return histogram
          .lines()
          .filter(line -> line.endsWith(" " + type))
          .mapToLong(line -> Long.parseLong(line.strip().split(" +", -1)[1]))
          .sum();
    }
  }
}

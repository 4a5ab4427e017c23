package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.integration.TestCluster;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A mount whose cluster is wiped and created again. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class MountAfterDeployTest {

  @TempDir Path directory;

  @Test
  void statusMountAndLogNameTheCauseAndTheRemedy() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    try (MountedCluster cluster = new MountedCluster(directory)) {
      Path point = cluster.mount("m");
      LocalCluster nodes = cluster.nodes.nodes;

      wipe(nodes);
      nodes.startAll();
      cluster.nodes.awaitAll();
      assertDiagnosis(cluster, point, "another cluster ID");

      wipe(nodes);
      LocalCluster.wipe(LocalCluster.certificates(directory.resolve("cluster")));
      nodes.secure();
      nodes.startAll();
      cluster.nodes.awaitAll();
      assertDiagnosis(cluster, point, "new certificate authority");

      MountedCluster.unmount(point, "--force");
      Files.writeString(cluster.mount("m").resolve("f"), "text");
      assertThat(statusWarnings(cluster)).doesNotContain(point.toString());
    }
  }

  private static void wipe(LocalCluster nodes) throws IOException {
    for (String node : nodes.names()) {
      nodes.kill(node);
      nodes.wipe(node);
    }
  }

  private static void assertDiagnosis(MountedCluster cluster, Path point, String cause)
      throws Exception {
    String remedy = "sandstore umount --force " + point;
    TestCluster.await(Duration.ofSeconds(60), () -> statusWarnings(cluster).contains(cause));
    assertThat(cluster.nodes.run("mount", point.toString()).err()).contains(cause, remedy);
    assertThat(Files.readString(cluster.log("m"))).contains(cause, remedy);
  }

  private static String statusWarnings(MountedCluster cluster) {
    ByteArrayOutputStream warnings = new ByteArrayOutputStream();
    PrintStream before = System.err;
    System.setErr(new PrintStream(warnings, true, StandardCharsets.UTF_8));
    try {
      cluster.nodes.run("status");
    } finally {
      System.setErr(before);
    }
    return warnings.toString(StandardCharsets.UTF_8);
  }
}

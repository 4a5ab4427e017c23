package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.LocalServer;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.integration.TestCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
@Tag("mount")
class LocalServerTest {

  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir static Path directory;
  private static TestCluster cluster;
  private static LocalCluster nodes;

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster = TestCluster.locked(directory.resolve("cluster"));
    nodes = cluster.nodes;
  }

  @AfterAll
  static void stop() throws Exception {
    if (cluster != null) {
      cluster.close();
    }
  }

  @Test
  void failedStartReportsOnlyItsOwnOutput() throws Exception {
    LocalServer gateway = nodes.gateway();
    Files.writeString(gateway.log(), LocalServer.GATEWAY_READY + "an earlier run\n");
    gateway.start(List.of("--listen=127.0.0.1:0", "--keys=" + directory.resolve("no-keys")));
    assertThatThrownBy(() -> gateway.awaitReady(LIMIT))
        .hasMessageContainingAll("cannot start the S3 gateway", "no-keys")
        .hasMessageNotContaining("an earlier run");
  }

  @Test
  void anotherInstanceDetachesTheMountOfAKilledProcess() throws Exception {
    Path point = directory.resolve("killed");
    LocalServer mount = nodes.mount(point);
    try {
      mount.start(List.of());
      mount.awaitReady(LIMIT);
      mount.kill();
      assertThat(MountEntry.at(point)).isPresent();
    } finally {
      nodes.mount(point).stop();
    }
    assertThat(MountEntry.at(point)).isEmpty();
  }

  @Test
  void stopEndsTheSupervisorAndUnmounts() throws Exception {
    Path point = directory.resolve("supervised");
    LocalServer mount = LocalServer.supervisedMount(directory, nodes::clientCommand, point);
    try {
      Process command = mount.start(List.of());
      mount.awaitReady(LIMIT);
      assertThat(mount.process().orElseThrow().pid()).isNotEqualTo(command.pid());
      assertThat(MountEntry.at(point)).isPresent();
    } finally {
      mount.stop();
    }
    assertThat(MountEntry.at(point)).isEmpty();
    assertThat(mount.log()).content().doesNotContain("died");
  }
}

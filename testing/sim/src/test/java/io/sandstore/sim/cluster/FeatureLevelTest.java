package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Updates from a build that knows only the floor to this one, and back. */
class FeatureLevelTest {

  private static final Build OLDER = new Build(FeatureLevel.FLOOR, Duration.ofHours(1));
  private static final String TOO_OLD =
      "knows feature levels up to "
          + FeatureLevel.FLOOR.number()
          + ", the cluster is at "
          + FeatureLevel.newest().number()
          + ": it needs release ";

  private static void roll(CalmCluster cluster, Host host, Build build)
      throws InterruptedException {
    for (String name : cluster.names()) {
      cluster.kill(name);
      cluster.start(name, build);
      cluster.awaitAll(host);
    }
  }

  private static List<FeatureLevel> levels(CalmCluster cluster) {
    return cluster.inspections().stream().map(i -> i.namespace().level()).distinct().toList();
  }

  private static long merged(CalmCluster cluster) {
    return cluster.inspections().stream().mapToLong(Inspection::mergedPieces).sum();
  }

  private static void appendInSmallPieces(Host host, String path) throws IOException {
    try (SandstoreClient client = CalmCluster.client(host);
        SandFile file =
            client.open(
                path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_APPEND), 0644)) {
      for (int i = 0; i < 600; i++) {
        file.write(ByteBuffer.wrap(new byte[] {(byte) i}));
        file.fsync();
      }
    }
  }

  @Test
  void aNewClusterBeginsAtTheNewestLevelThatAllItsFoundersKnow() throws Exception {
    for (Build build : List.of(OLDER, Build.THIS)) {
      CalmCluster cluster = new CalmCluster(Map.of(), build);
      cluster.run(
          host -> {
            cluster.awaitAll(host);
            assertThat(levels(cluster)).containsExactly(build.known());
          });
    }
  }

  @Test
  void theLevelRisesAnHourAfterTheLastMemberWasUpdated() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          host.clock().sleep(Duration.ofMinutes(55));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);

          host.clock().sleep(Duration.ofMinutes(10));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.newest());
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void untilThenTheOlderBuildCanBeBroughtBack() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          host.clock().sleep(Duration.ofMinutes(55));
          roll(cluster, host, OLDER);
          host.clock().sleep(Duration.ofMinutes(65));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);
          // The grace begins anew.
          roll(cluster, host, Build.THIS);
          host.clock().sleep(Duration.ofMinutes(55));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);
        });
  }

  @Test
  void afterwardsTheOlderBuildSaysWhyItEnds() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          host.clock().sleep(Duration.ofMinutes(65));
          String name = cluster.names().getFirst();
          cluster.kill(name);
          cluster.start(name, OLDER);
          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(cluster.haltedBy(name)).contains(TOO_OLD);
          cluster.start(name, Build.THIS);
          cluster.awaitAll(host);
        });
  }

  /** Whoever coordinates is of the newer build, and asks a member of the older one. */
  @Test
  @Tag("long")
  @Tag("scenarios")
  void theLevelDoesNotRiseOverAMemberOfTheOlderBuild() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          for (String name : cluster.names()) {
            cluster.kill(name);
            cluster.start(name, OLDER);
            cluster.awaitAll(host);
            host.clock().sleep(Duration.ofMinutes(65));
            assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);
            cluster.kill(name);
            cluster.start(name, Build.THIS);
            cluster.awaitAll(host);
          }
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void theLevelDoesNotRiseWhileAMemberIsAway() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          cluster.kill(cluster.names().getLast());
          host.clock().sleep(Duration.ofMinutes(65));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);
          cluster.start(cluster.names().getLast());
          host.clock().sleep(Duration.ofMinutes(65));
          assertThat(levels(cluster)).containsExactly(FeatureLevel.newest());
        });
  }

  /** Proposes a command of the newest level, without the checks of a client. */
  private static void useNewestLevel(CalmCluster cluster, Host host) throws Exception {
    DeleteTree.Builder purge = DeleteTree.newBuilder().setPurge(true);
    purge.getLocationBuilder().setPath("/none");
    Mutate.Builder mutate =
        Mutate.newBuilder().setCommand(Command.newBuilder().setDeleteTree(purge));
    try (RpcClient node =
        new RpcClient(host, cluster.primary(host) + ":9070", Hello::getDefaultInstance)) {
      node.call(Header.newBuilder().setMutate(mutate), host.clock().deadline(Duration.ofSeconds(5)))
          .close();
    }
  }

  private static void assertFails(ThrowingCallable call, Errno errno, String... parts) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno))
        .hasMessageContainingAll(parts);
  }

  @Test
  void rejectionSaysWhenTheLevelRisesAndFinalizingRaisesItNow() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          host.clock().sleep(Duration.ofSeconds(150));
          int newest = FeatureLevel.newest().number();
          String[] forecast = {"rises to " + newest + " in about 58 min", "sandstore finalize"};
          try (SandstoreClient client = CalmCluster.client(host)) {
            assertFails(() -> useNewestLevel(cluster, host), Errno.EPROTO, forecast);
            NodeStatus primary = cluster.node(cluster.primary(host)).status().ofThis();
            assertThat(primary.getUpgrade()).contains(forecast);

            assertThat(client.finalizeUpgrade()).isEqualTo(newest);
            useNewestLevel(cluster, host);
            assertThat(client.finalizeUpgrade()).isEqualTo(newest);
            assertThat(client.status().getNodesList())
                .allMatch(node -> node.getStatus().getUpgrade().isEmpty());
          }
        });
  }

  @Test
  void finalizingIsRefusedWhileAMemberIsOldOrDown() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), OLDER);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          try (SandstoreClient client = CalmCluster.client(host)) {
            for (String name : cluster.names()) {
              cluster.kill(name);
              host.clock().sleep(Duration.ofSeconds(10));
              String down = name + " does not respond";
              assertFails(client::finalizeUpgrade, Errno.EAGAIN, down);
              assertFails(() -> useNewestLevel(cluster, host), Errno.EPROTO, down);
              cluster.start(name, OLDER);
              cluster.awaitAll(host);
              host.clock().sleep(Duration.ofSeconds(5));
              assertFails(client::finalizeUpgrade, Errno.EOPNOTSUPP, name + " runs an older");
              cluster.kill(name);
              cluster.start(name, Build.THIS);
              cluster.awaitAll(host);
            }
          }
          assertThat(levels(cluster)).containsExactly(FeatureLevel.FLOOR);
        });
  }

  @Test
  void mergingGoesOnWhileAMemberIsAway() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          cluster.kill(cluster.names().getLast());
          host.clock().sleep(Duration.ofMinutes(5));
          appendInSmallPieces(host, "/log");
          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(merged(cluster)).isPositive();
        });
  }

  @Test
  void aNodeThatIsTooOldIsNotTakenIn() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          String name = cluster.names().getLast();
          cluster.kill(name);
          cluster.wipe(name);
          cluster.start(name, OLDER);
          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(cluster.node(name).status().ofThis().getNotReadyList())
              .anyMatch(reason -> reason.contains(name + " " + TOO_OLD));
          cluster.kill(name);
          cluster.start(name);
          cluster.awaitAll(host);
        });
  }
}

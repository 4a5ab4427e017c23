package io.sandstore.sim.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Responses;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Location;
import io.sandstore.wire.Mkdir;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Clusters that start below {@link FeatureLevel#FLOOR}. */
class FloorTest {

  private static final Duration HOUR = Duration.ofHours(1);
  private static final Duration SETTLE = Duration.ofSeconds(20);
  private static final Build ANCIENT = new Build(FeatureLevel.ACCOUNTS, HOUR);
  private static final Build PREVIOUS = new Build(FeatureLevel.FLOOR, HOUR);

  /** The previous release as it treats an unfinalized cluster: it serves, and raises nothing. */
  private static final Build UNFINALIZED =
      new Build(FeatureLevel.FLOOR, FeatureLevel.BEFORE_LEVELS, HOUR);

  private static final String A = "sandstore-0";
  private static final String B = "sandstore-1";
  private static final String C = "sandstore-2";

  /** Sends a command as a client of an old release, which accepts any level. */
  private static void mkdir(Host host, String node, String path) throws Exception {
    Mkdir.Builder op = Mkdir.newBuilder().setLocation(Location.newBuilder().setPath(path));
    Mutate.Builder mutate =
        Mutate.newBuilder().setCommand(Command.newBuilder().setMkdir(op.setMode(0755)));
    send(host, node, Hello.getDefaultInstance(), Header.newBuilder().setMutate(mutate));
  }

  private static void send(Host host, String node, Hello hello, Header.Builder request)
      throws Exception {
    try (RpcClient link = new RpcClient(host, node + ":9070", () -> hello);
        Frame response = link.call(request, host.clock().deadline(SETTLE))) {
      Responses.check(response.header().getOutcome());
    }
  }

  private static void restart(CalmCluster cluster, String name, Build build) {
    cluster.kill(name);
    cluster.start(name, build);
  }

  private static void roll(CalmCluster cluster, Host host, Build build) throws Exception {
    for (String name : cluster.names()) {
      restart(cluster, name, build);
      cluster.awaitAll(host);
    }
  }

  private static NodeStatus status(CalmCluster cluster, String name) throws IOException {
    return cluster.node(name).status().ofThis();
  }

  private static void assertServesAtTheFloor(CalmCluster cluster, Host host, String... names)
      throws IOException {
    for (String name : names) {
      assertThat(status(cluster, name).getNotReadyList()).as(name).isEmpty();
      assertThat(cluster.inspect(name).namespace().level()).isEqualTo(FeatureLevel.FLOOR);
    }
    try (SandstoreClient client = CalmCluster.client(host);
        SandFile file =
            client.open("/old/new", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap("data".repeat(4096).getBytes(UTF_8)));
      file.fsync();
    }
  }

  @ParameterizedTest
  @CsvSource({"raft, BEFORE_LEVELS", "raft, ACCOUNTS", "large, RELEASE_0_3", "flash, RELEASE_0_4"})
  void majorityRaisesAStoppedClusterAndTakesASnapshot(String profile, FeatureLevel level)
      throws Exception {
    Build old = new Build(level, HOUR);
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile), old);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          mkdir(host, A, "/old");
          cluster.names().forEach(cluster::kill);
          cluster.start(A);
          cluster.start(B);
          host.clock().sleep(SETTLE);
          assertServesAtTheFloor(cluster, host, A, B);

          cluster.start(C, old);
          host.clock().sleep(SETTLE);
          assertThat(cluster.haltedBy(C)).contains("it needs release");
          cluster.start(C);
          cluster.awaitAll(host);
          host.clock().sleep(SETTLE);

          // Without a quorum, only the snapshot can bring a node to the floor.
          cluster.names().forEach(cluster::kill);
          for (String name : cluster.names()) {
            cluster.start(name);
            host.clock().sleep(SETTLE);
            assertThat(status(cluster, name).getSnapshots()).as("new snapshots").isZero();
            assertThat(status(cluster, name).getFeatureLevel())
                .isEqualTo(FeatureLevel.FLOOR.number());
            cluster.kill(name);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void unfinalizedClusterRollsWithADeadMemberAndRollsBack(String profile) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile), ANCIENT);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          mkdir(host, A, "/old");
          roll(cluster, host, UNFINALIZED);
          assertThat(cluster.inspect(A).namespace().level()).isEqualTo(ANCIENT.known());
          cluster.kill(C);
          host.clock().sleep(SETTLE);
          String primary = cluster.primary(host);
          restart(cluster, primary.equals(A) ? B : A, Build.THIS);
          host.clock().sleep(SETTLE.multipliedBy(3));
          assertServesAtTheFloor(cluster, host, A, B);

          cluster.start(C);
          cluster.awaitAll(host);
          roll(cluster, host, Build.THIS);
          roll(cluster, host, PREVIOUS);
          assertServesAtTheFloor(cluster, host, A, B, C);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nodeWaitsWhileAnOlderReleaseResponds(boolean blank) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), ANCIENT);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          cluster.kill(A);
          if (blank) {
            cluster.wipe(A);
          }
          cluster.start(A);
          host.clock().sleep(SETTLE);
          assertThat(String.join("; ", status(cluster, A).getNotReadyList()))
              .contains(B + " (up to level 9), " + C, "stop all older nodes");
          mkdir(host, B, "/old");

          restart(cluster, B, Build.THIS);
          restart(cluster, C, Build.THIS);
          cluster.awaitAll(host);
          assertServesAtTheFloor(cluster, host, A, B, C);
        });
  }

  @Test
  void olderMembersThatReturnDoNotFormTheMajorityOfTheRaise() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), ANCIENT);
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          mkdir(host, A, "/old");
          cluster.names().forEach(cluster::kill);
          cluster.start(A);
          host.clock().sleep(SETTLE);
          List.of(B, C).forEach(name -> cluster.start(name, ANCIENT));
          host.clock().sleep(SETTLE);

          String why = B + " runs an older release (up to level 9)";
          assertThat(status(cluster, A).getNotReadyList()).anyMatch(text -> text.contains(why));
          assertThatThrownBy(() -> mkdir(host, A, "/rejected"))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EAGAIN))
              .hasMessageContainingAll("is at feature level 9 and serves from level", why);
          assertThat(cluster.haltedBy(B) + cluster.haltedBy(C)).isEmpty();

          cluster.kill(C);
          restart(cluster, B, Build.THIS);
          host.clock().sleep(SETTLE);
          assertServesAtTheFloor(cluster, host, A, B);
        });
  }

  @Test
  void nodeWithoutAProfileIsRejected() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          Hello hello = Hello.newBuilder().setFrom(B).build();
          Header.Builder ping = Header.newBuilder();
          ping.getPingBuilder();
          assertThatThrownBy(() -> send(host, A, hello, ping))
              .hasMessageContaining(B + " names no profile");
        });
  }
}

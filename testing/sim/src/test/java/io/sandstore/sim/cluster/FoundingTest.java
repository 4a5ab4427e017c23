package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.node.Identities;
import io.sandstore.node.Inspection;
import io.sandstore.replication.Profile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.wire.Configuration;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How nodes without a cluster get one. */
class FoundingTest {

  private static final Duration A_WHILE = Duration.ofSeconds(30);
  private static final int FILES = 6;
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);

  private List<Configuration> configurations(SimCluster cluster) {
    return cluster.inspections().stream().map(i -> i.namespace().configuration()).toList();
  }

  private static long memberId(SimCluster cluster, String name) {
    return cluster.node(name).inspect().map(Inspection::memberId).orElseThrow();
  }

  @Test
  void failedFsyncOfTheIdentityStopsTheNode() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    SimDisk disk = cluster.disk("sandstore-2");
    AtomicInteger syncs = new AtomicInteger();
    // The first two belong to the start, and the third records the cluster.
    disk.observer =
        (change, path) ->
            disk.forceFailure =
                change == SimDisk.Change.FORCE && path.isEmpty() && syncs.incrementAndGet() == 3
                    ? 1
                    : 0;
    cluster.run(host -> host.clock().sleep(A_WHILE));
    assertThat(syncs).hasValue(3);
    assertThat(cluster.haltedBy("sandstore-2")).contains("cannot fsync the data directory");
  }

  /** The one that is missing may know of a cluster. */
  @Test
  void nobodyFoundsAClusterBeforeAllHaveAnswered() throws IOException {
    SimCluster cluster = new SimCluster(1);
    cluster.kill("n-2");
    cluster.world.run(A_WHILE.toNanos(), () -> false);
    assertThat(cluster.inspections()).isEmpty();
    assertThat(cluster.node("n-0").status().ofThis().getNotReadyList().toString())
        .contains("1 of 2 other nodes responded");
    cluster.restart("n-2", false);
    cluster.awaitWhole();
    assertThat(configurations(cluster).stream().distinct()).hasSize(1);
    assertThat(configurations(cluster).getFirst().getMembersCount()).isEqualTo(3);
  }

  /** The founder ends before the others hear of it: they find out when it is back. */
  @Test
  void aFounderThatEndsBeforeItToldTheOthersFoundsNoSecondCluster() {
    SimCluster cluster = new SimCluster(2);
    SimDisk disk = cluster.disks.get("n-0");
    disk.observer =
        (change, path) -> {
          if (change == SimDisk.Change.NAME && path.startsWith("raft/")) {
            cluster.network.cut("n-0", "n-1"); // from here on, it has a cluster
            cluster.network.cut("n-0", "n-2");
          }
        };
    cluster.world.run(A_WHILE.toNanos(), () -> cluster.inspections().size() > 0);
    cluster.restart("n-0", true);
    disk.observer = (change, path) -> {};
    cluster.network.heal();
    cluster.awaitWhole();
    assertThat(configurations(cluster).stream().distinct()).hasSize(1);
  }

  @Test
  void aWipedNodeComesBackAsAnotherMemberInItsPlace() {
    SimCluster cluster = new SimCluster(3);
    cluster.awaitWhole();
    long before = memberId(cluster, "n-1");
    long other = memberId(cluster, "n-0");
    cluster.kill("n-1");
    cluster.disks.get("n-1").wipe();
    cluster.restart("n-1", false);
    cluster.awaitWhole();
    assertThat(memberId(cluster, "n-1")).isNotEqualTo(before);
    assertThat(memberId(cluster, "n-0")).isEqualTo(other);
    assertThat(configurations(cluster))
        .allSatisfy(members -> assertThat(members.getMembersCount()).isEqualTo(3));
  }

  @Test
  void aNodeThatComesBackIsWhoItWas() {
    SimCluster cluster = new SimCluster(4);
    cluster.awaitWhole();
    long before = memberId(cluster, "n-1");
    cluster.restart("n-1", true);
    cluster.awaitWhole();
    assertThat(memberId(cluster, "n-1")).isEqualTo(before);
  }

  /**
   * One that was away goes on alone, after the others lost their logs, with ids that they gave to
   * blocks meanwhile; and they have these blocks still.
   */
  @Test
  void whoGoesOnAloneGivesNoBlockTheIdOfOneThatIsLost() throws IOException {
    SimCluster cluster = new SimCluster(6);
    cluster.awaitWhole();
    cluster.kill("n-2");
    cluster.inClient(() -> writeFiles(cluster, "/lost", 1));
    leaveAlone(cluster, "n-2");
    SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
    cluster.awaitWhole();
    cluster.inClient(() -> writeFiles(cluster, "/new", 2));
    cluster.awaitWhole();
    cluster.kill("n-2"); // the others have them, too
    cluster.inClient(
        () -> {
          for (int i = 0; i < FILES; i++) {
            assertThat(cluster.client.readAll("/new" + i)).isEqualTo(content(2, i));
          }
        });
  }

  /**
   * A primary that is cut off takes small writes. The others give the id that one of them would get
   * to other bytes, and keep these when their logs are lost.
   */
  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void whatOnlyTheLastLogHadIsNotTakenForWhatTheOthersKept(String profile) throws IOException {
    SimCluster cluster = new SimCluster(7, SimCluster.NAMES, name -> profile);
    String last = cluster.primary();
    List<String> others = SimCluster.NAMES.stream().filter(name -> !name.equals(last)).toList();
    byte[] own = {1, 1, 1};
    int writes = 20; // the others use up a few ids for nothing
    cluster.inClient(
        () -> {
          SandstoreClient client = clientOf(cluster, last);
          Deque<SandFile> files = new ArrayDeque<>();
          for (int i = 0; i < writes; i++) {
            files.add(client.open("/own" + i, CREATE, 0644));
            files.getLast().write(ByteBuffer.wrap(own));
          }
          others.forEach(name -> cluster.network.cut(last, name));
          others.forEach(name -> cluster.network.cut(name, last));
          cluster.atOnce(
              writes,
              () -> assertThatThrownBy(files.pop()::close).isInstanceOf(PosixException.class));
        });
    cluster.kill(last);
    cluster.inClient(
        () -> {
          try (SandFile file = cluster.client.open("/lost", CREATE, 0644)) {
            file.write(ByteBuffer.wrap(new byte[] {2, 2, 2}));
          }
          passSnapshots(cluster);
        });
    leaveAlone(cluster, last);
    cluster.network.heal();
    cluster.restart(last, false);
    cluster.inClient(() -> passSnapshots(cluster));

    others.forEach(name -> cluster.restart(name, false));

    SimCluster.Step readAtOthers =
        () -> {
          for (String name : others) {
            SandstoreClient client = clientOf(cluster, name);
            for (int i = 0; i < writes; i++) {
              assertThat(client.readAll("/own" + i)).isEqualTo(own);
            }
          }
        };
    cluster.inClient(readAtOthers);
    cluster.awaitWhole();
    cluster.kill(last);
    others.forEach(name -> cluster.restart(name, true));
    cluster.inClient(readAtOthers);
  }

  private static SandstoreClient clientOf(SimCluster cluster, String node) {
    ClientConfig config = ClientConfig.of(node + ":9070").withSeedsOnly();
    return cluster.anotherClient(config);
  }

  /** Until no log has what was before. */
  private static void passSnapshots(SimCluster cluster) throws IOException {
    SandstoreClient client = cluster.anotherClient();
    for (int i = 0; i < 400; i++) {
      client.symlink("x".repeat(4000), "/link" + i);
    }
  }

  /** All nodes end, all logs but one are lost, and an operator has that one go on. */
  private static void leaveAlone(SimCluster cluster, String last) throws IOException {
    for (String name : SimCluster.NAMES) {
      cluster.kill(name);
      SimDisk disk = cluster.disks.get(name);
      if (name.equals(last)) {
        Profile.named("raft").standAlone(disk, new Random(1), Identities.read(disk).orElseThrow());
      } else {
        for (String file : disk.list("raft")) {
          disk.delete("raft/" + file);
        }
      }
    }
  }

  private static void writeFiles(SimCluster cluster, String name, int kind) throws IOException {
    SandstoreClient client = cluster.anotherClient();
    for (int i = 0; i < FILES; i++) {
      try (SandFile file = client.open(name + i, CREATE, 0644)) {
        file.write(ByteBuffer.wrap(content(kind, i)));
      }
    }
  }

  /** Too much to travel in the log. */
  private static byte[] content(int kind, int number) {
    byte[] bytes = new byte[20_000];
    Arrays.fill(bytes, (byte) (16 * kind + number));
    return bytes;
  }
}

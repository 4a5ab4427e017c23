package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Files without a name stay for those that have them open: for all of them, and no longer. */
class OpenFilesTest {

  private static final Set<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
  private static final Set<OpenFlag> READ = EnumSet.of(OpenFlag.O_RDONLY);

  /** See {@code SandstoreClient.open}. */
  private static final int OPEN_MAX = 65_536;

  @Test
  @Tag("long")
  @Tag("scenarios")
  void nineThousandUnlinkedFilesStayWhileTheyAreOpenAndGoOnceTheyAreNot() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          SandstoreClient client = CalmCluster.client(host);
          List<SandFile> files = new ArrayList<>();
          for (int i = 0; i < 9000; i++) {
            files.add(client.open("/f" + i, CREATE, 0644));
            client.unlink("/f" + i);
          }
          host.clock().sleep(Duration.ofMinutes(2));
          for (SandFile file : files) {
            assertThat(file.stat().size()).isZero();
          }
          client.close();
          host.clock().sleep(Duration.ofMinutes(2));
          assertThat(cluster.inspections())
              .allMatch(node -> !node.namespace().anyOrphanUnusedSince(Long.MAX_VALUE));
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void oneFileMoreThanTheBoundIsRefusedWithAClearErrorAndARoomIsGivenBack() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          SandstoreClient client = CalmCluster.client(host);
          List<SandFile> files = new ArrayList<>();
          files.add(client.open("/f", CREATE, 0644));
          assertThatThrownBy(() -> client.open("/missing", READ, 0))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
          while (files.size() < OPEN_MAX) {
            files.add(client.open("/f", READ, 0));
          }
          assertThatThrownBy(() -> client.open("/f", READ, 0))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EMFILE))
              .hasMessageContaining("65536 files open");
          files.getLast().close();
          files.getLast().close();
          client.open("/f", READ, 0).close();
          client.close();
        });
  }

  /** A chain's head may stay what it is meanwhile, and take commands that nobody else hears of. */
  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void nobodyLosesALockWhileTheNetworkIsDownForAll(String profile) {
    SimCluster cluster = new SimCluster(1, SimCluster.NAMES, name -> profile);
    cluster.awaitWhole();
    SandFile[] file = new SandFile[1];
    cluster.inClient(
        () -> {
          file[0] = cluster.client.open("/locked", CREATE, 0644);
          assertThat(file[0].flock(false, Duration.ZERO)).isTrue();
        });
    cluster.cutAllLinks(Duration.ofMinutes(5));
    cluster.inClientThoughSomeHalt(
        () -> {
          cluster.sleep(Duration.ofSeconds(20));
          file[0].write(ByteBuffer.wrap(new byte[100]));
          file[0].fsync();
        });
  }

  /** Nobody could say in that time what is open: the network was down for all. */
  @Test
  void timeWithoutAPrimaryCountsForNobodysSilence() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = CalmCluster.client(host);
          SandFile file = client.open("/open", CREATE, 0644);
          file.write(ByteBuffer.wrap(new byte[100]));
          file.fsync();
          client.unlink("/open");
          host.clock().sleep(Duration.ofSeconds(11));
          cluster.names().forEach(cluster::isolate);
          cluster.names().forEach(cluster::cutOff);
          host.clock().sleep(Duration.ofMinutes(5));
          cluster.heal();
          cluster.names().forEach(cluster::cutOff);
          host.clock().sleep(Duration.ofSeconds(7)); // the client's way is back later
          cluster.heal();
          assertThat(file.read(ByteBuffer.allocate(100), 0)).isEqualTo(100);
        });
  }
}

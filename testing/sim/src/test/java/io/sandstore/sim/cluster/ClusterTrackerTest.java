package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.Handover;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Long-running clients while nodes, or the whole cluster, are replaced. */
class ClusterTrackerTest {
  private final ByteBuffer clusterMemory = ByteBuffer.allocate(Handover.clusterBytes());

  @Test
  void idleClientAndItsSuccessorOutliveAllSeeds() {
    SimCluster cluster = new SimCluster(1);
    ClientConfig seeds = ClientConfig.of(cluster.seeds());
    cluster.inClient(
        () -> {
          SandstoreClient idle = supervised(cluster, seeds);
          idle.mkdir("/before", 0755);
          List.of("n-3", "n-4", "n-5").forEach(cluster::add);
          cluster.sleep(Duration.ofSeconds(8));
          cluster.client.members().remove(SimCluster.NAMES);
          for (int i = 0;
              i < 150 && cluster.node("n-3").status().ofThis().getMemberStatusesCount() > 3;
              i++) {
            cluster.sleep(Duration.ofSeconds(1));
          }
          SimCluster.NAMES.forEach(cluster::kill);

          idle.mkdir("/after", 0755);
          idle.close();
          assertThat(supervised(cluster, seeds).readdir("/")).hasSize(2);
        });
  }

  @Test
  void handlesOfTheOldClusterDoNotReachTheSameInodesOfTheNew() {
    SimCluster cluster = memoryCluster();
    cluster.inClient(
        () -> {
          SandstoreClient old = cluster.client;
          var tracker = new ClusterTracker<>(old, old, next -> next);
          SandFile oldFile = populate(old);
          SandDirectory oldDirectory = old.openDirectory("/d");
          oldFile.write(ByteBuffer.allocate(3));
          restart(cluster);

          SandFile newFile = tracker.call(ClusterTrackerTest::populate);
          SandDirectory newDirectory = tracker.current().openDirectory("/d");
          assertThat(newDirectory.inode()).isEqualTo(oldDirectory.inode());
          assertThat(newFile.inode()).isEqualTo(oldFile.inode());
          assertFails(Errno.ESTALE, () -> oldDirectory.stat("f"));
          assertFails(Errno.ESTALE, () -> oldDirectory.unlink("f"));
          assertFails(Errno.ESTALE, () -> newDirectory.rename("f", oldDirectory, "g", false));
          assertFails(Errno.EBADF, oldFile::fsync);
          assertThat(newDirectory.stat("f").size()).isZero();
        });
  }

  @Test
  void idleFollowerKeepsItsIdentityAndRepeatsAFailedRebuild() {
    SimCluster cluster = memoryCluster();
    AtomicInteger rebuilds = new AtomicInteger();
    AtomicInteger discards = new AtomicInteger();
    cluster.inClient(
        () -> {
          SandstoreClient user = cluster.client.as(Identity.parse("1000:1000"));
          var tracker =
              new ClusterTracker<>(
                  user,
                  user,
                  next -> {
                    if (rebuilds.incrementAndGet() == 1) {
                      throw new PosixException(Errno.ENOSPC, "full");
                    }
                    return next;
                  },
                  _ -> discards.incrementAndGet());
          user.stat("/");
          for (int restarts = 1; restarts <= 2; restarts++) {
            restart(cluster);
            cluster.anotherClient().mkdir("/private", 0700);
            cluster.sleep(Duration.ofSeconds(10));
            if (restarts == 1) {
              assertFails(Errno.ENOSPC, tracker::current);
            }
            cluster.atOnce(
                8, () -> assertFails(Errno.EACCES, () -> tracker.current().readdir("/private")));
            assertThat(discards).hasValue(restarts);
            assertThat(rebuilds).hasValue(restarts + 1);
          }
        });
  }

  @Test
  void successorDoesNotMistakeANewClusterForThatOfItsPredecessor() {
    SimCluster cluster = memoryCluster();
    ClientConfig seeds = ClientConfig.of(cluster.seeds());
    cluster.inClient(
        () -> {
          long inode = populate(supervised(cluster, seeds)).inode();
          restart(cluster);
          assertThat(populate(cluster.anotherClient()).inode()).isEqualTo(inode);

          SandstoreClient successor = supervised(cluster, seeds);
          assertFails(Errno.ESTALE, () -> successor.inode(inode).stat());
          assertThat(successor.isClusterReplaced()).isTrue();
          assertThat(successor.reconnect().readdir("/d")).hasSize(1);
        });
  }

  private SandstoreClient supervised(SimCluster cluster, ClientConfig config) {
    Handover handover = new Handover(ByteBuffer.allocateDirect(Handover.BYTES), clusterMemory);
    return SandstoreClient.continued(cluster.clientProcess.host, config, handover);
  }

  private static SimCluster memoryCluster() {
    SimCluster cluster = new SimCluster(1, SimCluster.NAMES, _ -> "chain");
    cluster.awaitWhole();
    return cluster;
  }

  private static void restart(SimCluster cluster) {
    SimCluster.NAMES.forEach(cluster::kill);
    SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
  }

  private static SandFile populate(SandstoreClient client) throws IOException {
    client.mkdir("/d", 0755);
    return client.open("/d/f", Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644);
  }

  private static void assertFails(Errno errno, SimCluster.Step step) {
    assertThatThrownBy(step::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }
}

package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.Simulation;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes whose disks differ in size, or that share one disk. */
class SmallDiskTest {

  private static final String SMALL = "n-2";
  private static final long RESERVE = 1 << 20;

  private SimCluster cluster;

  private void start(String profile, List<String> names) {
    cluster = new SimCluster(1, names, node -> profile);
    cluster.awaitWhole();
  }

  private void write(int bytes) {
    cluster.inClient(
        () -> {
          try (SandFile file =
              cluster.client.open("/f", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
            file.write(ByteBuffer.allocate(bytes));
          }
        });
  }

  private void idle(int seconds) {
    cluster.world.run(Duration.ofSeconds(seconds).toNanos(), () -> false);
  }

  private int fetchesWithin(int seconds) {
    AtomicInteger fetches = new AtomicInteger();
    cluster.network.observer = sent -> fetches.addAndGet(sent.header().hasReadBlock() ? 1 : 0);
    idle(seconds);
    return fetches.get();
  }

  private String degraded(String node) {
    String[] reason = new String[1];
    cluster.inClient(() -> reason[0] = cluster.node(node).status().ofThis().getDegraded());
    return reason[0];
  }

  private FileSystemStats statfs() {
    FileSystemStats[] stats = new FileSystemStats[1];
    cluster.inClient(() -> stats[0] = cluster.client.statfs());
    return stats[0];
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void aFullNodeFetchesNothingAndIsDegradedUntilItHasSpace(String profile) {
    start(profile, SimCluster.NAMES);
    SimDisk small = cluster.disks.get(SMALL);
    small.capacityBytes = small.used() + RESERVE + (1 << 20);
    write(3 << 20);
    idle(2);

    assertThat(fetchesWithin(10)).isZero();
    assertThat(statfs().getAvailableBytes()).isZero();
    assertThat(degraded(SMALL)).contains("no space left");
    assertThat(degraded("n-0")).isEmpty();

    small.capacityBytes = Simulation.ROOMY;
    idle(20);
    assertThat(statfs().getUnderReplicatedBlocks()).isZero();
    assertThat(degraded(SMALL)).isEmpty();
  }

  @Test
  void aNodeThatCannotStoreSmallWritesIsDegraded() {
    start("raft", SimCluster.NAMES);
    String follower = cluster.primary().equals(SMALL) ? "n-0" : SMALL;
    SimDisk disk = cluster.disks.get(follower);
    disk.capacityFiles = disk.files();
    write(100);
    idle(1);
    assertThat(degraded(follower)).contains("small blocks");

    disk.capacityFiles = Simulation.ROOMY;
    idle(1);
    assertThat(degraded(follower)).isEmpty();
  }

  @Test
  void everyCallAfterARejectedFlushReportsNoSpace() {
    start("raft", SimCluster.NAMES);
    cluster.inClient(
        () -> {
          SandFile file =
              cluster.client.open("/f", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644);
          file.write(ByteBuffer.allocate(200_000));
          cluster.disks.values().forEach(disk -> disk.capacityBytes = disk.used() + RESERVE / 2);
          for (ThrowingCallable call :
              List.<ThrowingCallable>of(file::fsync, file::fsync, file::close)) {
            assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
          }
        });
  }

  /** A quota, for example, does not show in the free space. */
  @Test
  void aNodeWhoseWritesFailBacksOff() {
    start("raft", SimCluster.NAMES);
    cluster.disks.get(SMALL).observer =
        (change, path) -> {
          if (path.startsWith("blocks/")) {
            cluster.disks.get(SMALL).capacityBytes =
                change == SimDisk.Change.WRITE ? 0 : Simulation.ROOMY;
          }
        };
    write(3 << 20);
    idle(8);
    assertThat(fetchesWithin(10)).isBetween(1, 2);
    assertThat(degraded(SMALL)).contains("cannot store");
  }

  @Test
  void statfsDividesASharedDiskAmongItsNodes() {
    start("raft", SimCluster.NAMES);
    cluster.disks.values().forEach(disk -> disk.capacityBytes = 90 << 20);
    cluster.disks.values().forEach(disk -> disk.id = "shared");
    FileSystemStats stats = statfs();
    assertThat(stats.getCapacityBytes()).isEqualTo(30 << 20);
    assertThat(stats.getAvailableBytes()).isBetween(29L << 20, (89L << 20) / 3);
  }

  @Test
  void statfsCountsMoreNodesThanReplicas() {
    start("raft", List.of("n-0", "n-1", "n-2", "n-3", "n-4"));
    cluster.disks.values().forEach(disk -> disk.capacityBytes = 90 << 20);
    assertThat(statfs().getCapacityBytes()).isEqualTo(150 << 20);
  }

  @Test
  void statfsReportsTheSmallestDisk() {
    start("raft", SimCluster.NAMES);
    for (String name : SimCluster.NAMES) {
      cluster.disks.values().forEach(disk -> disk.capacityBytes = 100 << 20);
      SimDisk small = cluster.disks.get(name);
      small.capacityBytes = 10 << 20;
      idle(2);
      FileSystemStats stats = statfs();
      assertThat(stats.getCapacityBytes()).isEqualTo(10 << 20);
      assertThat(stats.getAvailableBytes()).isEqualTo(small.freeBytes() - RESERVE);
    }
  }
}

package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.config.SpaceLimits;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes with a capacity, or on a file system that a kubelet watches. */
class DiskLimitsTest {

  private static final long MIB = 1 << 20;
  private static final long GIB = 1 << 30;

  /** A threshold of 1 GiB and its margin leave about 8 MiB of this. */
  private static final long DISK = (2 * GIB + 8 * MIB) * 100 / 99;

  private static final long HEADROOM = 2 * GIB + DISK / 100;
  private static final SpaceLimits KUBELET = SpaceLimits.of(Map.of("SANDSTORE_EVICTION", "1Gi"));
  private static final int FILE_BYTES = 60_000;

  private SimCluster cluster;
  private int files;

  private void start(String profile, SpaceLimits limits, long diskBytes) {
    cluster = new SimCluster(1, SimCluster.NAMES, _ -> profile);
    cluster.space = limits;
    resize(diskBytes);
    cluster.awaitWhole();
  }

  private void resize(long bytes) {
    cluster.disks.values().forEach(disk -> disk.capacityBytes = bytes);
  }

  private void restart(SpaceLimits limits) {
    cluster.space = limits;
    for (String name : SimCluster.NAMES) {
      cluster.restart(name, true);
      cluster.world.run(Duration.ofSeconds(3).toNanos(), () -> false);
    }
  }

  private void awaitPolls() {
    cluster.world.run(Duration.ofSeconds(10).toNanos(), () -> false);
  }

  private void write(int bytes) throws IOException {
    try (SandFile file =
        cluster.client.open("/f" + files, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
    files++;
  }

  private void assertFullWithin(int count, int bytes) {
    cluster.inClient(
        () ->
            assertThatThrownBy(
                    () -> {
                      for (int i = 0; i < count; i++) {
                        write(bytes);
                      }
                    })
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC)));
  }

  private void deleteEveryOtherFile() {
    cluster.inClient(
        () -> {
          for (int i = 0; i < files; i += 2) {
            cluster.client.unlink("/f" + i);
          }
        });
    cluster.world.run(Duration.ofSeconds(30).toNanos(), () -> false);
  }

  private String reported(Code code) {
    List<Condition> all = new ArrayList<>();
    cluster.inClient(() -> all.addAll(Health.of(cluster.client.status()).conditions()));
    return all.stream()
        .filter(found -> found.code() == code)
        .map(found -> found.summary() + found.help())
        .collect(Collectors.joining());
  }

  private FileSystemStats statfs() {
    FileSystemStats[] stats = new FileSystemStats[1];
    cluster.inClient(() -> stats[0] = cluster.client.statfs());
    return stats[0];
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void writesStopAtTheHeadroomAsDfPredictsAndStayStoppedAfterARestart(String profile) {
    start(profile, KUBELET, DISK);
    long available = statfs().getAvailableBytes();
    assertFullWithin(200, FILE_BYTES);
    assertThat((long) files * FILE_BYTES).isBetween(available * 8 / 10, available * 11 / 10);
    assertFullWithin(1000, 4000);
    assertThat(cluster.disks.values()).allMatch(disk -> disk.freeBytes() > HEADROOM - MIB);
    assertThat(reported(Code.DISK_FULL)).contains("a headroom of 2.0 GiB", "SANDSTORE_EVICTION");

    restart(KUBELET);
    assertFullWithin(20, FILE_BYTES);
    deleteEveryOtherFile();
    cluster.awaitWhole();
    cluster.inClient(() -> write(1 << 20));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void deletesFreeSpaceAfterAnotherProgramTookTheHeadroom(String profile) {
    start(profile, KUBELET, DISK);
    assertFullWithin(200, FILE_BYTES);
    long before = cluster.disks.get("n-0").used();
    resize(DISK - GIB / 2);
    deleteEveryOtherFile();
    assertThat(cluster.disks.values()).allMatch(disk -> disk.used() < before * 3 / 4);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void capacityLimitsEachNodeAndIsNotDividedOnASharedDisk(String profile) {
    start(profile, new SpaceLimits(List.of(), 8 * MIB), GIB);
    cluster.disks.values().forEach(disk -> disk.id = "shared");
    assertThat(statfs().getCapacityBytes()).isEqualTo(8 * MIB);
    assertThat(statfs().getAvailableBytes()).isBetween(6 * MIB, 7 * MIB);
    assertFullWithin(200, FILE_BYTES);
    assertThat(cluster.disks.values())
        .allSatisfy(disk -> assertThat(disk.used()).isBetween(6 * MIB, 8 * MIB));
    deleteEveryOtherFile();
    assertThat(statfs().getAvailableBytes()).isGreaterThan(2 * MIB);
  }

  @Test
  void capacitiesThatExceedASharedDiskDivideIt() {
    start("raft", new SpaceLimits(List.of(), 60 * MIB), 90 * MIB);
    cluster.disks.values().forEach(disk -> disk.id = "shared");
    assertThat(statfs().getCapacityBytes()).isEqualTo(30 * MIB);
    assertThat(statfs().getAvailableBytes()).isBetween(29 * MIB, 30 * MIB);
  }

  @Test
  void fullNodesAreReadyAfterARestartAlthoughEachLacksReplicas() {
    start("raft", KUBELET, DISK);
    for (String name : SimCluster.NAMES) {
      resize(DISK);
      SimDisk full = cluster.disks.get(name);
      full.capacityBytes = HEADROOM + full.used() + MIB;
      cluster.inClient(() -> write(FILE_BYTES));
    }
    resize(GIB);
    SimCluster.NAMES.forEach(name -> cluster.restart(name, true));
    cluster.world.run(Duration.ofSeconds(20).toNanos(), () -> false);
    cluster.inClient(
        () -> {
          for (String name : SimCluster.NAMES) {
            NodeStatus status = cluster.node(name).status().ofThis();
            assertThat(status.getDegraded()).isNotEmpty();
            assertThat(status.getNotReadyList()).isEmpty();
          }
        });
  }

  @Test
  void smallFilesStopAtTheHeadroomOfAFollower() {
    start("large", KUBELET, DISK);
    String follower = cluster.primary().equals("n-0") ? "n-1" : "n-0";
    cluster.disks.get(follower).capacityBytes = HEADROOM - GIB / 2;
    cluster.world.run(Duration.ofSeconds(3).toNanos(), () -> false);
    assertFullWithin(1, 4000);
    assertThat(reported(Code.DISK_FULL)).contains(follower + " has reached its disk limit");
    resize(DISK);
    cluster.world.run(Duration.ofSeconds(3).toNanos(), () -> false);
    cluster.inClient(() -> write(4000));
  }

  @Test
  void smallFilesStopWhenMostVotersAreFullWithoutAnyLimit() {
    start("raft", SpaceLimits.of(Map.of()), GIB);
    List<String> followers =
        SimCluster.NAMES.stream().filter(name -> !name.equals(cluster.primary())).toList();
    for (String name : followers) {
      cluster.inClient(() -> write(4000));
      SimDisk disk = cluster.disks.get(name);
      disk.capacityBytes = disk.used() + MIB / 2;
      awaitPolls();
    }
    assertFullWithin(1, 4000);
    cluster.inClient(() -> cluster.client.unlink("/f0"));
    resize(GIB);
    awaitPolls();
    cluster.inClient(() -> write(4000));
  }

  @Test
  void smallFilesStopAtTheHeadroomOfANonVoterUntilItIsDrained() {
    start("raft", KUBELET, DISK);
    cluster.add("n-3");
    resize(DISK);
    cluster.awaitWhole();
    cluster.disks.get("n-3").capacityBytes = HEADROOM - GIB / 2;
    awaitPolls();
    assertFullWithin(1, 4000);
    assertThat(reported(Code.DISK_FULL)).contains("n-3 has reached its disk limit");
    cluster.inClient(() -> cluster.client.members().drain(List.of("n-3")));
    awaitPolls();
    cluster.inClient(() -> write(4000));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void replacedNodeRefillsWhileTheHeadroomIsDeferred(String profile) {
    start(profile, SpaceLimits.NONE, 2 * GIB);
    cluster.inClient(() -> write(FILE_BYTES));
    restart(KUBELET);
    cluster.kill("n-2");
    cluster.disks.get("n-2").wipe();
    resize(5 * GIB); // On a shared disk, the lost replicas are free space until the refill.
    cluster.restart("n-0", false);
    awaitPolls();
    resize(2 * GIB);
    cluster.restart("n-2", false);
    cluster.awaitWhole();
    awaitPolls();
    assertThat(reported(Code.DISK_FILLING))
        .contains("n-0 does not enforce", "n-1 does not enforce", "n-2 does not enforce");
    cluster.inClient(() -> write(FILE_BYTES));

    resize(5 * GIB);
    awaitPolls();
    assertThat(reported(Code.DISK_FILLING)).isEmpty();
  }

  @Test
  void warningPrecedesTheLimit() {
    start("raft", KUBELET, DISK);
    assertThat(reported(Code.DISK_FILLING)).isEmpty();
    cluster.inClient(() -> write(6 << 20));
    assertThat(reported(Code.DISK_FILLING)).contains("% full");
    cluster.inClient(() -> write(FILE_BYTES));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void newClusterWithoutSpaceStartsAndNamesTheLimit(String profile) {
    start(profile, KUBELET, GIB);
    assertFullWithin(1, 1);
    assertThat(reported(Code.DISK_FULL)).contains("SANDSTORE_EVICTION");
    restart(SpaceLimits.NONE);
    cluster.inClient(() -> write(FILE_BYTES));
  }

  @Test
  void thresholdThatWouldStopARunningClusterIsDeferredUntilThereIsSpace() {
    start("raft", SpaceLimits.NONE, 2 * GIB);
    restart(KUBELET);
    cluster.inClient(() -> write(FILE_BYTES));
    assertThat(reported(Code.DISK_FILLING)).contains("does not enforce a headroom");
    resize(5 * GIB);
    awaitPolls();
    assertThat(reported(Code.DISK_FILLING)).isEmpty();
    resize(2 * GIB);
    assertFullWithin(1, FILE_BYTES);
  }
}

package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.ClusterMembers;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Health;
import io.sandstore.host.internal.IoTask;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.node.StatusReport;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimDisk.Change;
import io.sandstore.sim.SimMounts;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes with several disks. */
class DisksTest {
  private static final String NODE = "n-0";
  private static final int FILES = 24;

  private static final String MEDIUM = "an outside medium with a codec";

  @TempDir Path directory;
  private SimCluster cluster;
  private long seed = 1;

  private interface Condition {
    boolean holds() throws IOException;
  }

  /** Starts nodes that each have the devices /a, /b and /c, of which the setting names some. */
  private void start(String profile, List<String> names, String setting) {
    String chosen = profile.equals(MEDIUM) ? mediumProfile() : profile;
    cluster = new SimCluster(seed, names, _ -> chosen);
    for (String name : names) {
      List.of("/a", "/b", "/c").forEach(cluster.mounts(name)::plugIn);
      cluster.mounts(name).setting = setting;
    }
    cluster.inClient(() -> write(0, FILES));
    run(Duration.ofSeconds(5));
  }

  private String mediumProfile() {
    try {
      return Files.writeString(
              directory.resolve("medium.conf"), "log = raft\nblocks = appended\ncodec = zstd\n")
          .toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A single node, so that no other replica hides a loss. */
  private void startAlone(String profile, String setting) {
    start(profile, List.of(NODE), setting);
  }

  /** Every fourth file travels in the log. */
  private static byte[] content(int file) {
    byte[] bytes = new byte[file % 4 == 3 ? 100 : 64 << 10];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private void write(int from, int end) throws IOException {
    for (int i = from; i < end; i++) {
      try (SandFile file =
          cluster.client.open("/" + i, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
        file.write(ByteBuffer.wrap(content(i)));
      }
    }
  }

  private void verify(int end) {
    cluster.inClient(
        () -> {
          try (SandstoreClient fresh = cluster.anotherClient()) {
            for (int i = 0; i < end; i++) {
              assertThat(Arrays.mismatch(fresh.readAll("/" + i), content(i))).isEqualTo(-1);
            }
          }
        });
  }

  private void run(Duration time) {
    cluster.world.run(time.toNanos(), () -> false);
  }

  private void await(String what, Condition condition) {
    cluster.inClient(
        () -> {
          for (int i = 0; !condition.holds(); i++) {
            assertThat(i).as("%s: %s", what, status().getDisksList()).isLessThan(1000);
            cluster.sleep(Duration.ofMillis(200));
          }
        });
  }

  private void awaitState(String path, State state) {
    await(
        path + " is " + state,
        () -> find(path).map(DiskStatus::getState).equals(Optional.of(state)));
  }

  private void restart() {
    cluster.restart(NODE, true);
    run(Duration.ofSeconds(5));
  }

  private NodeStatus status() {
    try {
      return cluster.node(NODE).status().ofThis();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private Optional<DiskStatus> find(String path) {
    return status().getDisksList().stream().filter(disk -> disk.getPath().equals(path)).findFirst();
  }

  private DiskStatus disk(String path) {
    return find(path).orElseThrow();
  }

  private SimMounts mounts() {
    return cluster.mounts(NODE);
  }

  private SimDisk device(String path) {
    return mounts().at(path).orElseThrow();
  }

  private void assertRejected(Errno errno, String message, IoTask command) {
    cluster.inClient(
        () ->
            assertThatThrownBy(command::run)
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno))
                .hasMessageContaining(message));
  }

  private ClusterMembers admin() {
    return cluster.client.members();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void blocksSpreadOverTheListedDisksAndSurviveAPowerLoss(String profile) {
    startAlone(profile, "/a,/b");
    restart();
    verify(FILES);
    assertThat(List.of(disk("/a").getBlocks(), disk("/b").getBlocks()))
        .allMatch(count -> count > 0);
    assertThat(disk("/a").getBlocks() + disk("/b").getBlocks()).isEqualTo(FILES);
    assertThat(cluster.disks.get(NODE).files("blocks/")).isZero();
    assertThat(status().getDiskTotalBytes()).isEqualTo(2 * device("/a").totalBytes());
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void nodeThatGainsADiskMovesItsBlocksThere(String profile) {
    startAlone(profile, "");
    mounts().setting = "hdd=/a";
    restart();
    awaitState(SimMounts.DATA, State.DRAINED);
    assertThat(disk("/a").getBlocks()).isEqualTo(FILES);
    restart();
    verify(FILES);
  }

  @Test
  void firstDiskIsNotAddedWhileTheClusterCanBeRolledBack() {
    cluster = new SimCluster(seed, List.of(NODE), _ -> "raft");
    cluster.build = new Build(FeatureLevel.RELEASE_0_5, Duration.ofSeconds(1));
    mounts().plugIn("/a");
    cluster.inClient(() -> write(0, 1));
    assertRejected(Errno.EOPNOTSUPP, "finalize", () -> admin().addDisk(NODE, "/a", false));
    assertThat(identityVersion()).isEqualTo(1);
  }

  @Test
  void diskAddedToARunningNodeIsRememberedAndDrainingItRestoresTheOldFormat() {
    startAlone("raft", "");
    assertRejected(Errno.EPERM, "no other disk", () -> admin().drainDisk(NODE, "data", false));
    cluster.inClient(() -> admin().addDisk(NODE, "ssd=/a", false));
    awaitState("/a", State.ACTIVE);
    cluster.inClient(() -> write(FILES, 2 * FILES));
    assertThat(identityVersion()).isEqualTo(3);
    restart();
    assertThat(disk("/a").getDiskClass()).isEqualTo("ssd");
    assertThat(disk("/a").getBlocks()).isPositive();
    cluster.inClient(() -> admin().drainDisk(NODE, "/a", false));
    awaitState("/a", State.DRAINED);
    restart();
    assertThat(status().getDisksList()).hasSize(1);
    assertThat(identityVersion()).isEqualTo(1);
    verify(2 * FILES);
  }

  private int identityVersion() {
    return cluster.disks.get(NODE).contentOf("identity").getInt(8);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void drainKeepsTheOnlyReplicaThroughRepeatedPowerLosses(String profile) {
    startAlone(profile, "/a,/b");
    Random random = new Random(1);
    AtomicInteger changesLeft = new AtomicInteger(Integer.MAX_VALUE);
    for (SimDisk device : mounts().devices()) {
      device.observer =
          (_, _) -> {
            if (changesLeft.decrementAndGet() <= 0) {
              cluster.killFromWithin(NODE);
            }
          };
    }
    cluster.inClient(() -> admin().drainDisk(NODE, "/a", false));
    int crashes = 0;
    for (; disk("/a").getState() != State.DRAINED; crashes++) {
      assertThat(crashes).isLessThan(200);
      changesLeft.set(1 + random.nextInt(4 + 2 * crashes));
      cluster.world.run(Duration.ofSeconds(10).toNanos(), () -> changesLeft.get() <= 0);
      changesLeft.set(Integer.MAX_VALUE);
      cluster.restart(NODE, true);
      cluster.world.run(Duration.ofSeconds(10).toNanos(), () -> !cluster.inspections().isEmpty());
    }
    assertThat(crashes).isGreaterThan(2);
    var _ = mounts().unmount("/a");
    restart();
    verify(FILES);
    assertThat(mounts().writtenBelow()).isEmpty();
  }

  @Test
  void drainThatCannotFitIsRejected() {
    startAlone("raft", "/a,/b");
    device("/a").capacityBytes = 64 << 20;
    device("/b").capacityBytes = device("/b").used() + (1 << 20) + 1000;
    run(Duration.ofSeconds(1));
    assertRejected(Errno.ENOSPC, "add a disk first", () -> admin().drainDisk(NODE, "/a", false));
    assertRejected(Errno.ENOENT, "no such disk", () -> admin().drainDisk(NODE, "/x", false));
    assertRejected(Errno.ENOENT, "no node", () -> admin().drainDisk("n-9", "/a", false));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void fsyncErrorFailsOnlyItsDiskIsNeverRetriedAndRepairRestoresTheBlocks(String profile) {
    start(profile, SimCluster.NAMES, "/a,/b");
    AtomicInteger forces = new AtomicInteger();
    device("/a").forceFailure = 1;
    device("/a").observer = (change, _) -> forces.addAndGet(change == Change.FORCE ? 1 : 0);
    cluster.inClient(() -> write(FILES, 2 * FILES));
    awaitState("/a", State.FAILED);
    cluster.awaitWhole();
    await("all blocks are on the other disk", () -> disk("/b").getBlocks() == 2 * FILES);
    await("the node is ready", () -> status().getReady());
    cluster.inClient(
        () -> assertThat(Health.of(cluster.client.status()).has(Code.DISK_FAILED)).isTrue());
    restart();
    assertThat(disk("/a").getState()).isEqualTo(State.FAILED);
    assertThat(forces).hasValue(1);

    device("/a").forceFailure = 0;
    cluster.inClient(() -> admin().addDisk(NODE, "/a", false));
    awaitState("/a", State.ACTIVE);
    await("no block is here twice", () -> status().getBlocks() == 2 * FILES);
    cluster.awaitWhole();
  }

  @Test
  void fsyncErrorInTheDataDirectoryEndsTheProcess() {
    start("raft", SimCluster.NAMES, "data,/a");
    cluster.disks.get(NODE).forceFailure = 1;
    cluster.inClientThoughSomeHalt(() -> write(FILES, 2 * FILES));
    assertThat(cluster.haltedBy(NODE)).isNotEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void missingMountIsNotWrittenBelowAndItsBlocksDoNotCountAsLost(boolean restarts) {
    startAlone("raft", "/a,/b");
    SimDisk away = mounts().unmount("/a").orElseThrow();
    if (restarts) {
      mounts().setting = "/a,/b,/c";
      restart();
      assertThat(disk("/c").getDetail()).contains("may be meant for the missing disk /a");
    }
    cluster.inClient(() -> write(FILES, 2 * FILES));
    run(Duration.ofSeconds(90));
    assertThat(disk("/a").getState()).isEqualTo(State.MISSING);
    assertThat(status().getLostBlocks() + status().getUnrecordedLosses()).isZero();
    assertRejected(Errno.EPERM, "--replace", () -> admin().addDisk(NODE, "/a", false));
    assertRejected(Errno.EPERM, "--force", () -> admin().drainDisk(NODE, "/a", false));
    assertThat(mounts().writtenBelow()).isEmpty();
    mounts().mount("/a", away);
    awaitState("/a", State.ACTIVE);
    verify(2 * FILES);
  }

  @Test
  void mountPointWithoutItsMountDoesNotBecomeANewDisk() {
    startAlone("raft", "/a,/d");
    assertThat(disk("/d").getState()).isEqualTo(State.MISSING);
    assertRejected(Errno.EINVAL, "no disk is mounted", () -> admin().addDisk(NODE, "/e", true));
    assertThat(mounts().writtenBelow()).isEmpty();
    mounts().plugIn("/d");
    awaitState("/d", State.ACTIVE);
    verify(FILES);
  }

  @Test
  void nodeThatRestoresADiskServesButIsNotReadySoThatRolloutsWait() {
    startAlone("raft", "/a,/b");
    SimDisk away = mounts().unmount("/a").orElseThrow();
    cluster.inClient(() -> write(FILES, 2 * FILES));
    await("the node restores the disk", () -> status().getRestoring());
    assertThat(status().getNotReadyList()).containsExactly(StatusReport.RESTORING);
    assertThat(StatusReport.whyUnreachable(status())).as("the primary keeps its clients").isEmpty();
    assertThat(StatusReport.whyUnreachable(status().toBuilder().setPrimary("n-1").build()))
        .containsExactly(StatusReport.RESTORING);
    cluster.inClient(() -> write(2 * FILES, 3 * FILES));
    mounts().mount("/a", away);
    await("the node is ready", () -> status().getReady());
    verify(3 * FILES);
  }

  @Test
  void swappedDisksKeepTheirBlocksAndClasses() {
    startAlone("raft", "ssd=/a,hdd=/b");
    DiskStatus fast = disk("/a");
    cluster.kill(NODE);
    mounts().swap("/a", "/b");
    restart();
    assertThat(disk("/b").getId()).isEqualTo(fast.getId());
    assertThat(disk("/b").getDiskClass()).isEqualTo("ssd");
    verify(FILES);
    mounts().setting = "ssd=/a,nvme=/b";
    restart();
    assertThat(disk("/b").getDiskClass()).isEqualTo("nvme");
  }

  @Test
  void diskOfAnotherNodeOrClusterIsRefusedAndLeftAlone() {
    startAlone("raft", "/a");
    SimDisk ofOtherCluster = device("/a");
    seed++;
    start("raft", SimCluster.NAMES, "/a,/b");
    SimDisk ofOtherNode = cluster.mounts("n-1").at("/a").orElseThrow();
    cluster.kill("n-1");
    List<String> changed = new ArrayList<>();
    ofOtherCluster.observer = (_, path) -> changed.add(path);
    ofOtherNode.observer = (_, path) -> changed.add(path);
    mounts().mount("/a", ofOtherNode);
    mounts().mount("/c", ofOtherCluster);
    restart();
    assertThat(disk("/a").getState()).isEqualTo(State.REFUSED);
    assertThat(disk("/a").getDetail()).contains("node 'n-1'");
    assertRejected(Errno.EINVAL, "belongs to cluster", () -> admin().addDisk(NODE, "/c", true));
    await("the blocks are restored", () -> disk("/b").getBlocks() == FILES);
    assertThat(changed).isEmpty();
  }

  @Test
  void replacedDiskIsTakenOnlyOnRequest() {
    start("raft", SimCluster.NAMES, "hdd=/a");
    cluster.kill(NODE);
    device("/a").wipe();
    restart();
    cluster.inClient(() -> write(FILES, 2 * FILES));
    assertThat(device("/a").files()).isZero();
    cluster.inClient(() -> assertThat(cluster.client.statfs().getAvailableBytes()).isPositive());
    cluster.inClient(() -> admin().addDisk(NODE, "/a", true));
    await("the blocks are restored", () -> disk("/a").getBlocks() == 2 * FILES);
    assertThat(disk("/a").getDiskClass()).isEqualTo("hdd");
    assertThat(status().getDisksList()).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void hungDiskHoldsUpNoWriteAndIsUsedAgainWhenItResponds(String profile) {
    startAlone(profile, "/a,/b");
    AtomicBoolean hangs = new AtomicBoolean(true);
    device("/a").observer =
        (_, _) -> {
          while (hangs.get()) {
            cluster.sleep(Duration.ofSeconds(1));
          }
        };
    cluster.inClient(() -> write(FILES, 2 * FILES));
    await("the disk has stalled", () -> disk("/a").getStalled());
    long snapshots = status().getSnapshots();
    cluster.inClient(() -> write(2 * FILES, 12 * FILES));
    assertThat(disk("/a").getState()).isEqualTo(State.ACTIVE);
    assertThat(status().getSnapshots()).isGreaterThan(snapshots);
    awaitState("/a", State.MISSING);
    hangs.set(false);
    awaitState("/a", State.ACTIVE);
    restart();
    verify(12 * FILES);
  }

  @Test
  void readTouchesOnlyTheDiskThatHasTheBlock() {
    startAlone("raft", "/a");
    mounts().setting = "/b,/a";
    restart();
    AtomicInteger reads = new AtomicInteger();
    device("/b").failsToRead = () -> reads.incrementAndGet() < 0;
    cluster.disks.get(NODE).failsToRead = device("/b").failsToRead;
    verify(FILES);
    assertThat(reads).hasValue(0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", MEDIUM})
  void fullDiskIsSkippedAndGarbageIsFreedOnEveryDisk(String profile) {
    startAlone(profile, "/a,/b");
    device("/a").capacityBytes = device("/a").used();
    cluster.inClient(() -> write(FILES, 3 * FILES));
    verify(3 * FILES);
    cluster.inClient(
        () -> {
          for (int i = 0; i < 3 * FILES; i++) {
            cluster.client.unlink("/" + i);
          }
        });
    await("all blocks are deleted", () -> status().getBlocks() == 0);
  }

  @Test
  void scrubberOfEachDiskFindsCorruption() {
    start("raft", SimCluster.NAMES, "/a,/b");
    assertThat(device("/a").flipBit("blocks/")).isNotNull();
    assertThat(device("/b").flipBit("blocks/")).isNotNull();
    await("both blocks are repaired", () -> status().getCorruptRepaired() == 2);
    cluster.awaitWhole();
  }

  @Test
  void mountAtBlocksReportsItsOwnSpaceAndIsRequiredAtTheNextStart() {
    startAlone("raft", "");
    SimDisk mount = new SimDisk(new Random(1));
    mount.capacityBytes = 2L << 30;
    mounts().atBlocks = Optional.of(mount);
    restart();
    assertThat(status().getDiskTotalBytes()).isEqualTo(2L << 30);
    assertThat(identityVersion()).isEqualTo(1);
    verify(FILES);
    mounts().atBlocks = Optional.empty();
    assertThat(cluster.disks.get(NODE).lose("blocks/disk-")).isTrue();
    restart();
    assertThat(cluster.haltedBy(NODE)).contains("its disk is not mounted");
  }

  @Test
  void nodeWhoseLogDeviceWasReplacedRejoinsWithItsBlocks() {
    start("raft", SimCluster.NAMES, "/a,/b");
    String id = disk("/a").getId();
    cluster.kill(NODE);
    cluster.disks.get(NODE).wipe();
    restart();
    cluster.awaitWhole();
    assertThat(disk("/a").getId()).isEqualTo(id);
    assertThat(status().getBlocks()).isEqualTo(FILES);
  }
}

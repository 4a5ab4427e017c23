package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** No profile commits a command that its nodes lack the memory or disk space to apply. */
class AdmissionTest {

  private static final long LIMIT = 96 << 10;
  private static final String TARGET = "t".repeat(1000);
  private static final EnumSet<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private final AtomicInteger links = new AtomicInteger();
  private SimCluster cluster;

  private void start(String profile) {
    cluster = new SimCluster(1, SimCluster.NAMES, name -> profile);
    cluster.awaitWhole();
    cluster.limitStates(LIMIT);
  }

  private long stateBytes() {
    return cluster.inspections().stream()
        .map(Inspection::namespace)
        .filter(namespace -> !namespace.isFrozen())
        .mapToLong(namespace -> namespace.bytes())
        .max()
        .orElse(0);
  }

  private void addLink() throws IOException {
    cluster.client.symlink(TARGET, "/" + links.incrementAndGet());
  }

  private void fillTo(long bytes) throws IOException {
    while (stateBytes() < bytes) {
      addLink();
    }
  }

  /** Returns false if the step is refused with ENOSPC. */
  private static boolean fits(SimCluster.Step step) throws IOException, InterruptedException {
    try {
      step.run();
      return true;
    } catch (PosixException e) {
      assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.ENOSPC);
      return false;
    }
  }

  private void repeatUntilRefused(int atMost, SimCluster.Step step)
      throws IOException, InterruptedException {
    for (int i = 0; fits(step); i++) {
      assertThat(i).as("steps without a refusal").isLessThan(atMost);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "read", "chain", "relay"})
  void treeCopyIsAdmittedOnlyIfItFits(String profile) {
    start(profile);
    cluster.inClient(
        () -> {
          fillTo(LIMIT / 4);
          try (FrozenTree copy = cluster.client.freeze("/", true)) {
            assertThat(copy.list(copy.root().getAttributes().getInode(), "").entries())
                .hasSize(links.get());
          }
          cluster.sleep(Duration.ofSeconds(15));
          fillTo(LIMIT * 2 / 3);
          assertThatThrownBy(() -> cluster.client.freeze("/", true))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC))
              .hasMessageContaining("heap");
          assertThat(stateBytes()).isLessThan(LIMIT);
          addLink();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void chmodAndRemovalUnderASnapshotStopAtTheLimit(String profile) {
    start(profile);
    cluster.inClient(
        () -> {
          Snapshots snapshots = new Snapshots(cluster.client);
          cluster.client.mkdir("/t", 0755);
          AtomicInteger made = new AtomicInteger();
          repeatUntilRefused(
              1000, () -> cluster.client.mkdir("/t/" + made.incrementAndGet(), 0755));
          snapshots.create("/t", "full");
          AtomicInteger changed = new AtomicInteger();
          repeatUntilRefused(
              made.get() / 2,
              () ->
                  cluster.client.setattr(
                      "/t/" + changed.incrementAndGet(), AttributeChange.NONE.withMode(0700)));
          assertThat(fits(() -> cluster.client.rmdir("/t/1"))).isFalse();
          assertThat(stateBytes()).isLessThan(LIMIT * 16 / 15);

          snapshots.delete("/t", "full");
          for (int i = 1; i < made.get(); i++) {
            cluster.client.rmdir("/t/" + i);
          }
          cluster.sleep(Duration.ofSeconds(15));
          assertThat(stateBytes()).isLessThan(LIMIT / 10);
        });
  }

  @Test
  void concurrentTreeCopiesShareTheFreeMemory() {
    start("raft");
    cluster.inClient(
        () -> {
          fillTo(LIMIT / 4);
          Queue<FrozenTree> copies = new ConcurrentLinkedQueue<>();
          cluster.atOnce(8, () -> fits(() -> copies.add(cluster.client.freeze("/", true))));
          assertThat(copies).hasSize(2);
          assertThat(stateBytes()).isLessThan(LIMIT);
        });
  }

  @Test
  void concurrentCommandsFillTheMemoryButDoNotExceedIt() {
    start("raft");
    cluster.inClient(
        () -> {
          cluster.atOnce(200, () -> repeatUntilRefused(200, this::addLink));
          cluster.sleep(Duration.ofSeconds(1));
          assertThat(stateBytes()).isBetween(LIMIT * 3 / 4, LIMIT);
        });
  }

  @Test
  void smallestHeapOfTheClusterSetsTheLimit() {
    start("raft");
    cluster.limitStates(Long.MAX_VALUE);
    String primary = cluster.primary();
    String small = SimCluster.NAMES.get(SimCluster.NAMES.getFirst().equals(primary) ? 1 : 0);
    cluster.restartWithHeap(small, LIMIT);
    assertThat(cluster.primary()).isEqualTo(primary);
    cluster.inClient(
        () -> {
          repeatUntilRefused(200, this::addLink);
          assertThatThrownBy(this::addLink).hasMessageContaining("not enough memory on " + small);
          assertThat(stateBytes()).isLessThan(LIMIT);
        });
    cluster.restartWithHeap(small, 2 * LIMIT);
    cluster.awaitWhole();
    cluster.inClient(this::addLink);
  }

  @Test
  void nodeThatIsDownLimitsTheStateOnlyIfItCanStillLoadIt() {
    start("raft");
    cluster.limitStates(Long.MAX_VALUE);
    cluster.inClient(() -> fillTo(LIMIT * 3 / 4));
    String primary = cluster.primary();
    String small = SimCluster.NAMES.get(SimCluster.NAMES.getFirst().equals(primary) ? 1 : 0);
    restartAndKill(small, LIMIT);
    cluster.inClient(() -> repeatUntilRefused(200, this::addLink));
    restartAndKill(small, LIMIT / 2);
    cluster.inClient(this::addLink);
  }

  private void restartAndKill(String name, long heapBytes) {
    cluster.restartWithHeap(name, heapBytes);
    cluster.awaitWhole();
    cluster.kill(name);
    cluster.inClient(() -> cluster.sleep(Duration.ofSeconds(10)));
  }

  @Test
  void rangeCopyIsRefusedIfItsExtentsDoNotFit() {
    start("raft");
    cluster.inClient(
        () -> {
          try (SandFile file = cluster.client.open("/f", CREATE, 0644)) {
            file.write(ByteBuffer.allocate(1));
            repeatUntilRefused(
                20, () -> file.copyFrom(file, 0, file.stat().size(), file.stat().size()));
            assertThat(file.stat().size()).isGreaterThan(100);
            assertThat(stateBytes()).isLessThan(LIMIT);
          }
        });
  }

  @Test
  void renamesToLongerNamesAreBoundedAndLeaveRoomForRemoval() {
    start("raft");
    cluster.inClient(
        () -> {
          repeatUntilRefused(1000, () -> cluster.client.mkdir("/" + links.incrementAndGet(), 0755));
          AtomicInteger renamed = new AtomicInteger();
          repeatUntilRefused(
              links.get() - 3,
              () -> {
                String name = "/" + renamed.incrementAndGet();
                cluster.client.rename(name, name + "n".repeat(240));
              });
          assertThat(renamed).as("renames at the limit").hasValueGreaterThan(1);
          assertThat(stateBytes()).isLessThan(LIMIT + LIMIT / 15);
          cluster.client.rmdir("/" + renamed);
        });
  }

  /** The state exceeds the limit after a restart with a smaller heap. */
  @Test
  void newClientFreesSpaceWhenTheStateIsFarAboveTheLimit() {
    start("raft");
    cluster.inClient(
        () -> {
          try (SandFile file = cluster.client.open("/f", CREATE, 0644)) {
            file.write(ByteBuffer.allocate(100));
          }
          cluster.client.xattrs("/f").set("user.a", new byte[100]);
          cluster.limitStates(2 * LIMIT);
          fillTo(LIMIT * 3 / 2);
          cluster.limitStates(LIMIT);
          assertThat(fits(this::addLink)).isFalse();
          try (SandstoreClient other = cluster.anotherClient()) {
            other.xattrs("/f").remove("user.a");
            other.truncate("/f", 0);
            for (int i = 1; i < links.get(); i++) {
              other.unlink("/" + i);
            }
          }
          addLink();
        });
  }

  @Test
  void treeCopyIsRefusedIfItsSnapshotWouldUseUpTheDiskReserve() {
    start("raft");
    cluster.limitStates(Long.MAX_VALUE);
    cluster.inClient(
        () -> {
          fillTo(4 * LIMIT);
          cluster.sleep(Duration.ofSeconds(1));
          for (SimDisk disk : cluster.disks.values()) {
            disk.capacityBytes = disk.used() + (512 << 10) + 3 * LIMIT; // 512: half of the reserve
          }
          cluster.sleep(Duration.ofSeconds(1));
          addLink();
          assertThatThrownBy(() -> cluster.client.freeze("/", true))
              .hasMessageContaining("disk")
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
          addLink();
        });
  }
}

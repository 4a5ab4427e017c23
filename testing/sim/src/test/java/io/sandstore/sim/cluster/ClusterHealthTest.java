package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Condition;
import io.sandstore.health.internal.Health;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.Simulation;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.SpaceLimit;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** The conditions and limits that a running cluster reports agree with what it does. */
class ClusterHealthTest {

  private final SimCluster cluster = new SimCluster(1);

  ClusterHealthTest() {
    cluster.awaitWhole();
  }

  private List<Code> codes() throws IOException {
    return Health.of(cluster.client.status()).conditions().stream().map(Condition::code).toList();
  }

  private void write(String path, int bytes) throws IOException {
    try (SandFile file =
        cluster.client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  private static void assertNoSpace(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
  }

  private void fillHeap(String prefix, int directories, int bytesEach) throws IOException {
    for (int i = 0; i < directories; i++) {
      cluster.client.mkdir(prefix + i, 0755);
      cluster.client.xattrs(prefix + i).set("user.note", new byte[bytesEach]);
    }
  }

  @Test
  void heapIsAWarningBeforeWritesFailAndCriticalWhileTheyDo() {
    cluster.limitStates(1 << 20);
    cluster.inClient(
        () -> {
          assertThat(codes()).isEmpty();
          fillHeap("/a", 18, 48_000);
          assertThat(codes()).containsExactly(Code.HEAP_FILLING);

          assertNoSpace(() -> fillHeap("/b", 1000, 2000));
          assertNoSpace(() -> fillHeap("/c", 1000, 1));
          assertThat(codes()).containsExactly(Code.HEAP_FULL);
          FileSystemStats stats = cluster.client.statfs();
          assertThat(stats.getAvailableBytes()).isZero();
          assertThat(stats.getAvailableFiles()).isZero();
          assertThat(stats.getLimitsList())
              .filteredOn(limit -> limit.getAvailable() == 0)
              .extracting(SpaceLimit::getResource)
              .containsExactly("heap");

          for (int i = 0; i < 10; i++) {
            cluster.client.rmdir("/a" + i);
          }
          cluster.sleep(Duration.ofSeconds(1));
          assertThat(codes()).isEmpty();
        });
  }

  @Test
  void fullDisksAreCriticalWhileWritesFail() {
    cluster.disks.values().forEach(disk -> disk.capacityBytes = disk.used() + (1 << 20));
    cluster.inClient(
        () -> {
          assertNoSpace(() -> write("/f", 200_000));
          assertThat(codes()).contains(Code.DISK_FULL, Code.DISK_FILLING);

          cluster.disks.values().forEach(disk -> disk.capacityBytes = Simulation.ROOMY);
          cluster.sleep(Duration.ofSeconds(1));
          assertThat(codes()).isEmpty();
        });
  }

  @Test
  void limitsOfAPathIncludeItsQuota() {
    cluster.inClient(
        () -> {
          cluster.client.mkdir("/d", 0755);
          new Quotas(cluster.client).setForDirectory("/d", 100_000, Quotas.UNLIMITED);
          write("/d/f", 30_000);

          List<SpaceLimit> limits = new Quotas(cluster.client).statfs("/d").getLimitsList();
          assertThat(limits)
              .extracting(SpaceLimit::getResource)
              .containsExactly("disk", "heap", "quota_bytes");
          assertThat(limits.getFirst().getUsed()).isEqualTo(30_000);
          assertThat(limits.getLast().getAvailable()).isEqualTo(70_000);
        });
  }

  @Test
  void drainIsStalledWhileItsTargetIsDown() {
    cluster.inClient(
        () -> {
          write("/f", 200_000);
          cluster.sleep(Duration.ofSeconds(3)); // until n-2 has its replica
          cluster.add("n-3");
          cluster.sleep(Duration.ofSeconds(3));
          cluster.client.members().drain(List.of("n-2"));
          cluster.kill("n-3");
          cluster.sleep(Duration.ofMinutes(3));
          assertThat(codes()).contains(Code.NODE_DOWN).doesNotContain(Code.DRAIN_STALLED);
          cluster.sleep(Duration.ofSeconds(90));
          assertThat(codes()).contains(Code.DRAIN_STALLED);

          cluster.client.members().undrain(List.of("n-2"));
          assertThat(codes()).doesNotContain(Code.DRAIN_STALLED);
        });
  }
}

package io.sandstore.sim.trees;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.health.internal.Code;
import io.sandstore.health.internal.Health;
import io.sandstore.host.Host;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Schedules on a cluster: the primary's job, failovers, failures and the space that they hold. */
class ScheduledSnapshotsTest {
  private static final Duration MINUTE = Duration.ofMinutes(1);

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Map<String, String> settings, Action action) throws Exception {
    cluster = new CalmCluster(settings);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          client = CalmCluster.client(host);
          client.mkdirs("/d");
          action.run();
        });
  }

  private void write(String path, byte[] bytes) throws IOException {
    Set<OpenFlag> flags = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
    try (SandFile file = client.open(path, flags, 0644)) {
      file.write(ByteBuffer.wrap(bytes));
    }
  }

  private List<String> versions() throws IOException {
    List<String> all = new ArrayList<>();
    for (Snapshots.Snapshot snapshot : new Snapshots(client).list("/d")) {
      all.add(new String(client.readAll(Snapshots.path("/d", snapshot.name()) + "/f"), UTF_8));
    }
    return all;
  }

  private long failures() throws Exception {
    return cluster.node(cluster.primary(host)).status().ofThis().getScheduleFailures();
  }

  @Test
  void eachVersionIsKeptOnceAcrossRestartsAndClockJumpsUntilItExpires() throws Exception {
    run(
        Map.of(),
        () -> {
          write("/d/f", "a".getBytes(UTF_8));
          new Schedules(client).set("/d", MINUTE, MINUTE.multipliedBy(6));
          write("/d/f", "b".getBytes(UTF_8));
          cluster.restartAll();
          host.clock().sleep(MINUTE.multipliedBy(2));
          cluster.names().forEach(name -> cluster.setWallOffset(name, Duration.ofDays(9)));
          write("/d/f", "c".getBytes(UTF_8));
          host.clock().sleep(MINUTE.multipliedBy(2));
          assertThat(versions()).containsExactly("a", "b", "c");

          host.clock().sleep(MINUTE.multipliedBy(7));
          assertThat(versions()).containsExactly("c");
          assertThat(failures()).isZero();
        });
  }

  @Test
  void failedRunIsCountedOncePerMinuteAndRetried() throws Exception {
    run(
        Map.of(),
        () -> {
          write("/d/f", "a".getBytes(UTF_8));
          client.setattr("/d", AttributeChange.NONE.withMode(0777));
          new Schedules(client.as(Identity.of(7, 7))).set("/d", MINUTE, MINUTE.multipliedBy(9));
          client.setattr("/d", AttributeChange.NONE.withMode(0755));
          write("/d/f", "b".getBytes(UTF_8));
          host.clock().sleep(MINUTE.multipliedBy(2));
          assertThat(failures()).isBetween(1L, 2L);
          assertThat(Health.of(client.status()).has(Code.SCHEDULE_FAILING)).isTrue();

          client.setattr("/d", AttributeChange.NONE.withMode(0777));
          host.clock().sleep(MINUTE.multipliedBy(2));
          assertThat(versions()).containsExactly("a", "b");
          assertThat(Health.of(client.status()).has(Code.SCHEDULE_FAILING)).isFalse();
        });
  }

  @Test
  void fullClusterNamesTheSnapshotAndEvictsHeldFilesOnlyForAQuota() throws Exception {
    run(
        Map.of(
            "SANDSTORE_PROFILE", "memory",
            "SANDSTORE_MEMORY_MB", "8",
            "SANDSTORE_CACHE_FULL", "evict"),
        () -> {
          client.xattrs("/d").set(CacheFiles.MARK, new byte[0]);
          for (int i = 0; i < 10; i++) {
            write("/d/" + i, new byte[60_000]);
          }
          assertThat(cluster.node(cluster.primary(host)).status().ofThis().getEvictsForWriters())
              .isTrue();
          new Snapshots(client).create("/d", "holder");
          client.truncate("/d/0", 0);
          assertThatThrownBy(
                  () -> {
                    for (int i = 0; i < 200; i++) {
                      write("/" + i, new byte[60_000]);
                    }
                  })
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC))
              .hasMessageContaining("hold 60000 bytes")
              .hasMessageContaining("holder of /d");
          assertThat(client.readdir("/d")).hasSize(10);
          assertThat(Health.of(client.status()).has(Code.DISK_FULL)).isTrue();

          new Quotas(client).setForDirectory("/d", 300_000, Quotas.UNLIMITED);
          host.clock().sleep(MINUTE);
          assertThat(client.readdir("/d")).hasSizeLessThan(7);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void sleepBeyondTheLifetimeKeepsTheOnlyCopy(boolean monotonicClockStops) throws Exception {
    run(
        Map.of(),
        () -> {
          write("/d/f", "a".getBytes(UTF_8));
          new Schedules(client).set("/d", MINUTE, MINUTE.multipliedBy(5));
          write("/d/f", "b".getBytes(UTF_8));
          Duration sleep = MINUTE.multipliedBy(10);
          if (monotonicClockStops) {
            cluster.names().forEach(name -> cluster.suspend(name, sleep));
          } else {
            cluster.pauseAll(sleep);
          }
          cluster.names().forEach(name -> cluster.setWallOffset(name, Duration.ofDays(7)));
          host.clock().sleep(sleep.plus(MINUTE.multipliedBy(2)));
          assertThat(versions()).containsExactly("a", "b");
        });
  }
}

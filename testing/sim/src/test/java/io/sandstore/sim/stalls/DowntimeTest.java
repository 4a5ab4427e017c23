package io.sandstore.sim.stalls;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Downtime counts toward dates and TTLs immediately; a jump of the clock expires nothing. */
class DowntimeTest {

  private static final Duration TTL = Duration.ofMinutes(3);
  private static final Duration MONTH = Duration.ofDays(30);

  private CalmCluster cluster = new CalmCluster(Map.of());
  private Host host;

  enum Outage {
    RESTART,
    PAUSE,
    NO_QUORUM
  }

  /** Creates a cache with the file /c/old, and waits until the start is long past. */
  private void begin(Host client) throws Exception {
    host = client;
    cluster.awaitAll(host);
    try (SandstoreClient files = CalmCluster.client(host)) {
      files.mkdir("/c", 0755);
      files.xattrs("/c").set(CacheFiles.MARK, ("ttl=" + TTL.toSeconds()).getBytes(UTF_8));
    }
    sleep(40);
    create("/c/old");
  }

  private void sleep(long seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  private void setClocks(Duration offset) {
    cluster.names().forEach(name -> cluster.setWallOffset(name, offset));
  }

  /** Returns the modification time of the new file. */
  private long create(String path) throws IOException {
    try (SandstoreClient files = CalmCluster.client(host)) {
      files.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644).close();
      return files.stat(path).mtimeMs();
    }
  }

  private boolean exists(String path) throws IOException {
    try (SandstoreClient files = CalmCluster.client(host)) {
      files.stat(path);
      return true;
    } catch (PosixException e) {
      assertThat(e.errno()).isEqualTo(Errno.ENOENT);
      return false;
    }
  }

  /** Makes the date follow the clocks, which takes two commands more than 10 s apart. */
  private void confirmClocks() throws Exception {
    create("/tick");
    sleep(11);
    create("/tick");
  }

  @ParameterizedTest
  @EnumSource
  void firstFileAfterAnOutageHasTheCurrentDate(Outage outage) throws Exception {
    cluster.run(
        client -> {
          begin(client);
          Duration down = TTL.plusSeconds(20);
          switch (outage) {
            case RESTART -> cluster.names().forEach(cluster::kill);
            case PAUSE -> cluster.pauseAll(down);
            case NO_QUORUM -> cluster.names().forEach(cluster::isolate);
          }
          host.clock().sleep(down);
          cluster.heal();
          if (outage == Outage.RESTART) {
            cluster.names().forEach(cluster::start);
          }
          long before = host.clock().millis();
          assertThat(create("/c/new")).isBetween(before, host.clock().millis() + 1000);
          sleep(25);
          assertThat(exists("/c/old")).as("its TTL passed during the outage").isFalse();
          assertThat(exists("/c/new")).isTrue();
        });
  }

  /** A suspended machine looks the same: its monotonic clock stops. */
  @Test
  void lastingClockJumpExpiresNoFileEarly() throws Exception {
    cluster.run(
        client -> {
          begin(client);
          setClocks(MONTH);
          create("/c/new");
          confirmClocks();
          sleep(20);
          assertThat(exists("/c/old")).isTrue();
          assertThat(exists("/c/new")).isTrue();
          sleep(TTL.toSeconds());
          assertThat(exists("/c/old")).isFalse();
          assertThat(exists("/c/new")).isFalse();
        });
  }

  @Test
  void primaryThatStartsWithItsClockFarAheadExpiresNothingEarly() throws Exception {
    cluster.run(
        client -> {
          begin(client);
          cluster.restartAll();
          cluster.awaitAll(host);
          cluster.setWallOffset(cluster.primary(host), MONTH);
          long right = host.clock().millis();
          assertThat(create("/tick")).isGreaterThan(right + MONTH.toMillis() / 2);
          sleep(60);
          assertThat(exists("/c/old")).isTrue();
          sleep(TTL.toSeconds());
          assertThat(exists("/c/old")).isFalse();
        });
  }

  @Test
  void clockThatIsBrieflyWrongAtStartExpiresNothing() throws Exception {
    cluster.run(
        client -> {
          begin(client);
          setClocks(MONTH);
          cluster.restartAll();
          create("/tick");
          sleep(7);
          setClocks(Duration.ZERO);
          sleep(60);
          assertThat(exists("/c/old")).isTrue();
        });
  }
}

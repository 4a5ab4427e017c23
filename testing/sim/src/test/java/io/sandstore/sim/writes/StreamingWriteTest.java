package io.sandstore.sim.writes;

import static io.sandstore.client.OpenFlag.O_APPEND;
import static io.sandstore.client.OpenFlag.O_CREAT;
import static io.sandstore.client.OpenFlag.O_RDWR;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Map;
import java.util.Random;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One stream whose blocks are committed in the background, in virtual time. */
class StreamingWriteTest {

  private static final int BLOCK = 64 << 10;
  private static final Duration FSYNC = Duration.ofMillis(20);

  /** With blocks of 4 MiB, this source would deliver 500 MiB/s. */
  private static final Duration PER_BLOCK = Duration.ofMillis(8);

  private interface Scenario {
    void run() throws Exception;
  }

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;

  private void run(String profile, Scenario scenario) throws Exception {
    cluster =
        new CalmCluster(
            profile.equals("raft")
                ? Map.of()
                : Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_SEGMENT_MB", "8"));
    cluster.run(
        process -> {
          host = process;
          cluster.awaitAll(host);
          client = CalmCluster.client(host);
          scenario.run();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void streamKeepsFourFifthsOfItsRateWithSlowFsyncs(String profile) throws Exception {
    run(
        profile,
        () -> {
          double fastNanos = timeStream("/fast");
          slowDisks();
          assertThat(fastNanos / timeStream("/slow")).isGreaterThan(0.8);
          assertPrefix("/slow", 128);
        });
  }

  private long timeStream(String path) throws Exception {
    long start = host.clock().nanos();
    try (SandFile file = open(path)) {
      write(file, 0, 128, PER_BLOCK);
    }
    return host.clock().nanos() - start;
  }

  @Test
  void overwritesKeepTheirOrderAndAreReadBackDuringCommits() throws Exception {
    run(
        "raft",
        () -> {
          slowDisks();
          Random random = new Random(1);
          int[] latest = new int[20];
          try (SandFile file = open("/f")) {
            file.truncate((long) latest.length * BLOCK);
            for (int value = 1; value < 120; value++) {
              int written = random.nextInt(latest.length);
              file.write(block(value), (long) written * BLOCK);
              latest[written] = value;
              host.clock().sleep(FSYNC);
              int read = random.nextInt(latest.length);
              assertBlock(file, read, latest[read]);
            }
          }
        });
  }

  @Test
  void appendedRecordsStayWholeAndMoveThePosition() throws Exception {
    run(
        "raft",
        () -> {
          slowDisks();
          try (SandFile file = client.open("/f", EnumSet.of(O_RDWR, O_CREAT, O_APPEND), 0644)) {
            for (int i = 0; i < 30; i++) {
              file.write(ByteBuffer.allocate(3 * BLOCK));
              assertThat(client.stat("/f").size() % (3 * BLOCK)).isZero();
            }
            assertThat(file.position()).isEqualTo(90L * BLOCK);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"write", "fsync", "close"})
  void rejectedCommitFailsTheNextCallAndNothingFollowsIt(String call) throws Exception {
    run(
        "raft",
        () -> {
          client.mkdirs("/q");
          new Quotas(client).setForDirectory("/q", BLOCK, Quotas.UNLIMITED);
          SandFile file = open("/q/f");
          write(file, 0, 4, Duration.ofMillis(100));
          assertThat(file.hasLostWrites()).isTrue();
          new Quotas(client).setForDirectory("/q", 100L * BLOCK, Quotas.UNLIMITED);
          assertFails(
              Errno.EDQUOT,
              switch (call) {
                case "write" -> () -> file.write(ByteBuffer.allocate(1));
                case "fsync" -> file::fsync;
                default -> file::close;
              });
          host.clock().sleep(Duration.ofSeconds(15));
          assertPrefix("/q/f", 0);
        });
  }

  @Test
  void outageStopsTheWriterWithinOneWindowAndLeavesAPrefix() throws Exception {
    run(
        "raft",
        () -> {
          slowDisks();
          SandFile file = open("/f");
          write(file, 0, 40, PER_BLOCK);
          cluster.names().forEach(cluster::cutOff);
          assertFails(Errno.ETIMEDOUT, () -> write(file, 40, 56, PER_BLOCK));
          cluster.heal();
          assertFails(Errno.EIO, file::close);
          int kept = (int) (client.stat("/f").size() / BLOCK);
          assertThat(kept).isBetween(8, 40);
          assertPrefix("/f", kept);
        });
  }

  @Test
  void interruptedFsyncLeavesNoCommitInFlight() throws Exception {
    run(
        "raft",
        () -> {
          SandFile file = open("/f");
          write(file, 0, 3, Duration.ofMillis(100));
          cluster.names().forEach(cluster::kill);
          write(file, 3, 4, Duration.ofMillis(100));
          Thread.currentThread().interrupt();
          assertThatThrownBy(file::fsync).isInstanceOf(InterruptedIOException.class);
          assertThat(Thread.interrupted()).isTrue();
          cluster.names().forEach(cluster::start);
          host.clock().sleep(Duration.ofSeconds(15));
          assertPrefix("/f", 0);
        });
  }

  @Test
  void fsyncBeforeLeavesLaterBytesInTheBuffer() throws Exception {
    run(
        "raft",
        () -> {
          try (SandFile file = open("/f")) {
            write(file, 0, 3, PER_BLOCK);
            file.write(ByteBuffer.allocate(10));
            file.fsyncBefore(BLOCK + 1);
            assertPrefix("/f", 3);
            file.fsyncBefore(3 * BLOCK + 1);
            assertThat(client.stat("/f").size()).isEqualTo(3 * BLOCK + 10);
            assertFails(Errno.EINVAL, () -> file.fsyncBefore(-1));
          }
        });
  }

  private void slowDisks() {
    cluster.names().forEach(name -> cluster.slowForces(name, FSYNC));
  }

  private SandFile open(String path) throws IOException {
    return client.open(path, EnumSet.of(O_RDWR, O_CREAT), 0644);
  }

  private void write(SandFile file, int from, int to, Duration pause) throws Exception {
    for (int i = from; i < to; i++) {
      file.write(block(i + 1));
      host.clock().sleep(pause);
    }
  }

  private static ByteBuffer block(int value) {
    byte[] bytes = new byte[BLOCK];
    Arrays.fill(bytes, (byte) value);
    return ByteBuffer.wrap(bytes);
  }

  private void assertPrefix(String path, int blocks) throws IOException {
    try (SandFile file = open(path)) {
      assertThat(file.stat().size()).isEqualTo((long) blocks * BLOCK);
      for (int i = 0; i < blocks; i++) {
        assertBlock(file, i, i + 1);
      }
    }
  }

  private static void assertBlock(SandFile file, int index, int value) throws IOException {
    ByteBuffer read = ByteBuffer.allocate(BLOCK);
    file.read(read, (long) index * BLOCK);
    assertThat(read.flip()).as("block %d", index).isEqualTo(block(value));
  }

  private static void assertFails(Errno errno, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }
}

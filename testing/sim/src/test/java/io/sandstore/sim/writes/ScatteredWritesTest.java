package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The results and the request counts of writes at any offsets. */
class ScatteredWritesTest {

  private static final int PAGE = 4096;
  private static final int MIB = 1 << 20;
  private static final Set<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private final Random random = new Random(1);
  private final List<Header> requests = new ArrayList<>();
  private CalmCluster cluster;
  private Host host;
  private SandstoreClient other;
  private byte[] expected = new byte[0];

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    cluster = new CalmCluster(Map.of());
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          other.mkdir("/d", 0777);
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("mount")) {
                  requests.add(sent.header());
                }
              });
          action.run();
        });
  }

  /** Opens a file with the default sizes of blocks and of inline data. */
  private SandFile open(Host process, int bytes) throws IOException {
    SandstoreClient client = new SandstoreClient(process, ClientConfig.of(CalmCluster.seeds()));
    SandFile file = client.open("/d/f", CREATE, 0644);
    write(file, 0, bytes);
    file.fsync();
    requests.clear();
    return file;
  }

  private void write(SandFile file, int offset, int length) throws IOException {
    byte[] data = new byte[length];
    random.nextBytes(data);
    file.write(ByteBuffer.wrap(data), offset);
    if (offset + length > expected.length) {
      expected = Arrays.copyOf(expected, offset + length);
    }
    System.arraycopy(data, 0, expected, offset, length);
  }

  private void writePages(SandFile file, int count) throws IOException {
    for (int i = 0; i < count; i++) {
      write(file, PAGE * random.nextInt(expected.length / PAGE), PAGE);
    }
  }

  private void assertReads(SandFile file, int offset, int length) throws IOException {
    byte[] read = new byte[length];
    Arrays.fill(read, (byte) 1); // Holes must be written too.
    int count = Math.min(length, expected.length - offset);
    assertThat(file.read(ByteBuffer.wrap(read), offset)).isEqualTo(count > 0 ? count : -1);
    if (count > 0) {
      assertThat(Arrays.mismatch(read, 0, count, expected, offset, offset + count)).isNegative();
    }
  }

  private long count(Predicate<Header> kind) {
    return requests.stream().filter(kind).count();
  }

  private long commits() {
    return count(request -> request.getMutate().getCommand().hasWrite());
  }

  private long reads() {
    return count(request -> request.hasReadBlock() || request.hasReadRanges());
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void randomWritesShareOneBlockAndOneCommit(boolean asUser) throws Exception {
    run(
        () -> {
          new AccountBook(other)
              .addUser("ann", Account.User.newBuilder().setRole("user").setUid(501));
          Proof ann = new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"));
          SandFile file =
              open(asUser ? cluster.begin("mount", ann) : cluster.begin("mount"), 2 * MIB);
          writePages(file, 300);
          file.fsync();
          assertThat(commits()).isOne();
          assertThat(count(Header::hasWriteBlock)).isOne();
          assertReads(file, 0, MIB);
          assertThat(reads()).isOne();
          assertThat(other.readAll("/d/f")).isEqualTo(expected);
        });
  }

  @Test
  void fewScatteredPagesNeedNoBlock() throws Exception {
    run(
        () -> {
          SandFile file = open(cluster.begin("mount"), MIB);
          writePages(file, 8);
          file.fsync();
          assertThat(commits()).isOne();
          assertThat(count(Header::hasWriteBlock)).isZero();
          assertThat(other.readAll("/d/f")).isEqualTo(expected);
        });
  }

  @Test
  void readsAndStatsBetweenWritesCommitNothing() throws Exception {
    run(
        () -> {
          SandFile file = open(cluster.begin("mount"), PAGE);
          FileStat before = file.stat();
          for (int i = 1; i <= 50; i++) {
            write(file, 2 * i * PAGE, PAGE);
            assertReads(file, 2 * i * PAGE, PAGE);
            assertThat(file.stat().size()).isEqualTo(expected.length);
          }
          assertThat(reads()).isZero();
          assertReads(file, 0, MIB);
          FileStat reported = file.stat();
          assertThat(reported.mtime()).isAfter(before.mtime());
          assertThat(commits()).isZero();
          host.clock().sleep(Duration.ofSeconds(1));
          file.close();
          assertThat(other.stat("/d/f")).isEqualTo(reported);
        });
  }

  @Test
  void statCountsUnflushedAppendsAfterThoseOfOthers() throws Exception {
    run(
        () -> {
          Set<OpenFlag> append = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_APPEND);
          SandFile file = CalmCluster.client(cluster.begin("mount")).open("/d/f", append, 0644);
          file.write(ByteBuffer.allocate(10));
          try (SandFile second = other.open("/d/f", append, 0644)) {
            second.write(ByteBuffer.allocate(5));
          }
          assertThat(file.stat().size()).isEqualTo(15);
          assertThat(commits()).isZero();
        });
  }

  @Test
  void slowClientClockDoesNotDateAWriteBeforeAnEarlierOne() throws Exception {
    run(
        () -> {
          Host slow = cluster.begin("mount");
          cluster.setWallOffset("mount", Duration.ofSeconds(-5));
          SandstoreClient client = CalmCluster.client(slow);
          SandFile source = client.open("/d/source", CREATE, 0644);
          host.clock().sleep(Duration.ofSeconds(8));
          client.open("/d/object", CREATE, 0644).close();
          host.clock().sleep(Duration.ofSeconds(1));
          source.write(ByteBuffer.allocate(1));
          long reported = source.stat().mtimeMs();
          source.close();
          assertThat(other.stat("/d/source").mtimeMs())
              .isEqualTo(reported)
              .isGreaterThan(other.stat("/d/object").mtimeMs());
        });
  }

  @Test
  void writeBeyondTheLongestFileFailsAloneAndAtOnce() throws Exception {
    run(
        () -> {
          SandFile file = open(cluster.begin("mount"), PAGE);
          write(file, 10, 10);
          assertThatThrownBy(() -> file.write(ByteBuffer.allocate(1), 1L << 60))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EFBIG));
          file.close();
          assertThat(other.readAll("/d/f")).isEqualTo(expected);
        });
  }

  @Test
  void mountReportsUnflushedWritesWithoutACommit() throws Exception {
    run(
        () -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          SimulatedKernel.File file = kernel.create("f");
          for (int i = 1; i <= 20; i++) {
            byte[] data = {(byte) i};
            file.write(data, 10 * i);
            assertThat(file.statSize()).isEqualTo(10 * i + 1);
            assertThat(file.read(10 * i, 9)).isEqualTo(data);
          }
          assertThat(file.again().read(200, 9)).containsExactly(20);
          assertThat(commits()).isZero();
        });
  }

  /** With small blocks, reads meet buffered, uploading and committed bytes. */
  @Test
  void handleMatchesAByteArray() throws Exception {
    run(
        () -> {
          SandFile file = CalmCluster.client(cluster.begin("mount")).open("/d/f", CREATE, 0644);
          for (int step = 0; step < 600; step++) {
            int offset = random.nextInt(expected.length + 20_000) % 600_000;
            int length = 1 + random.nextInt(1 << random.nextInt(18));
            switch (random.nextInt(40)) {
              case 0 -> {
                file.fsync();
                assertThat(other.readAll("/d/f")).isEqualTo(expected);
              }
              case 1 -> {
                file.truncate(offset);
                expected = Arrays.copyOf(expected, offset);
              }
              case 2, 3 -> assertThat(file.stat().size()).isEqualTo(expected.length);
              case 4, 5, 6, 7, 8, 9, 10, 11, 12, 13 -> assertReads(file, offset, length);
              default -> write(file, offset, length);
            }
          }
          file.close();
          assertThat(other.readAll("/d/f")).isEqualTo(expected);
        });
  }

  @Test
  void otherClientsSeeAPrefixOfTheWrites() throws Exception {
    run(
        () -> {
          SandFile file = CalmCluster.client(cluster.begin("mount")).open("/d/f", CREATE, 0644);
          List<Integer> versions = new ArrayList<>(List.of(Arrays.hashCode(expected)));
          int seen = 0;
          for (int i = 1; i <= 200; i++) {
            write(file, PAGE * random.nextInt(64), PAGE);
            versions.add(Arrays.hashCode(expected));
            if (i % 10 == 0) {
              int version = versions.indexOf(Arrays.hashCode(other.readAll("/d/f")));
              assertThat(version).isGreaterThanOrEqualTo(seen);
              seen = version;
            }
          }
          assertThat(seen).isBetween(1, 199);
        });
  }

  @Test
  void tinyWritesBeyondTheLimitsOfABlockAndACommandAreSplit() throws Exception {
    run(
        () -> {
          SandFile file = open(cluster.begin("mount"), 20_000);
          for (int i = 0; i < 3 * 2048; i++) {
            write(file, 2 * i, 1);
          }
          file.fsync();
          assertThat(count(Header::hasWriteBlock)).isEqualTo(3);
          assertThat(commits()).isEqualTo(2);
          assertThat(other.readAll("/d/f")).isEqualTo(expected);
        });
  }

  @Test
  void heavilyOverwrittenFileIsMergedIntoFewExtents() throws Exception {
    run(
        () -> {
          SandFile file = open(cluster.begin("mount"), 8 * MIB);
          writePages(file, 2500);
          file.fsync();
          assertThat(commits()).isLessThanOrEqualTo(2);
          assertThat(extents()).isGreaterThan(1000);
          for (int i = 0; i < 8; i++) {
            assertReads(file, i * MIB, MIB);
          }
          assertThat(reads()).isEqualTo(8);
          host.clock().sleep(Duration.ofSeconds(10));
          assertThat(extents()).isLessThanOrEqualTo(16);
          assertReads(file, 0, 8 * MIB);
        });
  }

  private int extents() throws InterruptedException {
    return cluster.inspect(cluster.primary(host)).namespace().piecesFrom(0, 0, 10_000).size();
  }
}

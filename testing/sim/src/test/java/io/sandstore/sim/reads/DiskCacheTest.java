package io.sandstore.sim.reads;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchItem;
import io.sandstore.client.BatchReader;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.DiskCache;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.SimulatedDiskCaches;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimNetwork;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Counts the file data that a client with a disk cache gets from the nodes. */
class DiskCacheTest {

  private static final int MIB = 1 << 20;
  private static final int SAMPLE = 110_000;
  private static final int SAMPLES = 50;
  private static final int BYTES = SAMPLES * SAMPLE;
  private static final Set<OpenFlag> READ = Set.of(OpenFlag.O_RDONLY);
  private static final Set<OpenFlag> WRITE = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT);

  private final SimDisk disk = new SimDisk(new Random(1));
  private final Random random = new Random(1);
  private final byte[] content = new byte[BYTES];
  private final Set<Long> blocks = new TreeSet<>();
  private String profile = "raft";
  private long capacity = 64 * MIB;
  private CalmCluster cluster;
  private Host host;
  private Host process;
  private SandstoreClient writer;
  private SandstoreClient reader;
  private DiskCache cache;
  private long transferred;
  private int checksums;

  private interface Action {
    void run() throws Exception;
  }

  /** Runs in a new cluster that has {@code /data}. Each one has the same IDs. */
  private void run(Action action) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          writer = new SandstoreClient(host, ClientConfig.of(CalmCluster.seeds()));
          random.nextBytes(content);
          write(0, BYTES);
          cluster.observe(this::count);
          startReader();
          action.run();
        });
  }

  private void write(int offset, int length) throws IOException {
    try (SandFile file = writer.open("/data", WRITE, 0600)) {
      file.write(ByteBuffer.wrap(content, offset, length), offset);
    }
  }

  private void count(SimNetwork.Sent sent) {
    Header header = sent.header();
    if (sent.to().name.equals("reader") && header.getAnswer().getWhole()) {
      transferred += header.getAnswer().getAttributes().getSize();
    } else if (sent.from().name.equals("reader") && header.getReadBlock().getChecksumOnly()) {
      checksums++;
    } else if (sent.from().name.equals("reader")) {
      List<ReadBlock> ranges =
          header.hasReadBlock()
              ? List.of(header.getReadBlock())
              : header.getReadRanges().getRangesList();
      for (ReadBlock range : ranges) {
        transferred += range.getLength();
        blocks.add(range.getBlock());
      }
    }
  }

  private void startReader() {
    process = cluster.begin("reader");
    cache = SimulatedDiskCaches.open(process, disk, capacity);
    reader = new SandstoreClient(process, ClientConfig.of(CalmCluster.seeds()));
    reader.useDiskCache(cache);
  }

  private void killAndRestartReader() {
    cluster.end("reader");
    startReader();
  }

  private void restartNodes() throws InterruptedException {
    cluster.restartAll();
    cluster.awaitAll(host);
  }

  /** Returns the bytes that an action transfers, including its read-ahead. */
  private long cost(Action action) throws Exception {
    transferred = 0;
    checksums = 0;
    action.run();
    host.clock().sleep(Duration.ofMillis(100));
    return transferred;
  }

  private List<Integer> order() {
    List<Integer> samples = new ArrayList<>(IntStream.range(0, SAMPLES).boxed().toList());
    Collections.shuffle(samples, random);
    return samples;
  }

  private byte[] sample(int index) {
    return Arrays.copyOfRange(content, index * SAMPLE, (index + 1) * SAMPLE);
  }

  private void batchEpoch() throws IOException {
    List<Integer> order = order();
    List<BatchItem> items =
        order.stream().map(i -> new BatchItem("/data", "", (long) i * SAMPLE, SAMPLE)).toList();
    try (BatchReader batch = new BatchReader(reader, items)) {
      for (int index : order) {
        assertThat(Arrays.mismatch(batch.next().readAll(), sample(index))).isEqualTo(-1);
      }
    }
  }

  private void read(SandFile file, int offset, int length) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(length);
    assertThat(file.read(bytes, offset)).isEqualTo(length);
    assertThat(bytes.flip().mismatch(ByteBuffer.wrap(content, offset, length))).isEqualTo(-1);
  }

  private void handleEpoch() throws IOException {
    try (SandFile file = reader.open("/data", READ, 0)) {
      for (int index : order()) {
        read(file, index * SAMPLE, SAMPLE);
      }
    }
  }

  private void scan(int bytes, boolean announced) throws IOException {
    try (SandFile file = reader.open("/data", READ, 0)) {
      if (announced) {
        file.willRead(0, bytes);
      }
      for (int at = 0; at < bytes; at += SAMPLE) {
        read(file, at, SAMPLE);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "read"})
  void firstEpochTransfersTheDatasetOnceAndEveryReadPathThenNothing(String name) throws Exception {
    profile = name;
    run(
        () -> {
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES);
          assertThat(cost(this::batchEpoch)).isZero();
          assertThat(cache.stats().hitBytes()).isEqualTo(BYTES);
          assertThat(cache.stats().missBytes()).isEqualTo(BYTES);
          killAndRestartReader();
          assertThat(cost(this::batchEpoch)).isZero();
          assertThat(checksums).isZero();
          assertThat(cost(this::handleEpoch)).isZero();
          assertThat(cost(() -> scan(BYTES, false))).isZero();
          assertThat(cost(() -> scan(BYTES, true))).isZero();
          InodeCache.enable(reader, InodeCache.Listener.NONE);
          assertThat(cost(this::handleEpoch)).isZero();
          reader = reader.reconnect();
          assertThat(cost(this::handleEpoch)).isZero();
          assertThat(process.buffers().used()).isZero();
        });
  }

  @Test
  void readAheadThatTheFirstLoadDidNotUseIsCachedToo() throws Exception {
    run(
        () -> {
          assertThat(cost(() -> scan(3 * SAMPLE, false))).isGreaterThan(MIB);
          assertThat(cost(() -> scan(3 * SAMPLE, false))).isZero();
          assertThat(process.buffers().used()).isZero();
        });
  }

  @Test
  void smallFilesDoNotArriveWithTheirLookupsAgain() throws Exception {
    run(
        () -> {
          BatchWriter batch = new BatchWriter(writer);
          for (int i = 0; i < 20; i++) {
            batch.add(NewFile.of("/small" + i, sample(i)));
          }
          batch.commit();
          Action epoch =
              () -> {
                for (int i = 0; i < 20; i++) {
                  assertThat(Arrays.mismatch(reader.readAll("/small" + i), sample(i))).isNegative();
                }
              };
          assertThat(cost(epoch)).isEqualTo(20 * SAMPLE);
          assertThat(cost(epoch)).isZero();
          Action asOpened =
              () -> {
                var flags = Set.of(OpenFlag.O_RDONLY, OpenFlag.O_AS_OPENED);
                try (SandFile file = reader.open("/small0", flags, 0)) {
                  writer.truncate("/small0", 0);
                  read(file, 0, SAMPLE);
                }
              };
          assertThat(cost(asOpened)).isZero();
        });
  }

  @Test
  void overwriteIsSeenAndAnotherUserIsRejected() throws Exception {
    run(
        () -> {
          batchEpoch();
          Arrays.fill(content, 1000, 51_000, (byte) 1);
          write(1000, 50_000);
          assertThat(cost(this::batchEpoch)).isEqualTo(50_000);

          SandstoreClient other = reader.as(Identity.of(1001, 1001));
          assertThatThrownBy(() -> other.readAll("/data"))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
          var item = new BatchItem("/data", "", 0, SAMPLE);
          try (BatchReader batch = new BatchReader(other, List.of(item))) {
            assertThat(batch.next().error().map(PosixException::errno)).contains(Errno.EACCES);
          }
        });
  }

  @Test
  void restartOfAllNodesCostsOneChecksumPerRangeAndNoData() throws Exception {
    run(
        () -> {
          cost(this::batchEpoch);
          restartNodes();
          assertThat(cost(this::batchEpoch)).isZero();
          assertThat(checksums).isGreaterThanOrEqualTo(SAMPLES);
          assertThat(cost(this::batchEpoch)).isZero();
          assertThat(checksums).isZero();
        });
  }

  @Test
  void rolledBackClusterThatReusesBlockIdsIsNotServedTheOldBytes() throws Exception {
    run(() -> cost(this::batchEpoch));
    String clusterId = reader.clusterId();
    Set<Long> cached = Set.copyOf(blocks);
    blocks.clear();
    run(
        () -> {
          restartNodes();
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES);
          assertThat(reader.clusterId()).isEqualTo(clusterId);
          assertThat(blocks).isEqualTo(cached);
          assertThat(cost(this::batchEpoch)).isZero();
        });
  }

  @Test
  void powerLossesAndCorruptionOnlyCostSpeed() throws Exception {
    capacity = 4 * MIB;
    run(
        () -> {
          long corrupt = 0;
          for (int round = 0; round < 12; round++) {
            if (round % 3 == 0) {
              cluster.end("reader");
              disk.loseUnforced();
              startReader();
            }
            cost(this::batchEpoch);
            for (int i = 0; i < 4; i++) {
              disk.damage(_ -> true);
            }
            cost(round % 2 == 0 ? this::handleEpoch : () -> scan(BYTES, false));
            assertThat(disk.used()).isLessThanOrEqualTo(capacity);
            corrupt += cache.stats().corrupt();
          }
          assertThat(corrupt).isPositive();
          assertThat(cache.stats().hits()).isPositive();
        });
  }

  @Test
  void fullDiskActsAsASmallerCache() throws Exception {
    disk.capacityBytes = 4 * MIB;
    run(
        () -> {
          cost(this::batchEpoch);
          assertThat(cost(this::batchEpoch)).isBetween(1L * MIB, BYTES - 3L * MIB);
          assertThat(disk.freeBytes()).isGreaterThanOrEqualTo(4 * MIB / 20);
        });
  }

  @Test
  void readOnlyDiskStillServesHits() throws Exception {
    run(
        () -> {
          cost(() -> scan(10 * SAMPLE, true));
          disk.observer =
              (_, _) -> {
                throw new UncheckedIOException(new IOException("read-only file system"));
              };
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES - 10 * SAMPLE);
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES - 10 * SAMPLE);
        });
  }

  @Test
  void removedFilesAreCreatedAgain() throws Exception {
    run(
        () -> {
          cost(this::batchEpoch);
          disk.wipe();
          host.clock().sleep(Duration.ofSeconds(6));
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES);
          killAndRestartReader();
          assertThat(cost(this::batchEpoch)).isZero();
        });
  }

  private boolean stall(Duration time) {
    try {
      process.clock().sleep(time);
      return false;
    } catch (InterruptedException e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void stalledReadsDelayTheClientOnceAndTheCacheRecovers() throws Exception {
    run(
        () -> {
          cost(this::batchEpoch);
          disk.failsToRead = () -> stall(Duration.ofMinutes(10));
          Deadline limit = host.clock().deadline(Duration.ofSeconds(4));
          assertThat(cost(this::batchEpoch)).isEqualTo(BYTES);
          assertThat(limit.passed()).isFalse();
          disk.failsToRead = () -> false;
          host.clock().sleep(Duration.ofMinutes(11));
          assertThat(cost(this::batchEpoch)).isZero();
          assertThat(process.buffers().used()).isZero();
        });
  }

  private byte[] writeLarge(String path) throws IOException {
    byte[] large = new byte[40 * MIB];
    try (SandFile file = writer.open(path, WRITE, 0600)) {
      file.write(ByteBuffer.wrap(large), 0);
    }
    return large;
  }

  @Test
  void slowDiskCachesEverythingThatIsReadAfterAStall() throws Exception {
    capacity = 128 * MIB;
    run(
        () -> {
          writeLarge("/during");
          writeLarge("/after");
          disk.observer = (_, _) -> stall(Duration.ofSeconds(2));
          reader.readAll("/during");
          disk.observer = (_, _) -> stall(Duration.ofMillis(5));
          host.clock().sleep(Duration.ofMillis(1200));
          reader.readAll("/after");
          host.clock().sleep(Duration.ofSeconds(10));
          assertThat(cost(() -> reader.readAll("/after"))).isZero();
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void stalledWritesFillTheQueueAndAreThenDropped() throws Exception {
    run(
        () -> {
          byte[] large = writeLarge("/large");
          disk.observer = (_, _) -> stall(Duration.ofMinutes(10));
          Deadline limit = host.clock().deadline(Duration.ofSeconds(4));
          for (int pass = 0; pass < 3; pass++) {
            assertThat(Arrays.mismatch(reader.readAll("/large"), large)).isNegative();
          }
          assertThat(limit.passed()).isFalse();
          disk.observer = (_, _) -> {};
          host.clock().sleep(Duration.ofMinutes(11));
          assertThat(disk.used()).isBetween(30L * MIB, 33L * MIB);
        });
  }
}

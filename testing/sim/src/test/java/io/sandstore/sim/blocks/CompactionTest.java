package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.namespace.Namespace;
import io.sandstore.node.Inspection;
import io.sandstore.replication.BlockPlane;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Bytes that were truncated or overwritten free their space, and no file changes. */
class CompactionTest {

  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  /** The block size of the cluster's client. */
  private static final int BLOCK = 64 << 10;

  private static final int SEGMENT = 256 << 10;

  private final Random random = new Random(1);
  private final Map<String, byte[]> expected = new TreeMap<>();
  private String profile;
  private SimCluster cluster;
  private SandstoreClient client;

  private void start(String name) {
    profile = name;
    cluster = new SimCluster(1, SimCluster.NAMES, node -> name);
    client = cluster.client;
    cluster.awaitWhole();
  }

  private void create(String path, int length) throws IOException {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    try (SandFile file = client.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(bytes));
    }
    expected.put(path, bytes);
  }

  private void truncate(String path, int length) throws IOException {
    client.truncate(path, length);
    expected.put(path, Arrays.copyOf(expected.get(path), length));
  }

  private void overwrite(String path, int offset, int length) throws IOException {
    byte[] bytes = new byte[length];
    random.nextBytes(bytes);
    try (SandFile file = client.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(bytes), offset);
    }
    System.arraycopy(bytes, 0, expected.get(path), offset, length);
  }

  private void copy(String from, String to) throws IOException {
    try (SandFile source = client.open(from, CREATE, 0644);
        SandFile target = client.open(to, CREATE, 0644)) {
      target.copyFrom(source);
    }
    expected.put(to, expected.get(from).clone());
  }

  private long used(String node) {
    if (cluster.disks.get(node).files("raft/") > 0) {
      return cluster.disks.get(node).used("blocks/");
    }
    try {
      BlockPlane.Capacity memory = cluster.node(node).inspect().orElseThrow().blocks().capacity();
      return memory.totalBytes() - memory.freeBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private long mostUsed() {
    return SimCluster.NAMES.stream().mapToLong(this::used).max().orElseThrow();
  }

  /** The documented constant. An empty memory store uses 1% of its capacity for its tables. */
  private long constant() {
    return (16L << 10) + (profile.equals("raft") ? 0 : 2 * SEGMENT);
  }

  private void awaitBound(long liveBytes) {
    long bound = liveBytes * 13 / 10 + constant();
    for (int i = 0; i < 180 && mostUsed() > bound; i++) {
      cluster.world.run(Duration.ofSeconds(1).toNanos(), () -> false);
    }
    assertThat(mostUsed()).as("bytes used for %d live bytes", liveBytes).isLessThanOrEqualTo(bound);
  }

  private long liveBytes() {
    return expected.values().stream().mapToLong(bytes -> bytes.length).sum();
  }

  private void verifyFiles() {
    cluster.inClient(
        () -> {
          for (Map.Entry<String, byte[]> file : expected.entrySet()) {
            assertThat(Arrays.mismatch(client.readAll(file.getKey()), file.getValue()))
                .as("first wrong byte of %s", file.getKey())
                .isEqualTo(-1);
          }
        });
    cluster.awaitWhole();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain", "relay"})
  void truncatedBytesFreeTheirSpace(String name) {
    start(name);
    FileStat[] before = new FileStat[1];
    cluster.inClient(
        () -> {
          for (int i = 0; i < 40; i++) {
            create("/" + i, BLOCK);
            truncate("/" + i, 100);
          }
          before[0] = client.stat("/0");
        });
    awaitBound(liveBytes());
    verifyFiles();
    cluster.inClient(() -> assertThat(client.stat("/0")).isEqualTo(before[0]));
  }

  /** Each old block keeps two thirds of its bytes, so no segment becomes empty by itself. */
  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain"})
  void overwrittenBytesFreeTheirSpace(String name) {
    start(name);
    cluster.inClient(
        () -> {
          for (int i = 0; i < 80; i++) {
            create("/" + i, BLOCK);
          }
          for (int i = 0; i < 80; i++) {
            overwrite("/" + i, 0, i % 4 == 0 ? 100 : BLOCK * 2 / 3);
          }
        });
    awaitBound(liveBytes());
    verifyFiles();
  }

  /** More copies than one command can move. */
  @Test
  void copiesStillShareTheirBytes() {
    start("chain");
    cluster.inClient(
        () -> {
          create("/original", BLOCK);
          copy("/original", "/whole");
          truncate("/original", 10_000);
          for (int i = 0; i < 1100; i++) {
            copy("/original", "/" + i);
          }
          cluster.sleep(Duration.ofSeconds(7));
        });
    assertThat(blockLengths()).as("one copy needs all of the block").containsExactly(BLOCK);

    cluster.inClient(
        () -> {
          truncate("/whole", 12_000);
          cluster.sleep(Duration.ofSeconds(7));
        });
    assertThat(blockLengths()).containsExactly(12_000);
    expected.keySet().retainAll(Set.of("/original", "/whole", "/0", "/1099"));
    verifyFiles();
  }

  private List<Integer> blockLengths() {
    Namespace namespace = cluster.inspections().getFirst().namespace();
    return namespace.blocksAfter(0, 1000).stream().map(namespace::blockLength).toList();
  }

  /** The profile read gives its clients leases on layouts. */
  @ParameterizedTest
  @ValueSource(strings = {"raft", "read"})
  void openFilesStayReadableWithAndWithoutAName(String name) throws Exception {
    CalmCluster calm = new CalmCluster(Map.of("SANDSTORE_PROFILE", name));
    calm.run(
        host -> {
          client = CalmCluster.client(host);
          for (String path : List.of("/named", "/unlinked")) {
            create(path, BLOCK);
            truncate(path, 1000);
          }
          try (SandFile named = client.open("/named", Set.of(OpenFlag.O_RDONLY), 0);
              SandFile unlinked = client.open("/unlinked", Set.of(OpenFlag.O_RDONLY), 0)) {
            client.unlink("/unlinked");
            for (int at = 0; at < 1000; at += 10) {
              assertByte(named, "/named", at);
              assertByte(unlinked, "/unlinked", at);
              host.clock().sleep(Duration.ofMillis(at < 200 ? 5 : 150));
            }
            assertThat(calm.disk("sandstore-0").used("blocks/")).isLessThan(4000);
          }
        });
  }

  private void assertByte(SandFile file, String path, int at) throws IOException {
    ByteBuffer one = ByteBuffer.allocate(1);
    assertThat(file.read(one, at)).isOne();
    assertThat(one.get(0)).isEqualTo(expected.get(path)[at]);
  }

  /** A backup reads blocks by the ids that it listed earlier. */
  @Test
  void blocksOfAFrozenTreeStayUntilItIsClosed() throws Exception {
    CalmCluster calm = new CalmCluster(Map.of());
    calm.run(
        host -> {
          client = CalmCluster.client(host);
          client.mkdir("/d", 0755);
          create("/d/f", BLOCK);
          truncate("/d/f", 100);
          try (FrozenTree tree = client.freeze("/d", false)) {
            long root = tree.root().getAttributes().getInode();
            Extent listed = tree.list(root, "").entries().getFirst().getExtents(0);
            host.clock().sleep(Duration.ofSeconds(12));
            assertThat(calm.disk("sandstore-0").files("blocks/")).isOne();
            assertThat(tree.block(listed)).startsWith(expected.get("/d/f"));
          }
          host.clock().sleep(Duration.ofSeconds(20));
          assertThat(calm.disk("sandstore-0").used("blocks/")).isLessThan(200);
          assertThat(client.readAll("/d/f")).isEqualTo(expected.get("/d/f"));
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash"})
  void truncationFreesSpaceOnFullDisks(String name) {
    start(name);
    cluster.disks.values().forEach(disk -> disk.capacityBytes = disk.used() + (4 << 20));
    cluster.inClient(
        () -> {
          assertThatThrownBy(
                  () -> {
                    for (int i = 0; ; i++) {
                      create("/" + i, BLOCK);
                    }
                  })
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
          for (String path : List.copyOf(expected.keySet())) {
            truncate(path, BLOCK / 3);
          }
        });
    awaitBound(liveBytes());
    cluster.inClient(() -> create("/more", 4 * BLOCK));
    verifyFiles();
  }

  @Test
  void aLostBlockKeepsNoOtherFromBeingRewritten() {
    start("raft");
    cluster.inClient(() -> create("/lost", BLOCK));
    cluster.awaitWhole();
    cluster.disks.values().forEach(disk -> assertThat(disk.lose("blocks/")).isTrue());
    cluster.inClient(
        () -> {
          create("/other", BLOCK);
          truncate("/lost", 100);
          truncate("/other", 200);
          cluster.sleep(Duration.ofSeconds(7));
          assertThat(client.readAll("/other")).isEqualTo(expected.get("/other"));
        });
    assertThat(blockLengths()).containsExactly(BLOCK, 200);
  }

  /** Does not wait until the blocks of interrupted compactions are collected. */
  private String primary() {
    cluster.world.run(
        Duration.ofSeconds(60).toNanos(),
        () -> cluster.inspections().stream().filter(Inspection::ready).count() == 3);
    return SimCluster.NAMES.stream()
        .filter(name -> cluster.node(name).inspect().orElseThrow().coordinates())
        .findFirst()
        .orElseThrow();
  }

  /** The primary fails while it stores the new block, commits it, or just after that. */
  @Tag("long")
  @Tag("seeds")
  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain"})
  void losingThePrimaryInTheMiddleOfACompactionLosesNothing(String name) {
    start(name);
    for (int frames = 0; frames < 16; frames += 3) {
      String path = "/" + frames;
      cluster.inClient(() -> create(path, BLOCK));
      String primary = primary();
      cluster.inClient(() -> truncate(path, 20_000));
      AtomicInteger sent = new AtomicInteger();
      cluster.network.observer =
          frame ->
              sent.addAndGet(sent.get() > 0 || !frame.header().getBlockCall().isEmpty() ? 1 : 0);
      int limit = frames;
      assertThat(cluster.world.run(Duration.ofSeconds(30).toNanos(), () -> sent.get() > limit))
          .as("a compaction started")
          .isTrue();
      cluster.restart(primary, true);
      cluster.inClient(() -> overwrite(path, 5000, 100));
      cluster.world.run(
          Duration.ofSeconds(60).toNanos(),
          () -> cluster.inspections().size() == 3 && !blockLengths().contains(BLOCK));
      assertThat(blockLengths()).doesNotContain(BLOCK);
      cluster.inClient(() -> cluster.sleep(Duration.ofSeconds(6))); // the old block is deleted
      for (String file : expected.keySet()) {
        cluster.inClient(() -> assertThat(client.readAll(file)).isEqualTo(expected.get(file)));
      }
    }
  }

  @Test
  void writesAndPowerLossesDuringCompactionLoseNothing() {
    start("raft");
    cluster.inClient(() -> create("/f", 16 * BLOCK));
    for (int round = 0; round < 4; round++) {
      cluster.inClient(
          () -> {
            for (int i = 0; i < 30; i++) {
              overwrite("/f", random.nextInt(15 * BLOCK), 1 + random.nextInt(BLOCK / 2));
              cluster.sleep(Duration.ofMillis(random.nextInt(300)));
            }
          });
      cluster.restart(SimCluster.NAMES.get(round % 3), true);
    }
    awaitBound(liveBytes());
    verifyFiles();
  }
}

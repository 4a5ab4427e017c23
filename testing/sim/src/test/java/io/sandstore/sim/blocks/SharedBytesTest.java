package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.Host;
import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.replication.Catalog;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Background rewrites keep shared bytes shared. {@code -Dsharing.scale=10} enlarges the files. */
class SharedBytesTest {
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
  private static final int SCALE = Integer.getInteger("sharing.scale", 1);
  private static final int PAGE = 4096;
  private static final int SIZE = SCALE << 20;
  private static final String FILE = "/d/f";

  private final Random random = new Random(1);
  private final Map<String, byte[]> expected = new TreeMap<>();
  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;

  private interface Action {
    void run() throws Exception;
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void snapshotsOfADatabaseCostTheOverwrittenPages(String profile) throws Exception {
    run(
        profile,
        () -> {
          append(FILE, SIZE);
          for (int round = 0; round < 8; round++) {
            snapshot(round);
            overwritePages(4 * SCALE);
          }
          long changed = 8L * 4 * SCALE * PAGE;
          assertStored(SIZE + changed);
          assertThat(heldBytes()).isEqualTo(changed);
        });
  }

  @Test
  void extentsAreBoundedByTheChangesThatSnapshotsRetain() throws Exception {
    run(
        "raft",
        () -> {
          append(FILE, SIZE);
          for (int round = 0; round < 40; round++) {
            snapshot(round);
            if (round >= 2) {
              new Snapshots(client).delete("/d", "s" + (round - 2));
              expected.remove(Snapshots.path("/d", "s" + (round - 2)) + "/f");
            }
            overwritePages(4 * SCALE);
          }
          assertStored(SIZE + 8L * SCALE * PAGE);
          // Without merging, 160 random writes to 256 pages leave about 180 extents.
          assertThat(extents()).hasSizeLessThan(70 * SCALE);
        });
  }

  @Test
  void scatteredPagesAreStoredInOrderWhileASnapshotSharesThem() throws Exception {
    run(
        "raft",
        () -> {
          append(FILE, SIZE);
          snapshot(0);
          overwritePages(128 * SCALE);
          assertStored(SIZE + SIZE / 2);
          assertThat(heldBytes()).isEqualTo(SIZE / 2);
          List<Piece> extents = extents();
          int jumps = 0;
          for (int i = 1; i < extents.size(); i++) {
            jumps += extents.get(i).block() == extents.get(i - 1).block() ? 0 : 1;
          }
          assertThat(jumps).isLessThan(96 * SCALE);
        });
  }

  @Test
  void snapshotsOfAnAppendedLogHoldNothing() throws Exception {
    run(
        "raft",
        () -> {
          for (int round = 0; round < 6; round++) {
            for (int i = 0; i < 20 * SCALE; i++) {
              append(FILE, 1000);
            }
            snapshot(round);
            sleep(2);
          }
          assertStored(120_000L * SCALE);
          assertThat(heldBytes()).isZero();
          assertThat(extents()).hasSizeLessThan(40 * SCALE);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void copiedFileIsMergedOnlyAfterItsCopyIsDeleted(boolean clone) throws Exception {
    run(
        "raft",
        () -> {
          append(FILE, SIZE);
          if (clone) {
            new Workspaces(client).clone("/d", "/copy");
          } else {
            client.mkdirs("/copy");
            try (SandFile source = client.open(FILE, CREATE, 0644);
                SandFile target = client.open("/copy/f", CREATE, 0644)) {
              target.copyFrom(source);
            }
          }
          expected.put("/copy/f", expected.get(FILE).clone());
          overwritePages(32 * SCALE);
          assertStored(SIZE + 32L * SCALE * PAGE);

          client.truncate("/copy/f", 0);
          client.unlink("/copy/f");
          expected.remove("/copy/f");
          assertStored(SIZE);
          assertThat(extents()).hasSizeLessThan(16 * SCALE);
        });
  }

  @Test
  void packedFilesStaySharedAfterSmallWrites() throws Exception {
    run(
        "raft",
        () -> {
          int files = 20 * SCALE;
          for (int i = 0; i < files; i++) {
            append("/d/" + i, 20_000);
          }
          sleep(160); // The block floor passes the files.
          assertThat(namespace().rowsAfter(0, files)).hasSizeLessThan(files);
          new Snapshots(client).create("/d", "s");
          for (int i = 0; i < files; i++) {
            expected.put(Snapshots.path("/d", "s") + "/" + i, expected.get("/d/" + i).clone());
            write("/d/" + i, 10, List.of(5000, 10_000, 15_000));
          }
          assertStored(20_030L * files);
          assertThat(heldBytes()).isEqualTo(30L * files);
        });
  }

  private void run(String profile, Action action) throws Exception {
    Map<String, String> settings =
        new TreeMap<>(Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_GRACE_S", "120"));
    if (profile.equals("large")) {
      settings.put("SANDSTORE_BLOCK_SEGMENT_MB", "8");
    }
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

  private void snapshot(int round) throws IOException {
    new Snapshots(client).create("/d", "s" + round);
    expected.put(Snapshots.path("/d", "s" + round) + "/f", expected.get(FILE).clone());
  }

  private void append(String path, int length) throws IOException {
    byte[] before = expected.getOrDefault(path, new byte[0]);
    expected.put(path, Arrays.copyOf(before, before.length + length));
    write(path, length, List.of(before.length));
  }

  private void overwritePages(int count) throws IOException, InterruptedException {
    List<Integer> offsets = new ArrayList<>();
    random.ints(0, SIZE / PAGE).distinct().limit(count).forEach(page -> offsets.add(page * PAGE));
    write(FILE, PAGE, offsets);
    sleep(3);
  }

  private void write(String path, int length, List<Integer> offsets) throws IOException {
    try (SandFile file = client.open(path, CREATE, 0644)) {
      for (int offset : offsets) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        file.write(ByteBuffer.wrap(bytes), offset);
        System.arraycopy(bytes, 0, expected.get(path), offset, length);
      }
    }
  }

  /** Waits for the rewrites, and checks the bound of compaction and the contents of all files. */
  private void assertStored(long distinctBytes) throws IOException, InterruptedException {
    sleep(40);
    List<Catalog.Row> blocks = namespace().rowsAfter(0, Integer.MAX_VALUE);
    assertThat(blocks.stream().mapToLong(Catalog.Row::length).sum())
        .isBetween(distinctBytes, distinctBytes * 7 / 6 + (16 << 10));
    for (Map.Entry<String, byte[]> file : expected.entrySet()) {
      assertThat(Arrays.mismatch(client.readAll(file.getKey()), file.getValue()))
          .as("first wrong byte of %s", file.getKey())
          .isEqualTo(-1);
    }
  }

  private long heldBytes() throws IOException {
    return new Snapshots(client).held().bytes();
  }

  private List<Piece> extents() throws IOException, InterruptedException {
    long inode = client.stat(FILE).inode();
    return namespace().piecesFrom(inode, 0, inode + 1, Integer.MAX_VALUE);
  }

  private Namespace namespace() throws InterruptedException {
    return cluster.inspect(cluster.primary(host)).namespace();
  }

  private void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }
}

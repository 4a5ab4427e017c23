package io.sandstore.sim.blocks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.Host;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.namespace.Namespace;
import io.sandstore.replication.Catalog;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.KernelCalls;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Small blocks are packed once they are below the block floor, and no client can tell. */
class PackingTest {
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  /** The floor passes a block within this time, and the old copies are deleted. */
  private static final int FLOOR_SECONDS = 160;

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;

  private interface Action {
    void run() throws Exception;
  }

  private void run(String profile, Action action) throws Exception {
    Map<String, String> settings =
        new HashMap<>(Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_GRACE_S", "120"));
    if (profile.equals("flash")) {
      settings.put("SANDSTORE_BLOCK_SEGMENT_MB", "8");
    }
    cluster = new CalmCluster(settings);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          client = CalmCluster.client(host);
          action.run();
        });
  }

  private static String text(int file, int length) {
    return "%04d".formatted(file).repeat(length / 4);
  }

  private void write(String path, String text) throws IOException {
    try (SandFile file = client.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  private void writeFiles(String directory, int count, int length) throws IOException {
    client.mkdirs(directory);
    for (int i = 0; i < count; i++) {
      write(directory + "/" + i, text(i, length));
    }
  }

  private void verifyFiles(String directory, int from, int end, int length) throws IOException {
    for (int i = from; i < end; i++) {
      assertThat(new String(client.readAll(directory + "/" + i), UTF_8)).isEqualTo(text(i, length));
    }
  }

  private void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  private List<Catalog.Row> rows() throws InterruptedException {
    Namespace namespace = cluster.inspect(cluster.primary(host)).namespace();
    return namespace.rowsAfter(0, Integer.MAX_VALUE);
  }

  private List<Integer> lengths() throws InterruptedException {
    return rows().stream().map(Catalog.Row::length).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "chain"})
  void oldSmallBlocksArePackedAndLargeOnesStay(String profile) throws Exception {
    run(
        profile,
        () -> {
          writeFiles("/small", 60, 20_000);
          writeFiles("/large", 1, 64 << 10);
          sleep(60);
          assertThat(rows()).as("above the floor").hasSize(61);
          sleep(FLOOR_SECONDS - 60);
          // 52 fill a pack, and 8 are too few for another.
          assertThat(lengths()).hasSize(10).contains(64 << 10, 52 * 20_000);
          assertThat(cluster.inspections()).allMatch(node -> node.blocks().health().blocks() == 10);
          verifyFiles("/small", 0, 60, 20_000);
        });
  }

  @Test
  void packingWaitsForANodeThatIsDown() throws Exception {
    run(
        "raft",
        () -> {
          writeFiles("/small", 20, 20_000);
          String primary = cluster.primary(host);
          String down =
              cluster.names().stream()
                  .filter(name -> !name.equals(primary))
                  .findFirst()
                  .orElseThrow();
          cluster.kill(down);
          sleep(FLOOR_SECONDS);
          assertThat(rows()).hasSize(20);
          cluster.start(down);
          sleep(FLOOR_SECONDS);
          assertThat(rows()).hasSize(1);
        });
  }

  @Test
  void aSmallPackIsNotPackedAgain() throws Exception {
    run(
        "raft",
        () -> {
          writeFiles("/first", 16, 4);
          sleep(FLOOR_SECONDS);
          List<Catalog.Row> first = rows();
          assertThat(first).hasSize(1);
          writeFiles("/second", 20, 4);
          sleep(FLOOR_SECONDS);
          assertThat(rows()).hasSize(2).containsAll(first);
        });
  }

  @Test
  void cacheFilesAreNotPackedUnlessPinned() throws Exception {
    run(
        "raft",
        () -> {
          writeFiles("/cache/deep", 20, 100);
          writeFiles("/cache/pinned", 20, 8);
          client.xattrs("/cache").set(CacheFiles.MARK, new byte[0]);
          client.xattrs("/cache/pinned").set(CacheFiles.MARK, "pin".getBytes(UTF_8));
          sleep(FLOOR_SECONDS);
          assertThat(lengths()).hasSize(21).containsOnly(100, 20 * 8);
        });
  }

  @Test
  void snapshotsAndClonesKeepSharingTheirBytes() throws Exception {
    run(
        "raft",
        () -> {
          Workspaces workspaces = new Workspaces(client);
          writeFiles("/src", 20, 100);
          new Snapshots(client).create("/src", "s");
          client.unlink("/src/0"); // Only the snapshot keeps its block.
          workspaces.clone("/src", "/clone");
          String version = workspaces.version("/src");
          sleep(FLOOR_SECONDS);
          assertThat(lengths()).containsExactly(20 * 100);
          assertThat(workspaces.version("/src")).isEqualTo(version);
          assertThat(workspaces.diff("/src", "/clone")).isEmpty();
          assertThat(workspaces.diff(Snapshots.path("/src", "s"), "/src")).hasSize(1);
          verifyFiles(Snapshots.path("/src", "s"), 0, 20, 100);
          verifyFiles("/clone", 1, 20, 100);
        });
  }

  @Test
  void readersWithLeasesContinueAndSeeTheSameAttributes() throws Exception {
    run(
        "read",
        () -> {
          int length = 4000;
          writeFiles("/d", 20, length);
          var before = client.stat("/d/3");
          SandstoreClient other = CalmCluster.client(cluster.begin("mount"));
          InodeCache cache = InodeCache.enable(other, InodeCache.Listener.NONE);
          KernelCalls mount =
              new KernelCalls(cache, other.as(Identity.of(0, 0)), client.stat("/d").inode());
          mount.list("");
          try (SandFile open = client.open("/d/3", Set.of(OpenFlag.O_RDONLY), 0)) {
            for (int second = 0; second < FLOOR_SECONDS; second += 2) {
              ByteBuffer bytes = ByteBuffer.allocate(length);
              open.read(bytes, 0);
              assertThat(new String(bytes.array(), UTF_8)).isEqualTo(text(3, length));
              assertThat(mount.read("" + second % 20)).isEqualTo(text(second % 20, length));
              sleep(2);
            }
          }
          assertThat(rows()).hasSize(1);
          assertThat(client.stat("/d/3")).isEqualTo(before);
        });
  }

  @Test
  void aLostBlockKeepsNoOtherFromBeingPacked() throws Exception {
    run(
        "raft",
        () -> {
          writeFiles("/lost", 1, 8);
          sleep(1);
          cluster.names().forEach(name -> assertThat(cluster.disk(name).lose("blocks/")).isTrue());
          writeFiles("/d", 16, 100);
          sleep(FLOOR_SECONDS);
          assertThat(lengths()).containsExactly(8, 1600);
        });
  }
}

package io.sandstore.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalEtcd;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Upgrades real clusters of the previous release under load, and rolls them back. A failed test
 * keeps its directory, which has the output of every process.
 */
@Tag("long")
@Tag("upgrade")
class RollingUpgradeTest {

  private enum Stage {
    UPGRADED,
    ROLLED_BACK,
    FINALIZED
  }

  private static final int PREVIOUS_LEVEL = FeatureLevel.FLOOR.number();

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path directory;

  private final Release old = Release.previous();
  private final List<Load> loads = new ArrayList<>();

  /** The file has too many extents for a directory lease to include its layout. */
  @Test
  void leasedReadsAreCurrentUnderAnOldAndANewPrimary() throws Exception {
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "read")) {
      cluster.startAll(old);
      cluster.replace("node-0", Release.CURRENT);
      try (SandstoreClient reader =
              SandstoreClient.connect(cluster.environmentOf("admin").get("SANDSTORE_SEEDS"));
          SandFile written =
              cluster.client().open("/f", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644);
          SandFile held = reader.open("/f", Set.of(OpenFlag.O_RDONLY), 0)) {
        long offset = 0;
        for (String primary : List.of("node-1", "node-0", "node-2", "node-0")) {
          cluster.makePrimary(primary);
          for (byte value = 1; value <= 10; value++, offset += 100_000) {
            written.write(ByteBuffer.wrap(new byte[] {value}), offset);
            written.fsync();
            try (SandFile opened = reader.open("/f", Set.of(OpenFlag.O_RDONLY), 0)) {
              for (SandFile file : List.of(held, opened)) {
                ByteBuffer into = ByteBuffer.allocate(1);
                file.read(into, offset);
                assertThat(into.get(0)).isEqualTo(value);
              }
            }
          }
        }
      }
      Load.spawnProgram(cluster, old, "files").awaitSuccess();
      verifyFiles(cluster.client());
      Path copy = directory.resolve("copy");
      cluster.run(old, "get", "/f", copy.toString());
      assertThat(copy).hasBinaryContent(cluster.client().readAll("/f"));
    }
  }

  /**
   * The previous release runs on data of the one before it, and has not finalized. The first new
   * node raises the level to that of the previous release, which can therefore return.
   */
  @ParameterizedTest
  @ValueSource(strings = {"0.4.0-raft", "0.5.0-large-level-11"})
  void unfinalizedClusterRisesOneLevelAndCanStillRollBack(String name) throws Exception {
    Recording recording = Recording.extract(name, directory);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, recording.profile())) {
      cluster.startAll(old);
      List<Long> members = cluster.memberIds();
      assertThat(cluster.level()).isEqualTo(recording.level()).isLessThan(PREVIOUS_LEVEL);
      Load load = startLoad(cluster, old);
      for (Release release : List.of(Release.CURRENT, old)) {
        for (String node : cluster.names()) {
          cluster.replace(node, release);
          assertThat(cluster.level()).isEqualTo(PREVIOUS_LEVEL);
          load.awaitProgress();
        }
        assertThat(ClusterListing.of(cluster.client(), recording.listedAt()))
            .isEqualTo(recording.listing());
      }
      load.stop();
      load.verify();
      recording.load().verify(cluster.client(), 1);
      assertThat(cluster.memberIds()).as("no node discarded its log").isEqualTo(members);
    }
  }

  /** The data is only in memory, so each new node must copy it from the other release. */
  @Test
  void chainKeepsItsDataThroughUpgradeAndRollback() throws Exception {
    LocalEtcd etcd = new LocalEtcd(directory.resolve("etcd"), "127.0.0.1");
    etcd.start();
    try (MixedCluster cluster = MixedCluster.ofChain(directory, etcd)) {
      cluster.startAll(old);
      Load.spawnProgram(cluster, old, "files", "posix").awaitSuccess();
      Map<String, String> data = TreeListing.of(cluster.client(), "/data");
      Load load = startLoad(cluster, old);
      for (Release release : List.of(Release.CURRENT, old)) {
        for (String node : cluster.names()) {
          cluster.replace(node, release);
          load.awaitProgress();
        }
        assertThat(TreeListing.of(cluster.client(), "/data")).isEqualTo(data);
      }
      load.stop();
      load.verify();
      assertThat(cluster.level()).isEqualTo(PREVIOUS_LEVEL);
    } finally {
      etcd.stop();
    }
  }

  /** The profile {@code raft} has its metadata on the heap. */
  @Test
  void finalizeRaisesTheLevelOnlyAfterEveryNodeIsUpgraded() throws Exception {
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "raft")) {
      cluster.startAll(old);
      Load.spawnProgram(cluster, old, "files", "posix", "accounts", "snapshots").awaitSuccess();
      Map<String, String> data = TreeListing.of(cluster.client(), "/data");
      roll(cluster, Release.CURRENT, old);
      cluster.takeSnapshots();

      cluster.replaceAfterCompaction("node-2", old);
      cluster.makePrimary("node-2");
      assertThat(TreeListing.of(cluster.client(), "/data")).isEqualTo(data);
      cluster.makePrimary("node-0");
      assertThatThrownBy(cluster.client()::finalizeUpgrade).hasMessageContaining("node-2");
      assertThat(cluster.level()).isEqualTo(PREVIOUS_LEVEL);

      cluster.replace("node-2", Release.CURRENT);
      finalizeAndRestart(cluster);
      verifyOnEveryNode(cluster, data);
      cluster.run(old, "ls", "/data");
    }
  }

  /**
   * The profile {@code large} has its metadata on disk. One library client and one gateway of the
   * old release write from the first stage until after the last.
   */
  @Test
  void stateOfAReleaseSurvivesUpgradeRollbackAndFinalization() throws Exception {
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "large")) {
      cluster.enableTls(old);
      cluster.startAll(old);
      List<Long> members = cluster.memberIds();
      writePosixDataAndUser(cluster, old);
      List<Account> users = new AccountBook(cluster.client()).list(Account.KindCase.USER);
      SnapshotsAndQuotas workspaces = new SnapshotsAndQuotas(cluster, old);
      CsiVolumes volumes = new CsiVolumes(cluster, old, directory);
      BackupHistory backups = new BackupHistory(cluster, old, directory.resolve("backups"));
      Map<String, String> data = TreeListing.of(cluster.client(), "/data");
      Load oldClient = new Load(cluster, old, "/throughout", Duration.ofSeconds(1));

      try (S3Gateway oldGateway = new S3Gateway(cluster, old, directory);
          S3Load s3Load = new S3Load(cluster, oldGateway)) {
        oldGateway.putObjects();
        oldGateway.putSettings();
        List<String> objects = oldGateway.verifyObjects();

        for (Stage stage : Stage.values()) {
          System.out.println(stage);
          workspaces.recordUsage();
          Release release = stage == Stage.ROLLED_BACK ? old : Release.CURRENT;
          if (stage == Stage.FINALIZED) {
            for (String node : cluster.names()) {
              cluster.replace(node, release);
            }
            finalizeAndRestart(cluster);
          } else {
            roll(cluster, release, stage == Stage.ROLLED_BACK ? Release.CURRENT : old);
            assertThat(cluster.level()).isEqualTo(PREVIOUS_LEVEL);
          }
          oldClient.awaitProgress();
          s3Load.awaitProgress();

          verifyOnEveryNode(cluster, data);
          assertThat(new AccountBook(cluster.client()).list(Account.KindCase.USER))
              .isEqualTo(users);
          verifyRightsOfUser(cluster, old);
          workspaces.verifyAndExtend(release);
          volumes.verifyAndExpand(release);
          backups.extend(release);
          try (S3Gateway restarted = new S3Gateway(cluster, release, directory)) {
            for (S3Gateway gateway : List.of(oldGateway, restarted)) {
              assertThat(gateway.verifyObjects()).isEqualTo(objects);
              gateway.verifySettings();
            }
          }
        }

        workspaces.recordUsage();
        workspaces.verifyAndExtend(old);
        backups.extend(old);
        oldClient.stop();
        oldClient.verify();
        s3Load.stop();
        s3Load.verify(oldGateway);
        try (S3Gateway newGateway = new S3Gateway(cluster, Release.CURRENT, directory)) {
          s3Load.verify(newGateway);
        }
      }
      assertThat(cluster.memberIds()).as("no node discarded its log").isEqualTo(members);
      backups.verifyAll(Release.CURRENT);
      workspaces.promoteAndRestore();
      verifyFiles(cluster.client());
      verifyRightsOfUser(cluster, old);
    }
  }

  /**
   * Finalizes, and restarts a node from a snapshot of the new level, while an old client writes.
   */
  private void finalizeAndRestart(MixedCluster cluster) throws Exception {
    Load load = startLoad(cluster, old);
    cluster.run(Release.CURRENT, "finalize");
    assertThat(cluster.level()).isEqualTo(FeatureLevel.newest().number());
    cluster.takeSnapshots();
    cluster.replace(cluster.names().getLast(), Release.CURRENT);
    load.awaitProgress();
    load.stop();
  }

  private Load startLoad(MixedCluster cluster, Release client) throws Exception {
    Load load = new Load(cluster, client, "/load-" + loads.size(), Duration.ofMillis(250));
    loads.add(load);
    return load;
  }

  /**
   * Replaces all nodes, one at a time, while a client writes. The first node installs a snapshot of
   * the other release, and then leads the nodes that still run that release.
   */
  private void roll(MixedCluster cluster, Release nodes, Release client) throws Exception {
    List<Long> members = cluster.memberIds();
    Load load = startLoad(cluster, client);
    List<String> names = cluster.names();
    cluster.replaceAfterCompaction(names.getFirst(), nodes);
    load.awaitProgress();
    cluster.makePrimary(names.getFirst());
    load.awaitProgress();
    for (String name : names.subList(1, names.size())) {
      cluster.replace(name, nodes);
      load.awaitProgress();
    }
    load.stop();
    assertThat(cluster.memberIds()).as("no node discarded its log").isEqualTo(members);
  }

  private void verifyOnEveryNode(MixedCluster cluster, Map<String, String> data) throws Exception {
    for (String name : cluster.names()) {
      cluster.makePrimary(name);
      assertThat(TreeListing.of(cluster.client(), "/data")).as(name).isEqualTo(data);
      verifyFiles(cluster.client());
      for (Load load : loads) {
        load.verify();
      }
    }
  }

  private static void verifyFiles(SandstoreClient client) throws IOException {
    for (Map.Entry<String, Integer> file : ClientProgram.FILES.entrySet()) {
      byte[] expected = ClientProgram.content(file.getKey(), file.getValue());
      assertThat(Arrays.mismatch(TreeListing.read(client, file.getKey()), expected))
          .as("first wrong byte of %s", file.getKey())
          .isEqualTo(-1);
    }
  }

  private static void writePosixDataAndUser(MixedCluster cluster, Release release)
      throws Exception {
    Load.spawnProgram(cluster, release, "files", "posix").awaitSuccess();
    cluster.run(release, "user", "add", "ann", "--uid", "1001", "--tree", "/data=reader");
    SandstoreClient client = cluster.client();
    verifyFiles(client);
    assertThat(client.stat("/data/hard-link").inode())
        .isEqualTo(client.stat("/data/a/blocks").inode());
    assertThat(client.xattrs("/data/small").get("user.colour")).asString(UTF_8).isEqualTo("blue");
  }

  /** The user may read {@code /data} and nothing else, with the command line of a release. */
  private static void verifyRightsOfUser(MixedCluster cluster, Release release) throws Exception {
    Map<String, String> ann = cluster.environmentOf("ann");
    assertThat(cluster.spawn("ls", release.command(ann, "ls", "/data")).awaitSuccess())
        .contains("hard-link");
    Child denied = cluster.spawn("ls", release.command(ann, "ls", "/" + S3Gateway.BUCKET));
    assertThat(denied.awaitExit()).as("EX_NOPERM: %s", denied.output()).isEqualTo(77);
  }
}

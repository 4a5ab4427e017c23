package io.sandstore.integration.upgrade;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.wire.Account;
import io.sandstore.wire.NodeStatus;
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
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.model.S3Object;

/**
 * Upgrades real clusters of earlier releases under load, and rolls them back. A failed test keeps
 * its directory, which has the output of every process.
 */
@Tag("long")
@Tag("upgrade")
class RollingUpgradeTest {

  private enum Stage {
    UPGRADED,
    ROLLED_BACK,
    FINALIZED
  }

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path directory;

  private final List<Load> loads = new ArrayList<>();

  @Test
  void clusterOfRelease010KeepsItsDataThroughUpgradeSnapshotAndRollback() throws Exception {
    Release old = Release.of("0.1.0");
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "raft")) {
      cluster.startAll(old);
      Load.spawnProgram(cluster, old, "files").awaitSuccess();
      verifyFiles(cluster.client());
      Map<String, String> data = TreeListing.of(cluster.client(), "/data", false);
      cluster.takeSnapshots();

      roll(cluster, Release.CURRENT, old);
      assertThat(cluster.statuses().values())
          .allMatch(node -> node.getFeatureLevel() == 0 && node.getKnownLevel() > 0);
      verifyOnEveryNode(cluster, data, false);
      cluster.takeSnapshots();

      roll(cluster, old, Release.CURRENT);
      assertThat(cluster.statuses().values()).allMatch(node -> node.getKnownLevel() == 0);
      verifyOnEveryNode(cluster, data, false);
    }
  }

  /** The file has too many extents for a directory lease to include its layout. */
  @ParameterizedTest
  @ValueSource(strings = {"0.2.0", "0.3.0", "0.4.0", "0.5.0"})
  void leasedReadsAreCurrentUnderAnOldAndANewPrimary(String version) throws Exception {
    Release old = Release.of(version);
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

  /** Release 0.2.0 wrote version 3 of the snapshot at level 0, where release 0.1.0 needs 2. */
  @Test
  void snapshotsThatRelease020WroteAtLevelZeroOpenAndAreReplacedByOnesThat010Reads()
      throws Exception {
    Release first = Release.of("0.1.0");
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "raft")) {
      cluster.startAll(first);
      Load.spawnProgram(cluster, first, "files").awaitSuccess();
      Map<String, String> data = TreeListing.of(cluster.client(), "/data", false);
      List<Long> members = cluster.memberIds();

      for (Release release : List.of(Release.of("0.2.0"), Release.CURRENT, first)) {
        cluster.restartAll(release);
        assertThat(cluster.memberIds()).isEqualTo(members);
        assertThat(TreeListing.of(cluster.client(), "/data", false)).isEqualTo(data);
        cluster.takeSnapshots();
      }
    }
  }

  @ParameterizedTest
  @CsvSource({"0.2.0,raft", "0.2.0,flash", "0.3.0,raft", "0.4.0,raft", "0.5.0,raft"})
  void tlsClusterKeepsItsDataThroughUpgradeSnapshotAndRollback(String version, String profile)
      throws Exception {
    Release old = Release.of(version);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, profile)) {
      cluster.enableTls(old);
      cluster.startAll(old);
      SandstoreClient client = cluster.client();
      writePosixDataAndUser(cluster, old);
      Map<String, String> data = TreeListing.of(client, "/data", true);
      List<Account> users = new AccountBook(client).list(Account.KindCase.USER);
      int level = cluster.statuses().get("node-0").getFeatureLevel();

      try (S3Gateway oldGateway = new S3Gateway(cluster, old, directory)) {
        oldGateway.putObjects();
        List<S3Object> objects = oldGateway.verifyObjects();
        Map<String, String> bucket = TreeListing.of(client, "/" + S3Gateway.BUCKET, true);
        String backup = directory.resolve("backup").toString();
        cluster.run(old, "backup", "/", backup);
        cluster.takeSnapshots();

        roll(cluster, Release.CURRENT, old);
        verifyOnEveryNode(cluster, data, true);
        assertThat(new AccountBook(client).list(Account.KindCase.USER)).isEqualTo(users);
        verifyRightsOfUser(cluster, old);
        assertThat(oldGateway.verifyObjects()).isEqualTo(objects);
        try (S3Gateway newGateway = new S3Gateway(cluster, Release.CURRENT, directory)) {
          assertThat(newGateway.verifyObjects()).isEqualTo(objects);
        }
        cluster.run(Release.CURRENT, "restore", backup, "/restored");
        assertThat(TreeListing.of(client, "/restored/data", true)).isEqualTo(data);
        assertThat(TreeListing.of(client, "/restored/" + S3Gateway.BUCKET, true)).isEqualTo(bucket);
        cluster.takeSnapshots();
        assertThat(cluster.statuses().values())
            .extracting(NodeStatus::getFeatureLevel)
            .containsOnly(level);

        roll(cluster, old, Release.CURRENT);
        verifyOnEveryNode(cluster, data, true);
        assertThat(TreeListing.of(client, "/restored/data", true)).isEqualTo(data);
        assertThat(new AccountBook(client).list(Account.KindCase.USER)).isEqualTo(users);
        verifyRightsOfUser(cluster, old);
        assertThat(oldGateway.verifyObjects()).isEqualTo(objects);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"0.2.0", "0.3.0", "0.4.0", "0.5.0"})
  void finalizeRaisesTheLevelOnlyAfterEveryNodeIsUpgraded(String version) throws Exception {
    Release old = Release.of(version);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, "raft")) {
      cluster.startAll(old);
      Load.spawnProgram(cluster, old, "files").awaitSuccess();
      Map<String, String> data = TreeListing.of(cluster.client(), "/data", false);

      cluster.replace("node-0", Release.CURRENT);
      cluster.replace("node-1", Release.CURRENT);
      cluster.makePrimary("node-0");
      assertThatThrownBy(cluster.client()::finalizeUpgrade).hasMessageContaining("node-2");

      cluster.replace("node-2", Release.CURRENT);
      cluster.run(Release.CURRENT, "finalize");
      cluster.takeSnapshots();
      cluster.restartAll(Release.CURRENT);
      assertThat(cluster.statuses().values())
          .allMatch(node -> node.getFeatureLevel() == node.getKnownLevel());
      assertThat(TreeListing.of(cluster.client(), "/data", false)).isEqualTo(data);
      cluster.run(old, "ls", "/data");
    }
  }

  /**
   * The profile {@code raft} has its metadata on the heap, and {@code large} on disk. One library
   * client and one gateway of the old release write from the first stage until after the last.
   */
  @ParameterizedTest
  @CsvSource({
    "0.3.0,10,raft",
    "0.3.0,10,large",
    "0.4.0,11,raft",
    "0.4.0,11,large",
    "0.5.0,12,raft",
    "0.5.0,12,large"
  })
  void stateOfAReleaseSurvivesUpgradeRollbackAndFinalization(
      String version, int level, String profile) throws Exception {
    Release old = Release.of(version);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, profile)) {
      cluster.enableTls(old);
      cluster.startAll(old);
      List<Long> members = cluster.memberIds();
      writePosixDataAndUser(cluster, old);
      SnapshotsAndQuotas workspaces = new SnapshotsAndQuotas(cluster, old);
      CsiVolumes volumes = new CsiVolumes(cluster, old, directory);
      BackupHistory backups = new BackupHistory(cluster, old, directory.resolve("backups"));
      Map<String, String> data = TreeListing.of(cluster.client(), "/data", true);
      Load oldClient = new Load(cluster, old, "/throughout", Duration.ofSeconds(1));

      try (S3Gateway oldGateway = new S3Gateway(cluster, old, directory);
          S3Load s3Load = new S3Load(cluster, oldGateway)) {
        oldGateway.putObjects();
        oldGateway.putSettings();
        List<S3Object> objects = oldGateway.verifyObjects();

        for (Stage stage : Stage.values()) {
          System.out.println(profile + ": " + stage);
          Release release = stage == Stage.ROLLED_BACK ? old : Release.CURRENT;
          roll(cluster, release, stage == Stage.ROLLED_BACK ? Release.CURRENT : old);
          if (stage == Stage.FINALIZED) {
            finalizeAndRestart(cluster, old);
          }
          assertThat(cluster.statuses().values())
              .extracting(NodeStatus::getFeatureLevel)
              .containsOnly(stage == Stage.FINALIZED ? FeatureLevel.newest().number() : level);
          oldClient.awaitProgress();
          s3Load.awaitProgress();

          verifyOnEveryNode(cluster, data, true);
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

        workspaces.verifyAndExtend(old);
        backups.extend(old);
        oldClient.stop();
        loads.add(oldClient);
        s3Load.stop();
        s3Load.verify(oldGateway);
        cluster.restartAll(Release.CURRENT);
        verifyOnEveryNode(cluster, data, true);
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

  /** Finalizes and restarts each node from a snapshot of the new level, while a client writes. */
  private void finalizeAndRestart(MixedCluster cluster, Release client) throws Exception {
    Load load = startLoad(cluster, client);
    cluster.run(Release.CURRENT, "finalize");
    load.awaitProgress();
    cluster.takeSnapshots();
    for (String name : cluster.names()) {
      cluster.replace(name, Release.CURRENT);
      load.awaitProgress();
    }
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

  private void verifyOnEveryNode(MixedCluster cluster, Map<String, String> data, boolean withXattrs)
      throws Exception {
    for (String name : cluster.names()) {
      cluster.makePrimary(name);
      assertThat(TreeListing.of(cluster.client(), "/data", withXattrs)).as(name).isEqualTo(data);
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
    Load.spawnProgram(cluster, release, "files").awaitSuccess();
    Load.spawnProgram(cluster, release, "posix").awaitSuccess();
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

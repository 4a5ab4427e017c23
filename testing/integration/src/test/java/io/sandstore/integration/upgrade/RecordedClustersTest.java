package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.upgrade.Recording.Role;
import io.sandstore.namespace.FeatureLevel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Starts this build on the data directories of released versions, which {@link Recorder} killed
 * under load. The gate runs a sample. The property {@code recordings} selects others by a regular
 * expression. A failed test keeps its directory, which has the output of every process.
 */
@Tag("slow")
@Tag("upgrade")
class RecordedClustersTest {

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path directory;

  private static List<String> selected(String sample) throws IOException {
    String pattern = System.getProperty("recordings", sample);
    return Recording.names().stream().filter(name -> name.matches(pattern)).toList();
  }

  static List<String> withAllNodes() throws IOException {
    return selected("0.3.0-large");
  }

  /** The role of the missing node rotates, starting with the one that has uncommitted entries. */
  static Stream<Arguments> withMissingNode() throws IOException {
    List<Role> roles = List.of(Role.PRIMARY, Role.FOLLOWER, Role.LAGGING);
    List<String> names = Recording.names();
    return selected("0.1.0-raft").stream()
        .map(name -> Arguments.of(name, roles.get(names.indexOf(name) % roles.size())));
  }

  @ParameterizedTest
  @MethodSource("withAllNodes")
  void clusterOpensWithAllItsDataAndItsBackupRestores(String name) throws Exception {
    Recording recording = Recording.extract(name, directory);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, recording.profile())) {
      cluster.startAll(Release.CURRENT);
      verifyAcknowledged(cluster, recording);
      if (!recording.objects().isEmpty()) {
        verifyBucket(cluster, recording);
      }
      if (recording.hasVolume()) {
        CsiVolumes.verifyRecorded(cluster, directory);
      }
      if (Files.exists(directory.resolve(Recording.BACKUP))) {
        verifyBackup(cluster, recording);
      }
      if (recording.listedAt() >= ClusterListing.SNAPSHOTS_LEVEL) {
        promoteCloneAndRestoreSnapshot(cluster);
      }
      verifyNodes(cluster, recording);
    }
  }

  @ParameterizedTest
  @MethodSource("withMissingNode")
  void twoNodesServeAllDataAndTheThirdJoinsLater(String name, Role missing) throws Exception {
    Recording recording = Recording.extract(name, directory);
    try (MixedCluster cluster = MixedCluster.ofThree(directory, recording.profile())) {
      cluster.startAllExcept(recording.nodes().get(missing).name(), Release.CURRENT);
      verifyAcknowledged(cluster, recording);
      byte[] content = ClientProgram.content("/new", 300_000);
      TestCluster.write(cluster.client(), "/new", content);

      cluster.startAll(Release.CURRENT);
      verifyNodes(cluster, recording);
      assertThat(cluster.client().readAll("/new")).isEqualTo(content);
    }
  }

  private static void verifyAcknowledged(MixedCluster cluster, Recording recording)
      throws Exception {
    assertThat(cluster.level()).isEqualTo(Math.max(recording.level(), FeatureLevel.FLOOR.number()));
    assertThat(ClusterListing.of(cluster.client(), recording.listedAt()))
        .containsExactlyInAnyOrderEntriesOf(recording.listing());
    recording.load().verify(cluster.client(), 1);
  }

  /** Checks that no node discarded its log, that all agree, and that every replica is intact. */
  private static void verifyNodes(MixedCluster cluster, Recording recording) throws Exception {
    assertThat(cluster.memberIds())
        .containsExactlyInAnyOrderElementsOf(
            recording.nodes().values().stream().map(Recording.Node::memberId).toList());
    cluster.run(Release.CURRENT, "fsck", "--read", "--quiet");
  }

  private void verifyBucket(MixedCluster cluster, Recording recording) throws Exception {
    try (S3Gateway gateway = new S3Gateway(cluster, Release.CURRENT, directory)) {
      assertThat(gateway.verifyObjects()).isEqualTo(recording.objects());
      if (recording.listedAt() >= ClusterListing.SNAPSHOTS_LEVEL) {
        gateway.verifySettings();
      }
    }
  }

  private void verifyBackup(MixedCluster cluster, Recording recording) throws Exception {
    String backup = directory.resolve(Recording.BACKUP).toString();
    cluster.run(Release.CURRENT, "restore", backup, "/restored");
    Map<String, String> files = new TreeMap<>(recording.listing());
    files.keySet().removeIf(key -> !key.startsWith("/"));
    assertThat(ClusterListing.files(cluster.client(), "/restored", recording.listedAt()))
        .containsExactlyInAnyOrderEntriesOf(files);
  }

  private static void promoteCloneAndRestoreSnapshot(MixedCluster cluster) throws Exception {
    SandstoreClient client = cluster.client();
    byte[] added = client.readAll("/draft/new");
    cluster.run(Release.CURRENT, "promote", "/draft");
    assertThat(client.readAll("/data/new")).isEqualTo(added);
    new Snapshots(client).restore("/data", "first");
    assertThat(TreeListing.of(client, "/data").keySet())
        .isEqualTo(TreeListing.of(client, Snapshots.path("/data", "first")).keySet());
    assertThat(client.readAll("/data/deleted"))
        .isEqualTo(ClientProgram.content("/data/deleted", 300_000));
  }
}

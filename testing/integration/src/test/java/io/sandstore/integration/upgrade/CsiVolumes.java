package io.sandstore.integration.upgrade;

import static io.sandstore.integration.csi.CsiPlugin.volume;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.csi.CsiPlugin;
import io.sandstore.wire.csi.CapacityRange;
import io.sandstore.wire.csi.ControllerExpandVolumeRequest;
import io.sandstore.wire.csi.ControllerExpandVolumeResponse;
import io.sandstore.wire.csi.CreateSnapshotRequest;
import io.sandstore.wire.csi.CreateSnapshotResponse;
import io.sandstore.wire.csi.Reference;
import io.sandstore.wire.csi.VolumeContentSource;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** A CSI volume, its snapshot and a volume from that, managed by the controller of any release. */
final class CsiVolumes {

  private static final String VOLUMES = "/.csi/volumes";
  private static final String CLAIM = VOLUMES + "/claim";
  private static final String COPY = VOLUMES + "/copy";
  private static final long MIB = 1 << 20;

  private final MixedCluster cluster;
  private final SandstoreClient client;
  private final Path directory;
  private final Map<String, String> inVolume;

  private long capacity = MIB;

  CsiVolumes(MixedCluster cluster, Release release, Path directory) throws Exception {
    this.cluster = cluster;
    this.client = cluster.client();
    this.directory = directory;
    record(cluster, release, directory);
    inVolume = TreeListing.of(client, CLAIM);
    try (CsiPlugin plugin = start(cluster, release, directory)) {
      createCopy(cluster, plugin);
    }
  }

  /** Creates the volume and its snapshot, with the programs of a release only. */
  static void record(MixedCluster cluster, Release release, Path directory) throws Exception {
    try (CsiPlugin plugin = start(cluster, release, directory)) {
      plugin.create(volume("claim", MIB));
      cluster.put(release, CLAIM + "/before");
      plugin.call(
          "Controller/CreateSnapshot",
          CreateSnapshotRequest.newBuilder().setSourceVolumeId("claim").setName("monday"),
          CreateSnapshotResponse.getDefaultInstance());
      cluster.put(release, CLAIM + "/after");
    }
  }

  /** Checks that the current controller finds the volume and snapshot of {@link #record}. */
  static void verifyRecorded(MixedCluster cluster, Path directory) throws Exception {
    try (CsiPlugin plugin = start(cluster, Release.CURRENT, directory)) {
      assertThat(plugin.create(volume("claim", MIB)).getCapacityBytes()).isEqualTo(MIB);
      createCopy(cluster, plugin);
    }
  }

  /** Checks and expands the volume, and replaces the copy that the previous controller created. */
  void verifyAndExpand(Release release) throws Exception {
    assertThat(TreeListing.of(client, CLAIM)).isEqualTo(inVolume);
    verifyCopy(client);
    SnapshotsAndQuotas.assertOverQuota(client, CLAIM + "/after", capacity);
    try (CsiPlugin plugin = start(cluster, release, directory)) {
      assertThat(plugin.create(volume("claim", MIB)).getCapacityBytes()).isEqualTo(capacity);
      capacity += MIB;
      plugin.call(
          "Controller/ControllerExpandVolume",
          ControllerExpandVolumeRequest.newBuilder()
              .setVolumeId("claim")
              .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(capacity)),
          ControllerExpandVolumeResponse.getDefaultInstance());
      assertThat(new Quotas(client).at(CLAIM))
          .anyMatch(quota -> quota.bytesMax() == capacity && quota.filesMax() == Quotas.UNLIMITED);

      plugin.call("Controller/DeleteVolume", Reference.newBuilder().setId("copy"), CsiPlugin.EMPTY);
      assertThat(client.readdir(VOLUMES))
          .extracting(DirectoryPage.Entry::name)
          .containsExactly("claim");
      createCopy(cluster, plugin);
    }
  }

  private static void createCopy(MixedCluster cluster, CsiPlugin plugin) throws Exception {
    var source =
        VolumeContentSource.newBuilder().setSnapshot(Reference.newBuilder().setId("monday"));
    plugin.create(volume("copy", MIB).setVolumeContentSource(source));
    verifyCopy(cluster.client());
  }

  /** The snapshot has only the first of the volume's two files. */
  private static void verifyCopy(SandstoreClient client) throws Exception {
    Map<String, String> inSnapshot = TreeListing.of(client, CLAIM);
    assertThat(inSnapshot.remove("/after")).isNotNull();
    assertThat(TreeListing.of(client, COPY)).containsOnlyKeys("/before").isEqualTo(inSnapshot);
  }

  private static CsiPlugin start(MixedCluster cluster, Release release, Path directory)
      throws Exception {
    Path socket = Files.createTempDirectory(directory, "csi").resolve("csi.sock");
    return new CsiPlugin(
        socket, release.command(cluster.environmentOf("admin"), "csi", socket.toString()));
  }
}

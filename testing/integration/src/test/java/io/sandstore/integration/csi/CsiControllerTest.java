package io.sandstore.integration.csi;

import static io.sandstore.integration.csi.CsiPlugin.EMPTY;
import static io.sandstore.integration.csi.CsiPlugin.SHARED;
import static io.sandstore.integration.csi.CsiPlugin.assertFails;
import static io.sandstore.integration.csi.CsiPlugin.volume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.grpc.Status.Code;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.csi.Capabilities;
import io.sandstore.wire.csi.CapacityRange;
import io.sandstore.wire.csi.ControllerExpandVolumeRequest;
import io.sandstore.wire.csi.ControllerExpandVolumeResponse;
import io.sandstore.wire.csi.CreateSnapshotRequest;
import io.sandstore.wire.csi.CreateSnapshotResponse;
import io.sandstore.wire.csi.Empty;
import io.sandstore.wire.csi.GetPluginInfoResponse;
import io.sandstore.wire.csi.PluginInfo;
import io.sandstore.wire.csi.Reference;
import io.sandstore.wire.csi.RegistrationStatus;
import io.sandstore.wire.csi.Snapshot;
import io.sandstore.wire.csi.Volume;
import io.sandstore.wire.csi.VolumeContentSource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests the identity, registration and controller services through their sockets. */
@EnabledOnOs(OS.LINUX)
class CsiControllerTest {
  private static final String VOLUMES = "/.csi/volumes/";

  @TempDir(factory = ShortTempDir.class)
  static Path directory;

  private static TestCluster cluster;
  private static SandstoreClient client;
  private static CsiPlugin plugin;

  @BeforeAll
  static void start() throws Exception {
    cluster = new TestCluster(directory.resolve("cluster"), Map.of());
    client = cluster.client();
    plugin = new CsiPlugin(cluster, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster;
        var _ = plugin) {
      client.close();
    }
  }

  private static void write(String path, int bytes) throws IOException {
    TestCluster.write(client, VOLUMES + path, TestCluster.content(1, bytes));
  }

  private static void assertOverQuota(String path, int bytes) {
    assertThatThrownBy(() -> write(path, bytes))
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EDQUOT));
  }

  private static Reference.Builder id(String id) {
    return Reference.newBuilder().setId(id);
  }

  private static void delete(String kind, String id) {
    plugin.call("Controller/Delete" + kind, id(id), EMPTY);
  }

  private static long expand(String id, long bytes) {
    var request =
        ControllerExpandVolumeRequest.newBuilder()
            .setVolumeId(id)
            .setCapacityRange(CapacityRange.newBuilder().setRequiredBytes(bytes));
    return plugin
        .call(
            "Controller/ControllerExpandVolume",
            request,
            ControllerExpandVolumeResponse.getDefaultInstance())
        .getCapacityBytes();
  }

  private static Snapshot snapshot(String volume, String name) {
    var request = CreateSnapshotRequest.newBuilder().setSourceVolumeId(volume).setName(name);
    return plugin
        .call("Controller/CreateSnapshot", request, CreateSnapshotResponse.getDefaultInstance())
        .getSnapshot();
  }

  private static Volume restore(String snapshot, String name, long bytes) {
    return plugin.create(
        volume(name, bytes)
            .setVolumeContentSource(VolumeContentSource.newBuilder().setSnapshot(id(snapshot))));
  }

  private static Volume copy(String source, String name, long bytes) {
    return plugin.create(
        volume(name, bytes)
            .setVolumeContentSource(VolumeContentSource.newBuilder().setVolume(id(source))));
  }

  @Test
  void identityReportsTheNameAndCapabilities() {
    var info =
        plugin.call(
            "Identity/GetPluginInfo",
            Empty.newBuilder(),
            GetPluginInfoResponse.getDefaultInstance());
    assertThat(info.getName()).isEqualTo("csi.sandstore.io");
    assertThat(plugin.call("Identity/Probe", Empty.newBuilder(), EMPTY)).isEqualTo(EMPTY);
    var all =
        plugin.call(
            "Controller/ControllerGetCapabilities",
            Empty.newBuilder(),
            Capabilities.getDefaultInstance());
    assertThat(all.getCapabilitiesList())
        .extracting(it -> it.getService().getType())
        .containsExactly(1, 5, 7, 9);
  }

  @Test
  void rejectedRegistrationExitsAndRemovesTheSockets(
      @TempDir(factory = ShortTempDir.class) Path home) throws Exception {
    Path registry = home.resolve("registry.sock");
    String service = "pluginregistration.Registration/";
    try (var node =
        new CsiPlugin(cluster, home, "--node=a", "--mount=" + home, "--register=" + registry)) {
      node.awaitListening(registry);
      var info =
          node.call(
              registry, service + "GetInfo", Empty.newBuilder(), PluginInfo.getDefaultInstance());
      assertThat(info.getEndpoint()).isEqualTo(node.socket.toString());
      node.call(
          registry,
          service + "NotifyRegistrationStatus",
          RegistrationStatus.newBuilder().setError("too old"),
          EMPTY);
      assertThat(node.awaitFailure()).contains("the kubelet rejected the driver: too old");
      assertThat(registry).doesNotExist();
      assertThat(node.socket).doesNotExist();
    }
  }

  @Test
  void fileOrLiveSocketIsNotReplaced() throws Exception {
    Path file = Files.writeString(directory.resolve("file"), "data");
    assertThat(cluster.run("csi", file.toString()).err()).contains("is not a socket");
    assertThat(file).hasContent("data");
    assertThat(cluster.run("csi", plugin.socket.toString()).err()).contains("another process");
  }

  @Test
  void sizeIsEnforcedAndOnlyGrows() throws Exception {
    plugin.create(volume("sized", 1000));
    write("sized/a", 1000);
    assertOverQuota("sized/b", 1);
    assertThat(expand("sized", 2000)).isEqualTo(2000);
    assertThat(expand("sized", 1500)).isEqualTo(2000);
    assertThat(expand("sized", 0)).isEqualTo(2000);
    write("sized/b", 1000);
    assertOverQuota("sized/c", 1);
  }

  @Test
  void fileLimitSurvivesExpansion() throws Exception {
    plugin.create(volume("few", 1000).putParameters("maxFiles", "2"));
    expand("few", 2000);
    write("few/a", 0);
    assertOverQuota("few/b", 0);
  }

  @Test
  @Tag("long")
  @Tag("integration")
  void volumeOfMoreThan100000FilesIsSnapshottedRestoredAndDeleted() throws Exception {
    plugin.create(volume("many", 1000));
    client.mkdir(VOLUMES + "many/0", 0755);
    BatchWriter batch = new BatchWriter(client);
    for (int i = 0; i < 1000; i++) {
      batch.add(NewFile.of(VOLUMES + "many/0/" + i, new byte[0]));
    }
    batch.commit();
    for (int i = 1; i < 101; i++) {
      new Workspaces(client).clone(VOLUMES + "many/0", VOLUMES + "many/" + i);
    }

    snapshot("many", "of-many");
    var limited =
        volume("small", 1000)
            .putParameters("maxFiles", "100000")
            .setVolumeContentSource(VolumeContentSource.newBuilder().setSnapshot(id("of-many")));
    assertFails(Code.OUT_OF_RANGE, () -> plugin.create(limited));
    restore("of-many", "as-many", 1000);
    assertThat(new Quotas(client).at(VOLUMES + "as-many"))
        .extracting(Quotas.Quota::files, Quotas.Quota::filesMax)
        .containsExactly(tuple(1 + 101 * 1001L, Quotas.UNLIMITED));
    delete("Snapshot", "of-many");
    delete("Volume", "as-many");
    assertThat(client.readdir("/.csi/trash")).isEmpty();
  }

  @Test
  void repeatedCreateSucceedsOnlyIfCompatible() {
    Volume first = plugin.create(volume("twice", 0));
    assertThat(first.getCapacityBytes()).isEqualTo(1 << 30);
    assertThat(plugin.create(volume("twice", 0))).isEqualTo(first);
    assertFails(Code.ALREADY_EXISTS, () -> plugin.create(volume("twice", (1 << 30) + 1)));
    assertFails(Code.ALREADY_EXISTS, () -> copy("another", "twice", 0));
  }

  @Test
  void interruptedCreateIsUnusableUntilRepeated() throws Exception {
    client.mkdirs(VOLUMES + "half");
    assertFails(Code.FAILED_PRECONDITION, () -> snapshot("half", "of-half"));
    plugin.create(volume("half", 10));
    assertOverQuota("half/a", 11);
  }

  @Test
  void snapshotOutlivesItsVolume() throws Exception {
    plugin.create(volume("source", 1 << 20));
    write("source/a", 300_000);
    Snapshot taken = snapshot("source", "before");
    assertThat(taken.getSizeBytes()).isEqualTo(300_000);
    write("source/a", 5);
    delete("Volume", "source");
    assertThat(snapshot("source", "before")).isEqualTo(taken);
    assertFails(Code.ALREADY_EXISTS, () -> snapshot("another", "before"));

    assertFails(Code.OUT_OF_RANGE, () -> restore("before", "restored", 299_999));
    Volume restored = restore("before", "restored", 300_000);
    delete("Snapshot", "before");
    delete("Snapshot", "before");
    assertThat(restore("before", "restored", 300_000)).isEqualTo(restored);
    assertFails(Code.NOT_FOUND, () -> restore("before", "late", 300_000));
    assertThat(client.readAll(VOLUMES + "restored/a")).isEqualTo(TestCluster.content(1, 300_000));
    assertThat(client.stat(VOLUMES + "restored").mode()).as("for any pod's user").isEqualTo(0777);
    assertOverQuota("restored/b", 1);
  }

  @Test
  void cloneIsIndependentAndHasItsOwnQuota() throws Exception {
    plugin.create(volume("original", 100));
    write("original/a", 100);
    assertThat(copy("original", "copy", 200).getContentSource().getVolume().getId())
        .isEqualTo("original");
    assertThat(client.readAll(VOLUMES + "copy/a")).isEqualTo(TestCluster.content(1, 100));
    write("copy/a", 200);
    assertOverQuota("copy/b", 1);
    delete("Volume", "copy");
    assertThat(client.readAll(VOLUMES + "original/a")).hasSize(100);
  }

  @Test
  void deleteRemovesTheQuotaAndFollowsNoLink() throws Exception {
    plugin.create(volume("gone", 1000));
    client.mkdirs("/linked/child");
    client.mkdirs(VOLUMES + "gone/.snapshots/ordinary");
    client.symlink("/linked", VOLUMES + "gone/link");
    delete("Volume", "gone");
    delete("Volume", "gone");
    assertFails(Code.NOT_FOUND, () -> expand("gone", 2000));
    assertThat(client.readdir("/.csi/trash")).isEmpty();
    assertThat(client.readdir("/linked")).hasSize(1);
    assertThat(new Quotas(client).list()).noneMatch(quota -> quota.path().endsWith("/gone"));
  }

  @Test
  void volumeWithAnAdministratorsSnapshotIsNotDeleted() throws Exception {
    plugin.create(volume("held", 100));
    write("held/a", 10);
    client.mkdirs(VOLUMES + "held/db");
    new Snapshots(client).create(VOLUMES + "held/db", "daily");
    assertFails(Code.FAILED_PRECONDITION, () -> delete("Volume", "held"));
    assertThat(client.readAll(VOLUMES + "held/a")).hasSize(10);
  }

  @Test
  void deletingAVolumeEndsItsSchedules() throws Exception {
    plugin.create(volume("scheduled", 100));
    client.mkdirs(VOLUMES + "scheduled/db");
    Schedules schedules = new Schedules(client);
    for (String directory : List.of("scheduled", "scheduled/db")) {
      schedules.set(VOLUMES + directory, Duration.ofHours(1), Duration.ofHours(1));
    }
    delete("Volume", "scheduled");
    assertThat(schedules.list()).isEmpty();
    assertThat(client.readdir(VOLUMES)).noneMatch(entry -> entry.name().equals("scheduled"));
  }

  @Test
  void namesAndIdsAreNeverPaths() throws Exception {
    plugin.create(volume("safe", 100));
    write("safe/a", 10);
    for (String text :
        List.of(".", "..", "/", "safe/", "../volumes/safe", "a\0", "x".repeat(129))) {
      assertThat(plugin.create(volume(text, 1)).getVolumeId()).matches("_[0-9a-f]{64}");
      assertFails(Code.NOT_FOUND, () -> copy(text, "leak", 100));
      assertFails(Code.NOT_FOUND, () -> restore(text, "leak", 100));
      delete("Volume", text);
      delete("Snapshot", text);
    }
    assertThat(plugin.create(volume("x".repeat(128), 1)).getVolumeId()).hasSize(128);
    assertThat(client.readAll(VOLUMES + "safe/a")).hasSize(10);
    assertThat(client.stat(VOLUMES).mode()).isEqualTo(0700);
    assertThat(client.stat(VOLUMES + "safe").mode()).isEqualTo(0777);
  }

  @Test
  void invalidRequestCreatesNothing() {
    for (var request :
        List.of(
            volume("", 1),
            volume("bad", -1),
            volume("bad", 1).clearVolumeCapabilities(),
            volume("bad", 1).addVolumeCapabilities(SHARED.toBuilder().clearMount().setBlock(EMPTY)),
            volume("bad", 1).putParameters("maxFiles", "0"),
            volume("bad", 1).putParameters("x".repeat(65_000), ""))) {
      assertFails(Code.INVALID_ARGUMENT, () -> plugin.create(request));
    }
    assertFails(Code.RESOURCE_EXHAUSTED, () -> plugin.create(volume("x".repeat(65_536), 1)));
    assertFails(Code.NOT_FOUND, () -> expand("bad", 1));
  }
}

package io.sandstore.integration.mount;

import static io.sandstore.integration.csi.CsiPlugin.EMPTY;
import static io.sandstore.integration.csi.CsiPlugin.SHARED;
import static io.sandstore.integration.csi.CsiPlugin.assertFails;
import static io.sandstore.integration.csi.CsiPlugin.volume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.Status.Code;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.csi.CsiPlugin;
import io.sandstore.wire.csi.NodeGetVolumeStatsResponse;
import io.sandstore.wire.csi.NodePublishVolumeRequest;
import io.sandstore.wire.csi.PublishedVolume;
import io.sandstore.wire.csi.Reference;
import io.sandstore.wire.csi.VolumeCapability;
import io.sandstore.wire.csi.VolumeUsage;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the CSI node service through its socket, with real bind mounts. */
class CsiNodeTest {
  private static final String INLINE = "/.csi/inline/machine";
  private static final int MNT_DETACH = 2;
  private static final int ENODATA = 61;
  private static final String CAPABILITY = "security.capability";

  @TempDir(factory = ShortTempDir.class)
  static Path directory;

  private static MountedCluster cluster;
  private static SandstoreClient client;
  private static CsiPlugin plugin;
  private static Path mount;

  private final Set<Path> targets = ConcurrentHashMap.newKeySet();

  @BeforeAll
  static void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    cluster =
        new MountedCluster(directory, new TestCluster(directory.resolve("cluster"), Map.of()));
    client = cluster.nodes.client();
    mount = cluster.mount("mount", "--allow-other", "--hide-privileges");
    plugin =
        new CsiPlugin(
            cluster.nodes,
            directory,
            "--node=machine",
            "--mount=" + mount,
            "--timeout=60",
            "--inline-max-bytes=1Mi",
            "--inline-max-files=10",
            "--inline-max-volumes=2");
  }

  @AfterEach
  void unmountTargets() {
    targets.forEach(target -> SystemCalls.call("umount2", target.toString(), MNT_DETACH));
  }

  @AfterAll
  static void stop() throws Exception {
    try (var _ = cluster;
        var _ = plugin;
        var _ = client) {
      // Closes those that were started.
    }
  }

  /** The space in the target is escaped in the mount table. */
  private static NodePublishVolumeRequest.Builder request(String id, String pod) {
    return NodePublishVolumeRequest.newBuilder()
        .setVolumeId(id)
        .setVolumeCapability(SHARED)
        .setTargetPath(directory.resolve("pod " + pod).toString());
  }

  private static NodePublishVolumeRequest.Builder inline(String id, String pod) {
    return request(id, pod).putVolumeContext("csi.storage.k8s.io/ephemeral", "true");
  }

  private Path publish(NodePublishVolumeRequest.Builder request) {
    Path target = Path.of(request.getTargetPath());
    targets.add(target);
    plugin.call("Node/NodePublishVolume", request, EMPTY);
    return target;
  }

  private Path publishWithFile(String id) throws IOException {
    plugin.create(volume(id, 1 << 20).putParameters("maxFiles", "100000"));
    Path target = publish(request(id, id));
    Files.writeString(target.resolve("file"), id);
    return target;
  }

  private static PublishedVolume.Builder published(String id, Path target) {
    return PublishedVolume.newBuilder().setVolumeId(id).setTargetPath(target.toString());
  }

  private static void unpublish(String id, Path target) {
    plugin.call("Node/NodeUnpublishVolume", published(id, target), EMPTY);
    assertThat(target).doesNotExist();
  }

  private static void awaitNoInlineVolumes() throws Exception {
    TestCluster.await(() -> TestCluster.files(directory.resolve("inline")).isEmpty());
    assertThat(client.readdir(INLINE)).isEmpty();
  }

  private static void signalNodes(String signal) throws Exception {
    for (String node : cluster.nodes.nodes.names()) {
      cluster.nodes.signal(node, signal);
    }
  }

  @Test
  void publishAndUnpublishAreIdempotent() throws Exception {
    Path target = publishWithFile("twice");
    publish(request("twice", "twice"));
    assertThat(Files.readString(Path.of("/proc/self/mountinfo")))
        .containsOnlyOnce(directory + "/pod\\040twice");
    assertFails(Code.ALREADY_EXISTS, () -> publish(request("another", "twice")));
    assertFails(Code.ALREADY_EXISTS, () -> publish(request("twice", "twice").setReadonly(true)));
    unpublish("twice", target);
    unpublish("twice", target);
    assertThat(publish(request("twice", "later")).resolve("file")).hasContent("twice");
  }

  @Test
  void readOnlyAppliesToOneTarget() throws Exception {
    Path writer = publishWithFile("shared").resolve("file");
    Path reader = publish(request("shared", "reader").setReadonly(true)).resolve("file");
    assertThatThrownBy(() -> Files.delete(reader)).hasMessageContaining("Read-only");
    Files.writeString(writer, "changed");
    assertThat(reader).hasContent("changed");
  }

  @Test
  void statsAndDfShowTheQuota() throws Exception {
    Path target = publishWithFile("stats");
    var stats =
        plugin.call(
            "Node/NodeGetVolumeStats",
            published("stats", target),
            NodeGetVolumeStatsResponse.getDefaultInstance());
    assertThat(stats.getUsageList())
        .extracting(VolumeUsage::getTotal)
        .containsExactly(1L << 20, 100_000L);
    assertThat(stats.getUsageList()).extracting(VolumeUsage::getUsed).containsExactly(5L, 2L);
    assertThat(target.toFile().getTotalSpace()).isEqualTo(1 << 20);
    assertFails(
        Code.NOT_FOUND,
        () -> plugin.call("Node/NodeGetVolumeStats", published("stats", directory), EMPTY));
  }

  @Test
  void onlyADirectoryWithItsOwnQuotaIsPublished() throws Exception {
    plugin.create(volume("real", 100));
    new Quotas(client).setForDirectory("/.csi", 1L << 40, 0);
    client.mkdirs("/.csi/volumes/unlimited");
    client.symlink("real", "/.csi/volumes/link");
    for (String id : List.of("unlimited", "link")) {
      assertFails(Code.FAILED_PRECONDITION, () -> publish(request(id, "none")));
    }
    for (String id : List.of("missing", "..", "real/..", "/.csi/volumes/real")) {
      assertFails(Code.NOT_FOUND, () -> publish(request(id, "none")));
    }
    assertThat(directory.resolve("pod none")).doesNotExist();
  }

  @Test
  void inlineVolumesAreSeparateLimitedAndDeleted() throws Exception {
    Path persistent = publishWithFile("same");
    for (String attribute : List.of("size=1048577", "size=0", "size=x", "maxFiles=11", "path=/")) {
      String[] pair = attribute.split("=");
      assertFails(
          Code.INVALID_ARGUMENT,
          () -> publish(inline("same", "a").putVolumeContext(pair[0], pair[1])));
    }
    Path first =
        publish(
            inline("same", "a").putVolumeContext("size", "1Mi").putVolumeContext("maxFiles", "10"));
    Files.write(first.resolve("full"), new byte[1 << 20]);
    Path second = publish(inline("same", "b"));
    assertThat(second).isEmptyDirectory();
    assertThatThrownBy(() -> Files.write(second.resolve("over"), new byte[(1 << 20) + 1]))
        .hasMessageContaining("quota");
    assertFails(Code.RESOURCE_EXHAUSTED, () -> publish(inline("same", "c")));

    unpublish("same", first);
    unpublish("same", second);
    awaitNoInlineVolumes();
    assertThat(persistent.resolve("file")).hasContent("same");
  }

  @Test
  void privilegesAreStoredButHiddenFromTheKernel() throws Exception {
    Path target = publishWithFile("privileges");
    String file = target.resolve("file").toString();
    String stored = "/.csi/volumes/privileges";
    assertThat(SystemCalls.call("chmod", file, 06755)).isZero();
    assertThat(SystemCalls.call("mknod", target + "/null", 0020666, 0x103L)).isZero();
    byte[] capability = new byte[20];
    capability[3] = 2; // Revision 2, little-endian.
    client.inode(client.stat(stored + "/file").inode()).xattrs().set(CAPABILITY, capability);

    assertThat(Files.getAttribute(Path.of(file), "unix:mode")).isEqualTo(0100755);
    assertThat(Files.getAttribute(target.resolve("null"), "unix:rdev")).isEqualTo(0L);
    assertThat(SystemCalls.call("getxattr", file, CAPABILITY, MemorySegment.NULL, 0L))
        .isEqualTo(-ENODATA);
    assertThat(client.stat(stored + "/file").mode()).isEqualTo(06755);
    assertThat(client.stat(stored + "/null").device()).isEqualTo(0x103);
  }

  private static NodePublishVolumeRequest.Builder withGroup(String id, String pod, String group) {
    NodePublishVolumeRequest.Builder request = request(id, pod);
    request.getVolumeCapabilityBuilder().getMountBuilder().setVolumeMountGroup(group);
    return request;
  }

  @Test
  void fsGroupGetsExistingAndNewFiles() throws Exception {
    String stored = "/.csi/volumes/group";
    Files.createDirectory(publishWithFile("group").resolve("deep"));
    TestCluster.write(client, stored + "/deep/file", new byte[1]);
    client.setattr(stored + "/deep/file", AttributeChange.NONE.withMode(0600));
    assertFails(Code.INVALID_ARGUMENT, () -> publish(withGroup("group", "bad", "2147483648")));
    publish(withGroup("group", "unchanged", "3000").setReadonly(true));
    assertThat(client.stat(stored).gid()).isNotEqualTo(3000);

    Files.writeString(publish(withGroup("group", "member", "3000")).resolve("deep/new"), "");
    for (String name : List.of("", "/file", "/deep", "/deep/file", "/deep/new")) {
      assertThat(client.stat(stored + name).gid()).as(name).isEqualTo(3000);
    }
    assertThat(client.stat(stored + "/deep/file").mode()).isEqualTo(0660);
  }

  @Test
  void restrictionThatAContainerRuntimeWouldDropIsRejected() throws Exception {
    publishWithFile("restricted");
    NodePublishVolumeRequest.Builder flag = request("restricted", "flag");
    flag.getVolumeCapabilityBuilder().getMountBuilder().addMountFlags("ro");
    NodePublishVolumeRequest.Builder mode = request("restricted", "mode");
    mode.getVolumeCapabilityBuilder()
        .getAccessModeBuilder()
        .setMode(VolumeCapability.Mode.MULTI_NODE_READER_ONLY);
    for (NodePublishVolumeRequest.Builder request : List.of(flag, mode)) {
      assertFails(Code.PERMISSION_DENIED, () -> publish(request));
      assertThat(publish(request.setReadonly(true)).resolve("file")).hasContent("restricted");
    }
    flag.getVolumeCapabilityBuilder().getMountBuilder().addMountFlags("noexec");
    assertFails(Code.INVALID_ARGUMENT, () -> publish(flag));
  }

  @Test
  void usualMountOptionsAreAccepted() throws Exception {
    publishWithFile("options");
    NodePublishVolumeRequest.Builder request = request("options", "noatime");
    request.getVolumeCapabilityBuilder().getMountBuilder().addMountFlags("noatime");
    publish(request);
    assertThat(publish(request).resolve("file")).hasContent("options");
    request.getVolumeCapabilityBuilder().getMountBuilder().addMountFlags("suid");
    assertFails(Code.INVALID_ARGUMENT, () -> publish(request));
  }

  @Test
  void datasetIsReadOnlyUnlessGrantedAndIsNeverChangedOrDeleted() throws Exception {
    String id = "/data/set";
    client.mkdirs(id);
    TestCluster.write(client, id + "/file", new byte[] {'a'});
    var before = client.stat(id);
    assertFails(Code.PERMISSION_DENIED, () -> publish(request(id, "dataset")));
    Path reader = publish(withGroup(id, "dataset", "3000").setReadonly(true));
    assertThatThrownBy(() -> Files.delete(reader.resolve("file")))
        .hasMessageContaining("Read-only");
    Path writer = publish(withGroup(id, "granted", "3000").putVolumeContext("writable", "true"));
    Files.writeString(writer.resolve("file"), "b");
    assertThat(reader.resolve("file")).hasContent("b");
    plugin.call("Node/NodeGetVolumeStats", published(id, reader), EMPTY);

    Path scratch = publish(inline(id, "inline dataset"));
    assertThat(scratch).isEmptyDirectory();
    assertThat(plugin.create(volume(id, 100)).getVolumeId()).doesNotContain("/");
    unpublish(id, scratch);
    unpublish(id, reader);
    unpublish(id, writer);
    awaitNoInlineVolumes();
    plugin.call("Controller/DeleteVolume", Reference.newBuilder().setId(id), EMPTY);
    assertThat(client.readAll(id + "/file")).isEqualTo(new byte[] {'b'});
    assertThat(client.stat(id).gid()).isEqualTo(before.gid());
    assertThat(client.stat(id).mode()).isEqualTo(before.mode());
  }

  @Test
  void datasetPathFollowsNoLinkAndExposesNoVolume() throws Exception {
    client.mkdirs("/links/real/child");
    client.symlink("real", "/links/link");
    for (String id : List.of("/links/link", "/links/link/child")) {
      assertFails(Code.FAILED_PRECONDITION, () -> publish(request(id, "none").setReadonly(true)));
    }
    for (String id : List.of("/", "/.csi", "//.csi", "/links/../.csi", "/links/missing")) {
      assertFails(Code.NOT_FOUND, () -> publish(request(id, "none").setReadonly(true)));
    }
  }

  @Test
  void unpublishLeavesLocalFilesAndOtherMountsAlone() throws Exception {
    Path local = Files.createDirectories(directory.resolve("local/child"));
    assertFails(Code.FAILED_PRECONDITION, () -> unpublish("any", local.getParent()));
    assertThat(local).exists();
    assertFails(Code.FAILED_PRECONDITION, () -> unpublish("any", mount));
  }

  @Test
  @Tag("long")
  @Tag("mount")
  void unpublishWorksDuringAnOutageAndCleanupSurvivesAKill() throws Exception {
    Path persistent = publishWithFile("outage");
    Path ephemeral = publish(inline("scratch", "scratch"));
    Path running = publish(inline("running", "running"));
    Files.writeString(running.resolve("log"), "a");
    try (ExecutorService callers = Executors.newVirtualThreadPerTaskExecutor()) {
      signalNodes("STOP");
      try {
        var results = new ExecutorCompletionService<Path>(callers);
        results.submit(() -> publish(request("outage", "waiting0")));
        results.submit(() -> publish(request("outage", "waiting0")));
        assertThatThrownBy(() -> results.take().get()).hasMessageContaining("ABORTED");
        IntStream.rangeClosed(1, 64)
            .forEach(i -> results.submit(() -> publish(request("outage", "waiting" + i))));
        assertThatThrownBy(() -> results.take().get()).hasMessageContaining("64 calls");

        unpublish("outage", persistent);
        unpublish("scratch", ephemeral);
        plugin.killAndRestart();
      } finally {
        signalNodes("CONT");
      }
    }
    TestCluster.await(() -> client.readdir(INLINE).size() == 1);
    assertThat(running.resolve("log")).hasContent("a");
    assertThat(publish(request("outage", "after")).resolve("file")).hasContent("outage");
    unpublish("running", running);
    awaitNoInlineVolumes();
  }

  @Test
  @Tag("long")
  @Tag("mount")
  void deadMountCanBeUnpublishedOrPublishedAgain() throws Exception {
    Path first = publishWithFile("dead");
    publish(request("dead", "second"));
    cluster.killAll(mount);
    unpublish("dead", first);
    MountedCluster.unmount(mount, "--lazy");
    assertFails(Code.UNAVAILABLE, () -> publish(request("dead", "third")));
    cluster.mount("mount", "--allow-other", "--hide-privileges");
    assertThat(publish(request("dead", "second")).resolve("file")).hasContent("dead");
  }
}

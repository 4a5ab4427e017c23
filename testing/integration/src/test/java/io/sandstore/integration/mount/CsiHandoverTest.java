package io.sandstore.integration.mount;

import static io.sandstore.integration.csi.CsiPlugin.EMPTY;
import static io.sandstore.integration.csi.CsiPlugin.SHARED;
import static io.sandstore.integration.csi.CsiPlugin.volume;
import static io.sandstore.integration.mount.SystemCalls.call;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Workspaces;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.integration.ShortTempDir;
import io.sandstore.integration.TestCluster;
import io.sandstore.integration.csi.CsiPlugin;
import io.sandstore.wire.csi.NodePublishVolumeRequest;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replaces the processes of the mount and driver pods in the ways that Kubernetes does. */
@Timeout(value = 300, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("long")
@Tag("mount")
class CsiHandoverTest {
  private static final String STORED = "/.csi/volumes/data";
  private static final int MNT_FORCE_DETACH = 3;
  private static final long MS_BIND = 4096;
  private static final int LOCK_EX_NB = 6;
  private static final int LOCK_EX = 2;
  private static final int SIGCONT = 18;
  private static final int SIGSTOP = 19;
  private static final int RESENDS_AT = 1;
  private static final int VERSION_AT = 2;

  @TempDir(factory = ShortTempDir.class)
  Path directory;

  private final List<MountPod> pods = new ArrayList<>();
  private MountedCluster cluster;
  private SandstoreClient client;
  private CsiPlugin plugin;
  private Path mount;
  private Path handover;
  private Path target;
  private Path subPath;

  private record MountPod(Process process, Path ready, Path log) {
    MountPod start() throws IOException {
      process.getOutputStream().close();
      return this;
    }

    MountPod awaitReady() throws Exception {
      TestCluster.await(
          () -> {
            assertThat(process.isAlive()).as(Files.readString(log)).isTrue();
            return Files.exists(ready);
          });
      return this;
    }

    void awaitLog(String text) throws Exception {
      TestCluster.await(() -> Files.readString(log).contains(text));
    }

    void setHeader(int offset, int value) throws IOException {
      long keeper = process.children().findFirst().orElseThrow().pid();
      try (RandomAccessFile state = new RandomAccessFile("/proc/" + keeper + "/fd/4", "rw")) {
        state.seek(offset);
        state.write(value);
      }
    }

    void stop() throws InterruptedException {
      process.destroy();
      assertThat(process.waitFor(TestCluster.LIMIT)).isTrue();
    }

    void kill() {
      if (!process.isAlive()) {
        return; // its pid may have been reused
      }
      List<ProcessHandle> descendants = process.descendants().toList();
      process.destroyForcibly();
      descendants.forEach(ProcessHandle::destroyForcibly);
      process.onExit().join();
    }
  }

  @BeforeEach
  void start() throws Exception {
    MountedCluster.assumeMountsAreAllowed(directory);
    mount = Files.createDirectory(directory.resolve("mount"));
    handover = directory.resolve("handover");
    target = Files.createDirectories(directory.resolve("pod/volumes/data")).resolve("mount");
    subPath = Files.createDirectories(directory.resolve("pod/volume-subpaths/data/0"));
    Files.writeString(
        target.resolveSibling("vol_data.json"), "{\"driverName\":\"csi.sandstore.io\"}");
    cluster =
        new MountedCluster(directory, new TestCluster(directory.resolve("cluster"), Map.of()));
    client = cluster.nodes.client();
    plugin =
        new CsiPlugin(
            cluster.nodes,
            directory,
            "--node=machine",
            "--mount=" + mount,
            "--handover=" + handover);
    plugin.create(volume("data", 1 << 30));
  }

  @AfterEach
  void stop() throws Exception {
    try (var _ = cluster;
        var _ = plugin;
        var _ = client) {
      pods.forEach(MountPod::kill);
      for (Path point : mount == null ? List.<Path>of() : List.of(subPath, target, mount)) {
        while (call("umount2", point.toString(), MNT_FORCE_DETACH) == 0) {
          // One may cover another.
        }
      }
    }
  }

  private MountPod startMountPod() throws IOException {
    return prepareMountPod().start();
  }

  /** A new child closes this process's open files, which blocks while their mount is not served. */
  private MountPod prepareMountPod() throws IOException {
    Path ready = directory.resolve("ready" + pods.size());
    Path log = directory.resolve("mount" + pods.size() + ".log");
    List<String> command =
        JvmOptions.command(List.of("-Xmx96m"), System.getProperty("java.class.path"));
    command.addAll(0, List.of("sh", "-c", "read -r _; exec \"$@\"", "sh"));
    command.addAll(List.of("mount", mount.toString(), "--allow-other"));
    command.addAll(List.of("--handover=" + handover, "--ready-file=" + ready));
    command.addAll(List.of("--target", cluster.nodes.nodes.seeds()));
    command.addAll(List.of("--certs", cluster.nodes.certificates));
    Process process =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(log.toFile()).start();
    pods.add(new MountPod(process, ready, log));
    return pods.getLast();
  }

  private NodePublishVolumeRequest.Builder request() {
    return NodePublishVolumeRequest.newBuilder()
        .setVolumeId("data")
        .setVolumeCapability(SHARED)
        .setTargetPath(target.toString());
  }

  /** Publishes the volume and mounts a subPath, as the kubelet does. */
  private void publish() throws Exception {
    plugin.call("Node/NodePublishVolume", request(), EMPTY);
    Files.writeString(target.resolve("file"), "kept");
    String part = Files.createDirectory(target.resolve("part")).toString();
    assertThat(call("mount", part, subPath.toString(), "none", MS_BIND, "")).isZero();
  }

  private void awaitDriverHolds() throws Exception {
    TestCluster.await(
        () -> Files.readString(directory.resolve("csi.log")).contains("holding the mount"));
  }

  private String device() throws IOException {
    return MountEntry.at(target).map(MountEntry::device).orElse("");
  }

  private void awaitReconnected(String oldDevice) throws Exception {
    TestCluster.await(() -> !device().isEmpty() && !device().equals(oldDevice));
    assertThat(target.resolve("file")).hasContent("kept");
    assertThat(MountEntry.at(subPath)).as("left for the kubelet to mount again").isEmpty();
  }

  private static <T> FutureTask<T> inBackground(FutureTask<T> task) {
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  /** The state says that the kernel cannot resend, so a request left behind would disconnect. */
  @Test
  void appendsAndLocksSurviveEveryReplacementOnLinuxBefore69() throws Exception {
    MountPod first = startMountPod().awaitReady();
    publish();
    first.setHeader(RESENDS_AT, 0);
    Path other = cluster.mount("other").resolve(STORED.substring(1));
    int lock = (int) call("open", target + "/file", SystemCalls.O_RDWR, 0);
    assertThat(call("flock", lock, LOCK_EX_NB)).isZero();
    int waiting = (int) call("open", target + "/file", SystemCalls.O_RDWR, 0);
    FutureTask<Long> waiter = inBackground(new FutureTask<>(() -> call("flock", waiting, LOCK_EX)));
    AtomicBoolean done = new AtomicBoolean();
    List<FutureTask<Boolean>> busy =
        IntStream.range(0, 4).mapToObj(i -> keepBusy(target.resolve("busy" + i), done)).toList();
    AtomicInteger lines = new AtomicInteger();
    FutureTask<Integer> appender =
        inBackground(
            new FutureTask<>(
                () -> {
                  // Two descriptors, because they share a buffer.
                  try (var even = new FileOutputStream(subPath + "/log", true);
                      var odd = new FileOutputStream(subPath + "/log", true)) {
                    for (int i = 0; !done.get(); i = lines.incrementAndGet()) {
                      (i % 2 == 0 ? even : odd).write((i + "\n").getBytes(UTF_8));
                      Thread.sleep(1);
                    }
                    even.getFD().sync();
                    odd.getFD().sync();
                  }
                  return lines.get();
                }));

    // An upgrade, during which the driver is away.
    awaitMore(lines, appender);
    plugin.close();
    MountPod second = startMountPod().awaitReady();
    first.stop();
    awaitMore(lines, appender);

    // A deleted pod, whose replacement starts after it has exited.
    plugin.killAndRestart();
    MountPod third = prepareMountPod();
    second.stop();
    third.start().awaitReady();
    awaitMore(lines, appender);

    // Both are deleted at once.
    MountPod fourth = prepareMountPod();
    FutureTask<Boolean> driver =
        inBackground(
            new FutureTask<>(
                () -> {
                  plugin.stopAndRestart();
                  return true;
                }));
    third.stop();
    fourth.start().awaitReady();
    assertThat(driver.get()).isTrue();
    awaitMore(lines, appender);

    done.set(true);
    List<String> expected = IntStream.range(0, appender.get()).mapToObj(i -> "" + i).toList();
    assertThat(Files.readAllLines(other.resolve("part/log"))).isEqualTo(expected);
    int rival = (int) call("open", other + "/file", SystemCalls.O_RDWR, 0);
    assertThat(call("flock", rival, LOCK_EX_NB)).isNegative();
    assertThat(call("close", rival)).isZero();
    for (FutureTask<Boolean> program : busy) {
      assertThat(program.get()).isTrue();
    }
    assertThat(waiter).isNotDone();
    assertThat(call("close", lock)).isZero();
    assertThat(waiter.get()).isZero();
    assertThat(call("close", waiting)).isZero();

    // A crash is the one case that needs the kernel.
    String device = device();
    pods.getLast().kill();
    startMountPod().awaitReady().awaitLog("crash recovery needs Linux 6.9");
    awaitReconnected(device);
  }

  /** Makes calls that fail if one of them is lost or repeated. */
  private static FutureTask<Boolean> keepBusy(Path own, AtomicBoolean done) {
    return inBackground(
        new FutureTask<>(
            () -> {
              for (int i = 0; !done.get(); i++) {
                byte[] content = TestCluster.content(i, 200_000);
                Path file = Files.write(Files.createDirectory(own).resolve("new"), content);
                Path moved = Files.move(file, own.resolve("moved"));
                assertThat(Files.readAllBytes(moved)).isEqualTo(content);
                Files.delete(moved);
                Files.delete(own);
                Thread.sleep(20);
              }
              return true;
            }));
  }

  @Test
  void unflushedWriteSurvivesAHandoverWhileTheClusterIsDown() throws Exception {
    MountPod first = startMountPod().awaitReady();
    publish();
    MountPod second = startMountPod().awaitReady();
    try (var out = new FileOutputStream(target + "/log", true)) {
      out.write('a');
      signalNodes(SIGSTOP);
      try {
        FutureTask<Boolean> write =
            inBackground(
                new FutureTask<>(
                    () -> {
                      out.write('b');
                      return true;
                    }));
        first.process().destroy();
        assertThat(first.process().waitFor(Duration.ofSeconds(8))).isFalse();
        signalNodes(SIGCONT);
        assertThat(write.get()).isTrue();
      } finally {
        signalNodes(SIGCONT);
      }
      second.awaitLog("taking over");
      out.write('c');
      out.getFD().sync();
    }
    assertThat(client.readAll(STORED + "/log")).isEqualTo("abc".getBytes(UTF_8));
  }

  /** Without a child process: see {@link #prepareMountPod}. */
  private void signalNodes(int signal) throws Exception {
    for (String node : cluster.nodes.nodes.names()) {
      int pid = (int) cluster.nodes.nodes.process(node).orElseThrow().pid();
      assertThat(call("kill", pid, signal)).isZero();
    }
  }

  @Test
  void fsGroupDoesNotHoldUpAPodWithALargeVolume() throws Exception {
    startMountPod().awaitReady();
    client.mkdirs("/template");
    for (int i = 0; i < 200; i++) {
      TestCluster.write(client, "/template/" + i, new byte[0]);
    }
    for (int i = 0; i < 40; i++) {
      new Workspaces(client).clone("/template", STORED + "/" + i);
    }
    NodePublishVolumeRequest.Builder request = request();
    request.getVolumeCapabilityBuilder().getMountBuilder().setVolumeMountGroup("3000");
    long begin = System.nanoTime();
    plugin.call("Node/NodePublishVolume", request, EMPTY);
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(Duration.ofSeconds(10));
    Files.writeString(target.resolve("file"), "usable");
    TestCluster.await(() -> client.stat(STORED).gid() == 3000);
    assertThat(client.stat(STORED + "/39/199").gid()).isEqualTo(3000);
  }

  private static void awaitMore(AtomicInteger lines, FutureTask<Integer> appender)
      throws Exception {
    int goal = lines.get() + 100;
    TestCluster.await(() -> lines.get() >= goal || appender.isDone());
    if (appender.isDone()) {
      throw new AssertionError("the appender stopped after " + appender.get() + " lines");
    }
  }

  @Test
  void killedMountPodIsResumedAndALostMountIsBoundAgain() throws Exception {
    MountPod first = startMountPod().awaitReady();
    publish();
    awaitDriverHolds();
    String device = device();
    first.kill();
    MountPod second = startMountPod().awaitReady();
    Files.writeString(subPath.resolve("after"), "resumed");
    assertThat(device()).isEqualTo(device);

    plugin.close();
    second.kill();
    startMountPod().awaitReady();
    plugin.killAndRestart();
    awaitReconnected(device);
    assertThat(target.resolve("part/after")).hasContent("resumed");
  }

  @Test
  void unknownStateVersionLeavesTheOldPodServingUntilItIsDeleted() throws Exception {
    MountPod old = startMountPod().awaitReady();
    publish();
    old.setHeader(VERSION_AT, 99);
    MountPod next = startMountPod();
    next.awaitLog("its state has version 99");
    assertThat(next.ready()).doesNotExist();
    assertThat(target.resolve("file")).hasContent("kept");

    String device = device();
    old.stop();
    next.awaitReady();
    awaitReconnected(device);
  }

  @Test
  void mountWithoutHandoverIsReplacedOnlyAfterItHasStopped() throws Exception {
    cluster.mount("mount", "--allow-other");
    publish();
    MountPod next = startMountPod();
    next.awaitLog("offers no handover");
    assertThat(next.ready()).doesNotExist();
    assertThat(target.resolve("file")).hasContent("kept");

    String device = device();
    cluster.keeper(mount).destroy();
    next.awaitReady();
    awaitReconnected(device);
  }

  @Test
  void unusedMountIsUnmountedAndTheDirectoryIsPrivate() throws Exception {
    startMountPod().awaitReady().stop();
    assertThat(MountEntry.at(mount)).isEmpty();
    assertThat(Files.getPosixFilePermissions(handover))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }
}

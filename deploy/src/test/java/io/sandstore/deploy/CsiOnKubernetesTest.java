package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Runs unprivileged pods with static and inline volumes on a real cluster on this machine. */
@Tag("long")
@Tag("csi")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(PodsOnFailure.class)
class CsiOnKubernetesTest {
  private static final Duration LIMIT = Duration.ofMinutes(8);
  private static final int NODE_UID = 10001;
  private static final String SHARED = "/.csi/volumes/shared";
  private static final String CLAIM = "persistentVolumeClaim: {claimName: shared}";
  private static final String ABORT = "umount --force --lazy --no-canonicalize /plugin/mount";
  private static final String POD =
      """
      ---
      apiVersion: v1
      kind: Pod
      metadata: {name: %s, labels: {test: csi}}
      spec:
        restartPolicy: Never
        terminationGracePeriodSeconds: 1
        automountServiceAccountToken: false
        securityContext: {runAsUser: 1000, runAsGroup: 1000, supplementalGroups: [2000]}
        containers:
          - name: program
            image: debian:bookworm-slim
            command: [sh, -ec, '%s; exec sleep infinity']
            volumeMounts: [{name: data, mountPath: /data}]
        volumes: [{name: data, %s}]
      """;

  /** Both containers hold a lock and append numbers, each to its own file, without fsync. */
  private static final String APPENDER =
      """
      apiVersion: v1
      kind: Pod
      metadata: {name: appender, labels: {test: csi}}
      spec:
        terminationGracePeriodSeconds: 1
        securityContext: {runAsUser: 1000, runAsGroup: 1000, fsGroup: 2000}
        containers:
          - name: whole
            image: debian:bookworm-slim
            command: &append
              - sh
              - -ec
              - |
                rm -f /data/numbers /data/expected /data/stop
                exec 3>>/data/numbers
                flock 3
                i=0
                until [ -e /data/stop ]; do i=$((i+1)); echo $i >&3; sleep 0.02; done
                seq $i >/data/expected
                while :; do ls /data >/dev/null; sleep 1; done
            volumeMounts: [{name: data, mountPath: /data}]
          - name: part
            image: debian:bookworm-slim
            command: *append
            volumeMounts: [{name: data, mountPath: /data, subPath: part}]
        volumes: [{name: data, persistentVolumeClaim: {claimName: shared}}]
      """;

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of());
  @TempDir static Path temporary;
  private SandstoreClient client;
  private String inlineDirectory;

  @BeforeAll
  void install() throws Exception {
    here.make("k8s-build").succeeds();
    String image = Files.readString(here.checkout().resolve("target/k8s/raft.image")).strip();
    Path sockets = Files.createDirectory(temporary.resolve("sockets"));
    Files.setAttribute(sockets, "unix:uid", NODE_UID);
    helm(
            "install",
            "store",
            ChartTest.CHART,
            "--set=eviction=" + Shell.EVICTION + ",image=" + image,
            "--set=csi.enabled=true,csi.controller=false,csi.kubeletDir=" + kubeletDirectory(),
            "--set=socketVolume.hostPath.path=" + sockets,
            "--wait",
            "--wait-for-jobs",
            "--timeout=6m")
        .succeeds();
    inlineDirectory = "/.csi/inline/" + here.field("nodes", "{.items[0].metadata.name}");
    client = Load.connect(new Load.Endpoint(here, here.machine() + ":30080"));
    client.mkdirs(SHARED);
    client.setattr(SHARED, AttributeChange.NONE.withOwner(0, 2000).withMode(0770));
    new Quotas(client).setForDirectory(SHARED, 1 << 30, 100_000);
    here.kubectl("apply", "-f", "deploy/examples/static-volume.yaml");
  }

  static String kubeletDirectory() {
    return ProcessHandle.allProcesses()
        .map(ProcessHandle::info)
        .filter(process -> process.command().orElse("").endsWith("/kubelet"))
        .flatMap(process -> process.arguments().stream().flatMap(Arrays::stream))
        .filter(argument -> argument.startsWith("--root-dir="))
        .map(argument -> argument.split("=", 2)[1])
        .findFirst()
        .orElse("/var/lib/kubelet");
  }

  @BeforeEach
  void deletePods() throws Exception {
    here.kubectl("delete", "pods", "-l", "test=csi", "--wait=false");
    Shell.await("the pods are deleted", LIMIT, () -> phases().isEmpty());
    Shell.await(
        "their volumes are unmounted", LIMIT, () -> !mounts().contains("kubernetes.io~csi"));
  }

  @AfterAll
  void uninstall() throws Exception {
    try (var _ = client) {
      deletePods();
    }
    here.kubectl("delete", "--ignore-not-found", "-f", "deploy/examples/static-volume.yaml");
    helm("uninstall", "store", "--ignore-not-found");
    Shell.await(
        "the machine's mount is removed",
        LIMIT,
        () -> !mounts().contains("csi.sandstore.io/mount"));
    here.make("k8s-destroy").succeeds();
  }

  private Shell.Result helm(String... words) throws Exception {
    return helm("helm", List.of(words));
  }

  private Shell.Result helm(String program, List<String> words) throws Exception {
    List<String> command =
        new ArrayList<>(List.of(program, "--kube-context=" + Shell.CONTEXT, "--namespace=default"));
    command.addAll(words);
    return here.run(LIMIT, command);
  }

  private static String mounts() throws IOException {
    return Files.readString(Path.of("/proc/self/mounts"));
  }

  private static String inline(String attributes) {
    return "csi: {driver: csi.sandstore.io, volumeAttributes: {" + attributes + "}}";
  }

  private static String idle(String name, String volume) {
    return POD.formatted(name, "true", volume);
  }

  private String phases() throws Exception {
    return here.kubectl("get", "pods", "-l", "test=csi", "-o", "jsonpath={.items[*].status.phase}");
  }

  private void create(String pods) throws Exception {
    here.kubectl(
        "create", "-f", Files.writeString(temporary.resolve("pods.yaml"), pods).toString());
  }

  private void run(String pods) throws Exception {
    create(pods);
    Shell.await("the pods start", LIMIT, () -> !phases().contains("Pending"));
    assertThat(phases().split(" ")).containsOnly("Running");
  }

  private Shell.Result exec(String pod, String script) throws Exception {
    return here.tryKubectl("exec", pod, "--", "sh", "-ec", script);
  }

  private String output(String pod, String script) throws Exception {
    return exec(pod, script).succeeds().output().strip();
  }

  private void awaitNoInlineVolumes() throws Exception {
    Shell.await(
        "inline volumes are deleted",
        LIMIT,
        () -> client.readdir(inlineDirectory).isEmpty() && client.readdir("/.csi/trash").isEmpty());
  }

  @Test
  @Order(1)
  void exampleShowsItsSizeInDf() throws Exception {
    here.kubectl("apply", "-f", "deploy/examples/inline-volume.yaml");
    here.kubectl("label", "pod/scratch", "test=csi");
    Shell.await("the example exits", LIMIT, () -> phases().matches("Succeeded|Failed"));
    assertThat(here.kubectl("logs", "scratch")).containsPattern("100M +0 +100M");
    awaitNoInlineVolumes();
  }

  @Test
  @Order(2)
  void podsShareAClaim() throws Exception {
    run(
        idle("a", CLAIM)
            + idle("b", CLAIM)
            + idle("reader", CLAIM.replace("}", ", readOnly: true}")));
    exec("a", "echo a >/data/both").succeeds();
    exec("b", "echo b >>/data/both").succeeds();
    assertThat(output("a", "cat /data/both")).isEqualTo("a\nb");
    assertThat(output("reader", "cat /data/both")).isEqualTo("a\nb");
    exec("reader", "rm /data/both").fails("Read-only file system");
    assertThat(here.kubectl("exec", "daemonset/sandstore-csi-mount", "--", "cat", "/proc/net/unix"))
        .as("the mount's connections")
        .contains("/run/sandstore/nodes/");
  }

  @Test
  @Order(3)
  void fullVolumeAffectsNoOtherAndRecoversAfterADelete() throws Exception {
    run(idle("full", inline("size: 4Mi")) + idle("other", inline("size: 4Mi")));
    String write = "dd if=/dev/urandom bs=1M conv=fsync ";
    exec("full", write + "count=4 of=/data/a").succeeds();
    exec("full", write + "count=1 of=/data/b").fails("Disk quota exceeded");
    exec("other", write + "count=4 of=/data/a").succeeds();
    exec("full", "rm /data/a; " + write + "count=1 of=/data/b").succeeds();
  }

  @Test
  @Order(4)
  void attributesCannotEscapeTheInlineLimits() throws Exception {
    create(idle("large", inline("size: 11Gi, csi.storage.k8s.io/ephemeral: 'false'")));
    Shell.await(
        "the pod's events give the limit",
        LIMIT,
        () ->
            here.kubectl("events", "--for=pod/large")
                .contains("size must be from 1 to 10737418240"));
    assertThat(phases()).isEqualTo("Pending");
  }

  @Test
  @Order(5)
  void pluginRestartUnderWritesCausesNoError() throws Exception {
    String loop =
        "i=0; until [ -e /tmp/stop ]; do i=$((i+1)); echo $i; sync /data/log; sleep 0.05; done >/data/log; seq $i >/tmp/expected";
    run(POD.formatted("static", loop, CLAIM) + POD.formatted("inline", loop, inline("")));
    here.kubectl("delete", "pods", "-l", "component=csi-node");
    run(idle("later", CLAIM));
    long size = client.stat(SHARED + "/log").size();
    Shell.await("writes continue", LIMIT, () -> client.stat(SHARED + "/log").size() > size);
    for (String pod : List.of("static", "inline")) {
      exec(
              pod,
              "touch /tmp/stop; until [ -s /tmp/expected ]; do sleep 1; done; cmp /tmp/expected /data/log")
          .succeeds();
    }
  }

  @Test
  @Order(6)
  void unpublishWhileTheClusterIsDownDeletesNoData() throws Exception {
    run(idle("static", CLAIM) + idle("inline", inline("")));
    exec("static", "mkdir /data/deep; seq 200000 >/data/deep/file; sync /data/deep/file")
        .succeeds();
    here.kubectl("scale", "statefulset/sandstore", "--replicas=0");
    try {
      here.kubectl("wait", "--for=delete", "pods", "-l", "component=node", "--timeout=170s");
      deletePods();
    } finally {
      here.kubectl("scale", "statefulset/sandstore", "--replicas=3");
      here.kubectl("rollout", "status", "statefulset/sandstore");
    }
    run(idle("after", CLAIM));
    exec("after", "seq 200000 | cmp - /data/deep/file").succeeds();
    awaitNoInlineVolumes();
  }

  @Test
  @Order(7)
  void volumesSurviveUpgradesRollbacksAndDeletedPods() throws Exception {
    run(APPENDER);
    here.make("k8s-build", "DOCKER_BUILD_FLAGS=--label round=2").succeeds();
    String image = Files.readString(here.checkout().resolve("target/k8s/raft.image")).strip();
    for (String program : List.of("helm", "helm3")) {
      String upgrade =
          "upgrade store %s --reuse-values --set=image=%s".formatted(ChartTest.CHART, image);
      for (String step : List.of(upgrade, "rollback store")) {
        String before = mountPods();
        helm(program, List.of((step + " --wait --timeout=7m").split(" "))).succeeds();
        awaitAppends();
        assertThat(mountPods()).as(program + " " + step).doesNotContain(before);
      }
    }

    here.kubectl("set", "env", "daemonset/sandstore-csi-mount", "_JAVA_OPTIONS=-XX:+NoSuchOption");
    Shell.await(
        "the new mount pod fails",
        LIMIT,
        () -> here.kubectl("get", "pods", "-l", "component=csi-mount").contains("CrashLoop"));
    long size = client.stat(SHARED + "/numbers").size();
    Shell.await("the old one serves", LIMIT, () -> client.stat(SHARED + "/numbers").size() > size);
    here.kubectl("set", "env", "daemonset/sandstore-csi-mount", "_JAVA_OPTIONS-");
    awaitAppends();

    for (String pods : List.of("component=csi-mount", "component in (csi-mount,csi-node)")) {
      here.kubectl("delete", "pods", "-l", pods);
      awaitAppends();
    }
    for (String directory : List.of("/data", "/data/part")) {
      String check =
          "cd %s; if flock -n numbers true; then exit 1; fi; touch stop; until [ -s expected ]; do sleep 1; done; cmp expected numbers";
      exec("appender", check.replace("%s", directory)).succeeds();
    }
    assertThat(restarts()).isEqualTo("0 0");

    // Aborting the connection has the effect of losing both pods at once.
    here.tryKubectl("exec", "daemonset/sandstore-csi-mount", "--", "sh", "-c", ABORT);
    Shell.await("the containers restart", LIMIT, () -> !restarts().matches("0 .*|.* 0"));
    for (String log : List.of("/stop", "/part/stop")) {
      Shell.await(
          "they have their volumes",
          LIMIT,
          () -> Attempts.get(() -> client.stat(SHARED + log), Errno.ENOENT).isEmpty());
    }
    awaitAppends();
  }

  private String mountPods() throws Exception {
    return here.kubectl("get", "pods", "-l", "component=csi-mount", "-o", "name").strip();
  }

  private String restarts() throws Exception {
    return here.field("pod/appender", "{.status.containerStatuses[*].restartCount}");
  }

  /** Waits until one mount pod is left, and both containers have appended through it. */
  private void awaitAppends() throws Exception {
    here.kubectl("rollout", "status", "daemonset/sandstore-csi-mount");
    here.kubectl("rollout", "status", "daemonset/sandstore-csi-node");
    Shell.await("one mount pod is left", LIMIT, () -> mountPods().lines().count() == 1);
    for (String log : List.of(SHARED + "/numbers", SHARED + "/part/numbers")) {
      long size = size(log);
      Shell.await(log + " grows", LIMIT, () -> size(log) > size);
    }
  }

  private long size(String path) throws IOException {
    return Attempts.get(() -> client.stat(path).size(), Errno.ENOENT).orElse(0L);
  }

  @Test
  @Order(9)
  void readOnlyVolumeMountGrantsNoPrivileges() throws Exception {
    run(
        idle("root", CLAIM).replace("runAsUser: 1000", "runAsUser: 0")
            + idle("user", CLAIM).replace("/data}", "/data, readOnly: true}"));
    exec("root", "cp /usr/bin/id /data/id; chmod 6755 /data/id; mknod -m 666 /data/zero c 1 5")
        .succeeds();
    assertThat(output("user", "/data/id -u")).isEqualTo("1000");
    exec("user", "head -c 1 /data/zero").fails("cannot open");
    assertThat(client.stat(SHARED + "/id").mode()).isEqualTo(06755);
  }

  @Test
  @Order(10)
  void podReadsADatasetInPlaceAndOwnsItsVolumeThroughFsGroup() throws Exception {
    client.mkdirs("/datasets/images/train");
    here.kubectl("apply", "-f", "deploy/examples/dataset-volume.yaml");
    try {
      String claim = "persistentVolumeClaim: {claimName: images, readOnly: true}";
      String pods = idle("trainer", claim) + idle("grouped", inline(""));
      run(pods.replace("supplementalGroups: [2000]", "fsGroup: 3000"));
      assertThat(output("trainer", "ls /data")).isEqualTo("train");
      exec("trainer", "mkdir /data/new").fails("Read-only file system");
      assertThat(output("grouped", "touch /data/new; stat -c %g /data/new")).isEqualTo("3000");
    } finally {
      deletePods();
      here.kubectl("delete", "-f", "deploy/examples/dataset-volume.yaml");
    }
    assertThat(client.stat("/datasets/images/train").gid()).isNotEqualTo(3000);
  }

  @Test
  @Order(8)
  void manyPodsSeeOnlyTheirOwnVolumes() throws Exception {
    int count = Integer.parseInt(System.getenv().getOrDefault("CSI_PODS", "50"));
    List<String> names = IntStream.range(0, count).mapToObj(i -> "pod-" + i).toList();
    run(names.stream().map(name -> idle(name, inline("size: 8Mi"))).collect(Collectors.joining()));
    for (String name : names) {
      exec(name, "seq 10000 >/data/" + name).succeeds();
    }
    for (String name : names) {
      assertThat(output(name, "seq 10000 | cmp - /data/*; test /data/.. -ef /; ls -A /data"))
          .isEqualTo(name);
    }
    assertThat(client.readdir(inlineDirectory)).hasSize(count);
    deletePods();
    awaitNoInlineVolumes();
  }
}

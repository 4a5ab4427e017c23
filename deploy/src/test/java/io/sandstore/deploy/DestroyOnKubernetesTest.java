package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Destroys a Helm release with the CSI driver on a real cluster. Its pods need not start. */
@Tag("long")
@Tag("csi")
class DestroyOnKubernetesTest {
  private static final String KINDS =
      "daemonsets,deployments,statefulsets,jobs,cronjobs,services,secrets,pvc,pv,"
          + "csidrivers,clusterroles,clusterrolebindings";
  private static final String USER =
      """
      apiVersion: v1
      kind: Pod
      metadata: {name: volume-user}
      spec:
        nodeSelector: {sandstore.io/no-such-node: "true"}
        containers: [{name: program, image: "debian:bookworm-slim"}]
        volumes: [{name: data, csi: {driver: csi.sandstore.io}}]
      """;

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of());
  @TempDir Path directory;

  @AfterEach
  void cleanUp() throws Exception {
    here.kubectl("delete", "pod", "volume-user", "--ignore-not-found");
    here.make("k8s-destroy").succeeds();
  }

  private String helm(String... words) throws Exception {
    List<String> command =
        new ArrayList<>(List.of("helm", "--kube-context=" + Shell.CONTEXT, "--namespace=default"));
    command.addAll(List.of(words));
    return here.run(Duration.ofMinutes(3), command).succeeds().output();
  }

  private List<String> objects() throws Exception {
    return here.kubectl("get", KINDS, "-o", "name").lines().toList();
  }

  @Test
  void destroyRefusesWhileAPodHasAVolumeAndThenLeavesNothing() throws Exception {
    here.make("k8s-destroy").succeeds();
    List<String> before = objects();
    helm(
        "install",
        "store",
        ChartTest.CHART,
        "--no-hooks",
        "--set=image=localhost:5000/absent:1,environment=edge",
        "--set=csi.enabled=true,csi.sidecars.provisioner=localhost:5000/absent:1");
    here.kubectl("create", "-f", Files.writeString(directory.resolve("pod.yaml"), USER).toString());

    here.make("k8s-destroy").fails("pod default/volume-user", "state: refused");
    assertThat(objects())
        .contains("statefulset.apps/sandstore", "daemonset.apps/sandstore-csi-node");

    here.kubectl("delete", "pod", "volume-user");
    assertThat(here.make("k8s-destroy").succeeds().output())
        .contains("csidriver/csi.sandstore.io", "secret/sh.helm.release.v1.store.v1");
    assertThat(objects()).isSubsetOf(before);
    assertThat(here.kubectl("get", "pods,storageclasses", "-l", "app=sandstore-csi", "-o", "name"))
        .isEmpty();
  }
}

package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/**
 * Builds the manifest of the {@link LoadPod}. Its labels make it part of the deployment, which
 * destroy.sh deletes. It is privileged, to evict the substrate's pages and to use FUSE.
 */
final class LoadManifest {

  private static final String TEMPLATE =
      """
      {"apiVersion": "v1", "kind": "Pod",
       "metadata": {"labels": {"app": "sandstore", "sandstore.io/instance": "experiment",
                               "component": "load", "sandstore.io/client": "true"}},
       "spec": {
        "restartPolicy": "Never", "terminationGracePeriodSeconds": 0,
        "automountServiceAccountToken": false, "enableServiceLinks": false,
        "securityContext": {"runAsUser": 0, "runAsGroup": 0},
        "tolerations": [{"key": "sandstore.io/storage", "operator": "Equal", "value": "ssd",
                         "effect": "NoSchedule"}],
        "containers": [{"name": "load", "securityContext": {"privileged": true},
                        "resources": {"requests": {"cpu": "250m"}}}],
        "volumes": [{"name": "certs", "secret": {
          "secretName": "sandstore-client-tls", "defaultMode": 256,
          "items": [{"key": "tls.crt", "path": "cert.pem"}, {"key": "tls.key", "path": "key.pem"},
                    {"key": "ca.crt", "path": "ca.pem"}]}}]}}
      """;

  private final ObjectNode pod = new ObjectMapper().readValue(TEMPLATE, ObjectNode.class);
  private final ObjectNode spec = pod.withObject("/spec");
  private final ObjectNode container = spec.withObject("/containers/0");

  /**
   * @param directory of the node, which the pod gets under the same path
   */
  LoadManifest(String name, String node, String image, List<String> command, String directory)
      throws IOException {
    pod.withObject("/metadata").put("name", name);
    spec.put("nodeName", node);
    String pullSecret = System.getenv().getOrDefault("PULL_SECRET", "");
    if (!pullSecret.isEmpty()) {
      spec.putArray("imagePullSecrets").addObject().put("name", pullSecret);
    }
    container.put("image", image);
    // Kubernetes expands $(NAME).
    command.forEach(word -> container.withArray("/command").add(word.replace("$", "$$")));
    mount("certs", LoadPod.CERTIFICATES).put("readOnly", true);
    volume("home", "hostPath").put("path", directory).put("type", "Directory");
    mount("home", directory);
  }

  LoadManifest withHostProcesses() {
    spec.put("hostPID", true);
    return this;
  }

  /**
   * Adds what a workload needs: the program of the nodes' image, their addresses, and shared
   * memory.
   */
  LoadManifest withClientOf(String image) {
    volume("program", "emptyDir");
    ObjectNode copy =
        spec.putArray("initContainers").addObject().put("name", "copy").put("image", image);
    // The AOT cache is valid only for files with the same paths and times.
    List.of("cp", "-a", "/opt/jre", "/opt/sandstore", "/program")
        .forEach(copy.putArray("command")::add);
    copy.putArray("volumeMounts").addObject().put("name", "program").put("mountPath", "/program");
    mount("program", "/opt/jre").put("subPath", "jre");
    mount("program", "/opt/sandstore").put("subPath", "sandstore");
    volume("shm", "emptyDir").put("medium", "Memory");
    mount("shm", "/dev/shm");
    variable("SANDSTORE_SEEDS", Pods.SEEDS);
    variable("SANDSTORE_CERTS", LoadPod.CERTIFICATES);
    return this;
  }

  LoadManifest withSockets() {
    volume("sockets", "persistentVolumeClaim").put("claimName", "sandstore-sockets");
    mount("sockets", "/run/sandstore").put("readOnly", true);
    return this;
  }

  /** Returns the manifest of a pod that is stopped after this time. */
  String json(Duration limit) {
    spec.put("activeDeadlineSeconds", limit.toSeconds());
    return pod.toString();
  }

  private ObjectNode volume(String name, String type) {
    return spec.withArray("/volumes").addObject().put("name", name).putObject(type);
  }

  private ObjectNode mount(String name, String path) {
    return container
        .withArray("/volumeMounts")
        .addObject()
        .put("name", name)
        .put("mountPath", path);
  }

  private void variable(String name, String value) {
    container.withArray("/env").addObject().put("name", name).put("value", value);
  }
}

package io.sandstore.experiment;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.LoadPlan;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Runs a load in a pod of the nodes' image, on their machine. The pod does not depend on this
 * computer, and its log holds the result until the deployment is destroyed.
 *
 * @param node the Kubernetes node that has the substrate
 */
record LoadPod(Shell kubectl, String node, String image, OutageWatch watch) {

  static final String CERTIFICATES = "/certs";

  private static final String NAME = "sandstore-load";
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration POLL = Duration.ofSeconds(3);
  private static final Duration START_LIMIT = Duration.ofMinutes(3);
  private static final int LOG_LINES = 20;

  LoadResult run(LoadJob job) throws IOException, InterruptedException {
    Path manifest = Files.createTempFile("sandstore-load", ".yaml");
    try {
      Files.writeString(manifest, manifest(job));
      retry("apply", "--filename=" + manifest);
    } finally {
      Files.delete(manifest);
    }
    System.out.println("  the load runs in pod " + NAME);
    awaitExit(limit(job.plan()));
    return parse(retry("logs", "--tail=" + LOG_LINES, NAME));
  }

  /**
   * The labels make the pod part of the deployment, which destroy.sh deletes. It is privileged to
   * read the nodes' counters, evict the substrate's pages and kill the primary. Values are inserted
   * as JSON, which YAML reads literally.
   */
  private String manifest(LoadJob job) throws IOException {
    String pullSecret = System.getenv().getOrDefault("PULL_SECRET", "");
    List<String> command =
        List.of(
            "/opt/jre/bin/java",
            "@/opt/sandstore/jvm.options",
            "-XX:AOTCache=/opt/sandstore/servers.aot",
            "-Xmx1g",
            "-Dsandstore.log=ERROR",
            "-cp",
            "/opt/sandstore/sandstore-cli-current.jar",
            LoadJob.class.getName(),
            JSON.writeValueAsString(job).replace("$", "$$")); // Kubernetes expands $(NAME).
    return """
      apiVersion: v1
      kind: Pod
      metadata:
        name: %s
        labels: {app: sandstore, sandstore.io/instance: experiment, component: load}
      spec:
        nodeName: %s
        hostPID: true
        restartPolicy: Never
        activeDeadlineSeconds: %s
        terminationGracePeriodSeconds: 0
        automountServiceAccountToken: false
        enableServiceLinks: false
        imagePullSecrets: %s
        tolerations:
          - {key: sandstore.io/storage, operator: Equal, value: ssd, effect: NoSchedule}
        containers:
          - name: load
            image: %s
            command: %s
            securityContext: {privileged: true, runAsUser: 0, runAsGroup: 0}
            resources:
              requests: {cpu: 250m}
            volumeMounts:
              - {name: certs, mountPath: %s, readOnly: true}
              - {name: home, mountPath: %8$s}
        volumes:
          - {name: home, hostPath: {path: %8$s, type: Directory}}
          - name: certs
            secret:
              secretName: sandstore-client-tls
              defaultMode: 256
              items: [{key: tls.crt, path: cert.pem}, {key: tls.key, path: key.pem}, {key: ca.crt, path: ca.pem}]
      """
        .formatted(
            NAME,
            JSON.writeValueAsString(node),
            limit(job.plan()).toSeconds(),
            JSON.writeValueAsString(
                pullSecret.isEmpty() ? List.of() : List.of(Map.of("name", pullSecret))),
            JSON.writeValueAsString(image),
            JSON.writeValueAsString(command),
            CERTIFICATES,
            JSON.writeValueAsString(job.placement().home()));
  }

  /** Allows three times the phases, 20 files per second, and half an hour for all else. */
  private static Duration limit(LoadPlan plan) {
    long phases = (plan.phases().size() + 2L) * plan.concurrencies().size();
    return Duration.ofMinutes(30)
        .plusSeconds(3 * (plan.warmUpSeconds() + phases * plan.seconds()) + plan.files() / 20);
  }

  /** Counts polls instead of time, so that an outage does not use up the limits. */
  private void awaitExit(Duration limit) throws IOException, InterruptedException {
    for (Duration waited = Duration.ZERO; ; waited = waited.plus(POLL)) {
      Thread.sleep(POLL);
      String status =
          retry(
              "get",
              "pod",
              NAME,
              "--output=jsonpath={.status.phase} {.status.message}"
                  + "{.status.containerStatuses[*].state.waiting.reason}");
      if (status.equals("Succeeded") || status.equals("Failed")) {
        return;
      }
      Duration allowed = status.startsWith("Pending") ? START_LIMIT : limit;
      if (status.startsWith("Failed") || waited.compareTo(allowed) > 0) {
        throw new IOException("pod %s after %d s: %s".formatted(NAME, waited.toSeconds(), status));
      }
    }
  }

  private String retry(String... arguments) throws IOException, InterruptedException {
    for (int attempt = 1; ; attempt++) {
      try {
        return kubectl.run(arguments);
      } catch (IOException e) {
        if (attempt == Conductor.ATTEMPTS) {
          throw e;
        }
        watch.awaitSite();
      }
    }
  }

  static LoadResult parse(String log) throws IOException {
    for (String line : log.lines().toList()) {
      if (line.startsWith(LoadJob.RESULT)) {
        return JSON.readValue(line.substring(LoadJob.RESULT.length()), LoadResult.class);
      }
    }
    if (log.contains("Could not find or load main class")) {
      throw new IOException("the image is too old for --load pod: run 'make k8s-build'");
    }
    throw new IOException(
        "pod %s exited without a result: %s".formatted(NAME, log.replaceAll("\\s+", " ")));
  }
}

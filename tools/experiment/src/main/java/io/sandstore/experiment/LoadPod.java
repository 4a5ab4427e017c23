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
import java.util.stream.Stream;

/**
 * Runs the phases or a workload in a pod on the nodes' machine. The pod does not depend on this
 * computer, and its log holds the result until the deployment is destroyed.
 *
 * @param node the Kubernetes node that has the substrate
 * @param image of the nodes, which also provides the client
 */
record LoadPod(Shell kubectl, String node, String image, OutageWatch watch) {

  static final String CERTIFICATES = "/certs";

  private static final String NAME = "sandstore-load";
  private static final ObjectMapper JSON = VersionLoad.json();
  private static final Duration POLL = Duration.ofSeconds(3);
  private static final int LOG_LINES = 20;

  /** For a pod that cannot pull its image. A pull that only takes long has the whole limit. */
  private static final Duration RETRY_LIMIT = Duration.ofMinutes(3);

  /** Runs the phases. They need the nodes' processes, to read counters and kill the primary. */
  LoadResult run(LoadJob job) throws IOException, InterruptedException {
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
            JSON.writeValueAsString(job));
    LoadManifest manifest = new LoadManifest(NAME, node, image, command, job.placement().home());
    return parse(run(manifest.withHostProcesses(), limit(job.plan())));
  }

  /**
   * Runs a workload, and returns its JSON.
   *
   * @param workloads their image
   * @param sockets true if the nodes have a volume of sockets
   */
  String runWorkload(String workloads, List<String> arguments, Path substrate, boolean sockets)
      throws IOException, InterruptedException {
    List<String> command =
        Stream.concat(Stream.of("/opt/workloads/run-workload.sh"), arguments.stream()).toList();
    LoadManifest manifest =
        new LoadManifest(NAME, node, workloads, command, substrate.toString()).withClientOf(image);
    return result(run(sockets ? manifest.withSockets() : manifest, WorkloadCluster.RUN_LIMIT));
  }

  /** Returns the end of the pod's log. */
  private String run(LoadManifest manifest, Duration limit)
      throws IOException, InterruptedException {
    Path file = Files.createTempFile("sandstore-load", ".json");
    try {
      Files.writeString(file, manifest.json(limit));
      retry("apply", "--filename=" + file);
    } finally {
      Files.delete(file);
    }
    System.out.println("  the load runs in pod " + NAME);
    awaitExit(limit);
    return retry("logs", "--tail=" + LOG_LINES, "--container=load", NAME);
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
      Duration allowed = status.matches("Pending.*(Err|BackOff|Invalid).*") ? RETRY_LIMIT : limit;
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
    return JSON.readValue(result(log), LoadResult.class);
  }

  private static String result(String log) throws IOException {
    for (String line : log.lines().toList()) {
      if (line.startsWith(LoadJob.RESULT)) {
        return line.substring(LoadJob.RESULT.length());
      }
    }
    if (log.contains("Could not find or load main class") || log.contains("Unrecognized field")) {
      throw new IOException("the image is too old for this load in a pod: omit LOAD=pod");
    }
    throw new IOException(
        "pod %s exited without a result: %s".formatted(NAME, log.replaceAll("\\s+", " ")));
  }
}

package io.sandstore.experiment;

import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.Placement;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Nodes that the flows deploy and destroy, with their volumes on the turn's disk. */
final class Pods implements Nodes {

  static final List<String> NAMES = List.of("sandstore-0", "sandstore-1", "sandstore-2");
  static final String SEEDS =
      String.join(",", NAMES.stream().map(pod -> pod + ".sandstore-headless:9070").toList());

  private static final String CONNECT = "the nodes connect through ";
  private static final String RUNS_AT = "Sand Store runs at ";
  private static final String CERTIFICATE = "an admin's certificate: SANDSTORE_CERTS=";

  /** Every runtime names a container's control group by its id; some put a helper beside it. */
  private static final String FIND_PROCESS =
      """
      cd /proc
      for file in $(grep -ls "$1" [0-9]*/cgroup); do
        if grep -qsx java "${file%/*}/comm"; then echo "${file%/*}"; exit; fi
      done
      echo "no process of container $1 runs on the node that has the substrate" >&2
      exit 1
      """;

  private final Shell kubectl;
  private final Shell flows;
  private final String plannedTransport;
  private final Disk disk;
  private final NodeProfile profile;
  private final LoadPod loadPod;
  private final Map<String, Long> processes = new LinkedHashMap<>();
  private String transport = "";
  private String endpoint = "";
  private String certificate = "";
  private boolean deployed;
  private boolean closed;

  /**
   * @param transport between the nodes when the experiment started, in the words of the flows
   */
  Pods(RunSetup run, Disk disk, LoadPod loadPod, String transport) {
    this.profile = run.profile();
    this.loadPod = loadPod;
    this.kubectl = loadPod.kubectl();
    this.plannedTransport = transport;
    this.disk = disk;
    int memory = run.plan().workloads().memoryMebibytes();
    Shell deploy =
        Shell.HERE.through(
            "env",
            "SANDSTORECONFIG=off", // A temporary deployment must not become the user's context.
            "PROFILE=" + Checkout.profileForFlows(profile.profile()),
            "EXPERIMENT_IMAGE=" + loadPod.image(),
            "REPLICAS=" + NAMES.size(),
            "DISKS=" + disk.layout().list(_ -> "sandstore-local-ssd"),
            "SUBSTRATE_MOUNT=" + disk.directory());
    this.flows = memory == 0 ? deploy : deploy.through("CACHE_MB=" + memory);
  }

  @Override
  public synchronized void start() throws IOException {
    if (closed) {
      throw new IOException("interrupted");
    }
    for (String pod : NAMES) {
      // As the provisioner makes them: the nodes are not root.
      disk.shell().run("mkdir", "-p", "-m", "777", disk.directory().resolve(pod).toString());
    }
    deployed = true;
    String said = flows.run(Checkout.resolve("deploy/flows/deploy.sh").toString());
    endpoint = after(RUNS_AT, said);
    certificate = after(CERTIFICATE, said);
    transport = after(CONNECT, said);
    requireSameTransport(plannedTransport, transport);
    for (String pod : NAMES) {
      String container =
          field(pod, ".status.containerStatuses[0].containerID").replaceFirst(".*/", "");
      long process = Long.parseLong(disk.shell().script(FIND_PROCESS, container));
      disk.requireHolds(pod, Path.of("/proc/" + process + "/root/data"));
      processes.put(pod, process);
    }
    requireSettings();
    System.out.println("  deployed at " + endpoint + ", the nodes' data is in " + disk.directory());
  }

  /** Fails if a change of the cluster has replaced sockets with TLS or back. A profile may. */
  static void requireSameTransport(String planned, String actual) throws IOException {
    if (!actual.equals(planned) && !actual.endsWith("SANDSTORE_SOCKET_DIR is off")) {
      throw new IOException(
          "cannot compare this run: its nodes connect through %s; the experiment started with %s"
              .formatted(actual, planned));
    }
  }

  /** Returns true if the started nodes have a volume of sockets. */
  boolean sharesSockets() {
    return transport.equals("local sockets");
  }

  /** Fails if the deploy has replaced a swept setting, as it does for some environments. */
  private void requireSettings() throws IOException {
    for (Map.Entry<String, String> setting : profile.required().entrySet()) {
      String path = "--output=jsonpath={.data." + setting.getKey() + "}";
      String actual = kubectl.run("get", "configmap", "sandstore-config", path);
      if (!actual.equals(setting.getValue())) {
        throw new IOException(
            "cannot sweep %s: the deploy set it to '%s' instead of '%s'"
                .formatted(setting.getKey(), actual, setting.getValue()));
      }
    }
  }

  private static String after(String words, String said) throws IOException {
    return said.lines()
        .filter(line -> line.startsWith(words))
        .findFirst()
        .orElseThrow(
            () ->
                new IOException(
                    "the deploy output has no line starting with '" + words + "': " + said))
        .substring(words.length());
  }

  private String field(String pod, String path) throws IOException {
    return kubectl.run("get", "pod", pod, "--output=jsonpath={" + path + "}");
  }

  @Override
  public LoadResult load(Plan plan) throws IOException, InterruptedException {
    Placement placement = disk.placement(processes);
    if (!plan.loadInPod()) {
      return new LoadJob(plan.load(), placement, endpoint, certificate).run(disk.shell());
    }
    return loadPod.run(new LoadJob(plan.load(), placement, SEEDS, LoadPod.CERTIFICATES));
  }

  /** The primary that was killed has restarted, and so has two logs. */
  @Override
  public void keep(Path directory) throws IOException {
    for (String pod : processes.keySet()) {
      String earlier =
          field(pod, ".status.containerStatuses[0].lastState.terminated.reason").isEmpty()
              ? ""
              : kubectl.run("logs", "--previous", pod) + "\n";
      Files.writeString(directory.resolve(pod + ".log"), earlier + kubectl.run("logs", pod) + "\n");
    }
  }

  @Override
  public List<String> lastWords() throws IOException {
    List<String> words = new ArrayList<>();
    for (String pod : processes.keySet()) {
      words.add(pod + " last logged: " + kubectl.run("logs", "--tail=1", pod));
    }
    return words;
  }

  @Override
  public synchronized void close() throws IOException {
    closed = true;
    if (deployed) {
      flows
          .run(Checkout.resolve("deploy/flows/destroy.sh").toString())
          .lines()
          .dropWhile(line -> !line.startsWith("deleted:"))
          .forEach(line -> System.out.println("  " + line));
      deployed = false;
    }
  }
}

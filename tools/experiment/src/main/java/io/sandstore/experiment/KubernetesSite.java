package io.sandstore.experiment;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The node of a cluster that has the SSD, reached through a privileged pod (decision 49). */
final class KubernetesSite implements Site {

  private static final String POD = "sandstore-substrate";
  private static final String FLOW = Checkout.resolve("deploy/flows/experiment.sh").toString();
  private static final String FACT = "fact ";
  private static final String IMAGE = "image ";
  private static final String WORKLOADS_IMAGE = IMAGE + "of the workloads";
  private static final Path PROVISIONERS_DEFAULT = Path.of("/opt/local-path-provisioner");

  private final String context = variable("KUBE_CONTEXT", "minikube-laptop");
  private final String namespace = variable("NAMESPACE", "default");
  private final Shell withoutDeadline =
      Shell.HERE.through("kubectl", "--context=" + context, "--namespace=" + namespace);
  private final Shell kubectl = withoutDeadline.through("--request-timeout=30s");

  /** Labels the pod, so that a rejected experiment does not delete that of another. */
  private String owner = "";

  private String node = "";
  private String anyImage = "";
  private final Map<String, String> facts = new LinkedHashMap<>();
  private Optional<Path> directory;
  private boolean mayHavePod;
  private boolean leftoversRemoved;
  private volatile boolean mayHaveSubstrate;

  /**
   * Nothing is asked of the cluster yet.
   *
   * @param directory on the node; empty: that of the local-path provisioner
   */
  KubernetesSite(Optional<Path> directory) {
    if (directory.isPresent() && !directory.get().isAbsolute()) {
      throw new IllegalArgumentException(
          "--dir must be an absolute path on the Kubernetes node, not " + directory.get());
    }
    this.directory = directory;
  }

  /** As the flows read it. */
  private static String variable(String name, String otherwise) {
    String value = System.getenv().getOrDefault(name, "");
    return value.isEmpty() ? otherwise : value;
  }

  @Override
  public Version version(String name) throws IOException {
    return Images.isReference(name) ? Images.version(name) : Version.ofGit(name);
  }

  @Override
  public Map<String, String> open(Setup setup) throws IOException {
    // A resume runs the images that the experiment started with.
    facts.putAll(setup.earlier());
    facts.keySet().removeIf(name -> !name.startsWith(IMAGE));
    if (facts.isEmpty()) {
      provideImages(setup);
    }
    return enter(setup.owner());
  }

  /** Builds what is to be measured, because a tag in the registry may be of any age. */
  private void provideImages(Setup setup) throws IOException {
    if (setup.versions().isEmpty()) {
      Images.Image image = Images.ofCheckout();
      setup.profiles().forEach(profile -> facts.put(IMAGE + profile, image.reference()));
      facts.put("commit", image.commit());
    }
    for (Version version : setup.versions()) {
      facts.put(IMAGE + version.label(), Images.of(version));
    }
    if (!setup.workloads().names().isEmpty()) {
      facts.put(WORKLOADS_IMAGE, Images.ofWorkloads(setup.workloads()));
    }
  }

  private synchronized Map<String, String> enter(String owner) throws IOException {
    this.owner = owner;
    anyImage = facts.values().iterator().next();
    mayHavePod = true;
    Shell.HERE
        .run(FLOW, owner, anyImage)
        .lines()
        .filter(line -> line.startsWith(FACT))
        .map(line -> line.substring(FACT.length()).split(": ", 2))
        .forEach(fact -> facts.put(fact[0], fact[1]));
    leftoversRemoved = true;
    node = kubectl.run("get", "pod", POD, "--output=jsonpath={.spec.nodeName}");
    facts.put("Kubernetes", "node %s of context %s".formatted(node, context));
    facts.put("namespace", namespace);
    if (directory.isEmpty()) {
      String config =
          kubectl.run(
              "get",
              "configmaps",
              "--all-namespaces",
              "--field-selector=metadata.name=local-path-config",
              "--output=jsonpath={.items[*].data.config\\.json}");
      directory = Optional.of(provisionersDirectory(config, node));
    }
    shell().run("mkdir", "-p", directory().toString());
    kubectl.run(
        "annotate",
        "--overwrite",
        "pod",
        POD,
        "sandstore.io/home=" + home()); // for 'make k8s-destroy'
    return facts;
  }

  /** Where the local-path provisioner puts a node's volumes, by its config.json. */
  static Path provisionersDirectory(String config, String node) throws IOException {
    JsonNode entries = new ObjectMapper().readTree(config).path("nodePathMap");
    for (String name : List.of(node, "DEFAULT_PATH_FOR_NON_LISTED_NODES")) {
      for (JsonNode entry : entries) {
        if (entry.path("node").asText().equals(name) && entry.path("paths").has(0)) {
          return Path.of(entry.path("paths").path(0).asText());
        }
      }
    }
    return PROVISIONERS_DEFAULT;
  }

  @Override
  public boolean isReachable() {
    try {
      withoutDeadline.run("get", "--raw=/version", "--request-timeout=5s");
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Each deploy needs Docker and the registry. */
  @Override
  public boolean canStartNodes() {
    try {
      Shell.HERE.run(Checkout.resolve("deploy/flows/probe-registry.sh").toString(), anyImage);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** Its commands, such as fio, may take minutes, so only the limit of {@link Shell} applies. */
  @Override
  public Shell shell() {
    return withoutDeadline.through("exec", POD, "--", "/on-node");
  }

  /** Commands in the pod itself take the same lock as those that run on the node. */
  @Override
  public Mkfs mkfs() {
    Shell pod = withoutDeadline.through("exec", POD, "--", "flock", "--close", "/on-node");
    return new Mkfs(shell(), Optional.of(pod));
  }

  @Override
  public Path directory() {
    return directory.orElseThrow();
  }

  @Override
  public Path home() {
    return directory().resolve("sandstore-experiment-" + namespace);
  }

  @Override
  public Pods nodes(RunSetup run, Disk disk, OutageWatch watch) {
    mayHaveSubstrate = true;
    return new Pods(run, disk, loadPod(run, watch), fact("nodes connect through"));
  }

  @Override
  public WorkloadCluster workloadCluster(RunSetup run, Disk disk, OutageWatch watch) {
    return new PodWorkloadCluster(
        nodes(run, disk, watch), loadPod(run, watch), fact(WORKLOADS_IMAGE), disk);
  }

  private LoadPod loadPod(RunSetup run, OutageWatch watch) {
    String side = run.version().map(Version::label).orElse(run.profile().imageOf());
    return new LoadPod(kubectl, node, fact(IMAGE + side), watch);
  }

  private String fact(String name) {
    return Objects.requireNonNull(facts.get(name), name);
  }

  @Override
  public void stopLeftovers(Disk disk) {
    // The flow of open() has removed them.
  }

  @Override
  public synchronized void close() throws IOException {
    if (!mayHavePod) {
      return;
    }
    try {
      if (mayHaveSubstrate) {
        shell()
            .script(
                "[ ! -e \"$1\" ] || { echo \"$1 is still there\" >&2; exit 1; }",
                home().toString());
        mayHaveSubstrate = false;
      }
      String selector = "--selector=sandstore.io/experiment=" + owner;
      String homes = "--output=jsonpath={.items[*].metadata.annotations.sandstore\\.io/home}";
      // The pod of a killed process is the only record of its substrate.
      if (leftoversRemoved || kubectl.run("get", "pods", selector, homes).isEmpty()) {
        kubectl.run("delete", "pods", selector);
        Shell.HERE.run(FLOW, "--end", owner);
      }
      mayHavePod = false;
    } catch (IOException e) {
      throw new IOException(
          "%s; to clean up without resuming, run: make k8s-destroy NAMESPACE=%s"
              .formatted(e.getMessage(), namespace),
          e);
    }
  }
}

package io.sandstore.experiment;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.Shell;
import io.sandstore.experiment.internal.runner.Checkout;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The node of a cluster that has the SSD, reached through a privileged pod (decision 49). */
final class KubernetesSite implements Site {

  private static final String POD = "sandstore-substrate";
  private static final String FLOW = Checkout.resolve("deploy/flows/experiment.sh").toString();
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
  public synchronized Map<String, String> open(Setup setup) throws IOException {
    if (!setup.versions().isEmpty()) {
      throw new IllegalArgumentException("--versions needs --where local");
    }
    List<String> profiles = setup.profiles();
    owner = setup.owner();
    List<String> flow = new ArrayList<>(List.of(FLOW, owner));
    profiles.forEach(profile -> flow.add(Checkout.profileForFlows(profile)));
    mayHavePod = true;
    Shell.HERE
        .run(flow)
        .lines()
        .filter(line -> line.startsWith("image "))
        .map(line -> line.split(": ", 2))
        .forEach(image -> facts.put(asGiven(image[0], profiles), image[1]));
    leftoversRemoved = true;
    anyImage = facts.values().iterator().next();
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

  /** Names a profile file in the flow's "image PROFILE" as the user did. */
  private static String asGiven(String fact, List<String> profiles) {
    return profiles.stream()
        .filter(profile -> fact.equals("image " + Checkout.profileForFlows(profile)))
        .findFirst()
        .map(profile -> "image " + profile)
        .orElse(fact);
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
  public Nodes nodes(RunSetup run, Disk disk, OutageWatch watch) {
    NodeProfile profile = run.profile();
    mayHaveSubstrate = true;
    String image = facts.getOrDefault("image " + profile.imageOf(), "");
    return new Pods(kubectl, profile, image, disk, new LoadPod(kubectl, node, image, watch));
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

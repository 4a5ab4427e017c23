package io.sandstore.manifests;

import static io.sandstore.manifests.Workloads.CERTIFICATES;
import static io.sandstore.manifests.Workloads.GATEWAY;
import static io.sandstore.manifests.Workloads.NODE;
import static io.sandstore.manifests.Workloads.POD;
import static io.sandstore.manifests.YamlFile.literal;

import io.sandstore.config.DiskClaim;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Applies the choices of a deployment to the committed manifests. */
public final class DeploymentRenderer {

  private static final String IMAGE = "sandstore-node:raft-latest";
  private static final String OWN_CLASS = "sandstore-local-ssd";
  private static final String SSD_LABEL = "sandstore.io/storage";
  private static final String PORTS = "spec.ports";
  private static final String SOCKET_VOLUME =
      "{name: sockets, persistentVolumeClaim: {claimName: sandstore-sockets}}";

  private final ConfigMapRenderer config;
  private final Choices choices;

  /** The output by file name. Nothing is written before all edits have succeeded. */
  private final Map<String, YamlFile> files = new TreeMap<>();

  public DeploymentRenderer(ConfigMapRenderer config, Choices choices) {
    this.config = config;
    this.choices = choices;
  }

  /** Writes the manifests into the directory of the ConfigMap. Call it once. */
  public void write() throws IOException {
    for (Path source : yamlFiles(config.from.resolve("k8s"))) {
      if (!source.endsWith("configmap.yaml")) {
        load(source);
      }
    }
    load(config.from.resolve("certificates/certificates.yaml"));
    YamlNode configMap = config.render(choices.standalone());
    add("configmap.yaml", configMap);

    YamlNode nodes = object("statefulset-sandstore", "StatefulSet", "sandstore");
    editNodes(nodes, configMap.text("metadata.name"));
    editStorage(nodes);
    editClientPort();
    editCertificates(configMap.at("data.SANDSTORE_ETCD_PREFIX").text());
    if (!choices.etcdImage().isEmpty()) {
      etcd().at(POD + ".containers.etcd.image").set(choices.etcdImage());
    }
    if (choices.s3Port() != null) {
      addGateway(choices.s3Port());
    }
    if (choices.sockets()) {
      shareSockets(nodes);
    }
    if (choices.standalone()) {
      addSetupJob();
    } else {
      leaveRolloutToFlows(nodes);
    }
    if (choices.overlay() != null) {
      editOverlay(choices.overlay());
    }
    for (Map.Entry<String, YamlFile> file : files.entrySet()) {
      config.write(file.getKey(), file.getValue());
    }
  }

  /** Reads a manifest and makes the edits that apply to all, including those that a user added. */
  private void load(Path source) throws IOException {
    YamlFile file = YamlFile.read(source);
    InstanceMark.change(file, InstanceMark.BY_HAND, config.instance);
    chooseApis(file);
    for (YamlNode image : file.valuesOf("image")) {
      if (image.text().equals(IMAGE)) {
        image.set(choices.image());
      }
    }
    if (!choices.pullSecret().isEmpty()) {
      file.nodes().stream()
          .filter(node -> node.keys().contains("containers"))
          .forEach(this::addPullSecret);
    }
    files.put(source.getFileName().toString(), file);
  }

  private void chooseApis(YamlFile file) {
    for (YamlNode object : file.documents()) {
      if (choices.betaApis() && object.text("kind").matches("CronJob|PodDisruptionBudget")) {
        YamlNode version = object.at("apiVersion");
        version.set(version.text().replaceFirst("/v1$", "/v1beta1"));
      }
    }
  }

  private void addPullSecret(YamlNode pod) {
    if (pod.find("imagePullSecrets").isEmpty()) {
      pod.put("imagePullSecrets", literal("[]"));
    }
    YamlNode secret = YamlNode.mapping();
    secret.put("name", choices.pullSecret());
    pod.at("imagePullSecrets").add(secret);
  }

  private void requireImage(YamlNode container) {
    YamlNode image = container.at("image");
    if (!image.text().equals(choices.image())) {
      throw image.error(
          "is '%s' instead of '%s', so it cannot be changed to '%s'"
              .formatted(image.text(), IMAGE, choices.image()));
    }
  }

  private void editNodes(YamlNode nodes, String configMap) {
    requireImage(nodes.at(NODE));
    YamlNode annotations = nodes.at("metadata.annotations");
    annotations.put("sandstore.io/manifests", choices.checksum());
    annotations.put("sandstore.io/choices", choices.variables());
    Workloads.configMapReference(nodes).set(configMap);
    nodes.replaceDefault("spec.replicas", 3, choices.nodes());
    String requests = NODE + ".resources.requests";
    String limits = NODE + ".resources.limits";
    nodes.replaceDefault(requests + ".memory", "640Mi", choices.memoryMb() + "Mi");
    nodes.replaceDefault(limits + ".memory", "640Mi", choices.memoryMb() + "Mi");
    nodes.replaceDefault(requests + ".cpu", "250m", choices.cpus() * 125 + "m");
    nodes.replaceDefault(limits + ".cpu", "2", Integer.toString(choices.cpus()));
    if (!choices.javaOptions().isEmpty()) {
      addVariable(nodes, "_JAVA_OPTIONS", choices.javaOptions()); // It overrides the command line.
    }
    NodeSecrets.mount(nodes, choices);
    NodeSecrets.grant(object("rbac", "Role", "sandstore"), "", choices.prepared());
  }

  private static void addVariable(YamlNode nodes, String name, String value) {
    YamlNode variable = YamlNode.mapping();
    variable.put("name", name);
    variable.put("value", value);
    nodes.at(NODE + ".env").addFirst(variable);
  }

  private void editStorage(YamlNode nodes) {
    dataClaim(nodes)
        .replaceDefault("spec.resources.requests.storage", "20Gi", choices.claimGb() + "Gi");
    for (YamlNode set : List.of(nodes, etcd())) {
      dataClaim(set).replaceDefault("spec.storageClassName", OWN_CLASS, choices.storageClass());
    }
    addDisks(nodes);
    if (!choices.storageClass().equals(OWN_CLASS)
        && !choices.sockets()
        && choices.diskClaims().stream().noneMatch(disk -> disk.storageClass().equals(OWN_CLASS))) {
      files.remove("storageclass.yaml");
    }
  }

  private void addDisks(YamlNode nodes) {
    YamlNode mounts = nodes.at(NODE + ".volumeMounts");
    String previous = "data";
    for (DiskClaim disk : choices.diskClaims()) {
      YamlNode claim = dataClaim(nodes).copy();
      claim.at("metadata.name").set(disk.name());
      claim.at("spec").put("storageClassName", disk.storageClass());
      claim.at("spec.resources.requests.storage").set(disk.gibibytes() + "Gi");
      nodes.at("spec.volumeClaimTemplates").add(claim);
      YamlNode mount = YamlNode.mapping();
      mount.put("name", disk.name());
      mount.put("mountPath", "/disks/" + disk.name());
      mounts.addAfter(mounts.at(previous), mount);
      previous = disk.name();
    }
    if (!choices.disks().isEmpty()) {
      addVariable(nodes, "SANDSTORE_DISKS", choices.disks());
    }
  }

  private static YamlNode dataClaim(YamlNode set) {
    YamlNode claims = set.at("spec.volumeClaimTemplates");
    return claims.items().stream()
        .filter(claim -> claim.text("metadata.name").equals("data"))
        .findFirst()
        .orElseThrow(() -> claims.error("has no claim named data"));
  }

  private void editClientPort() {
    YamlNode service = object("service-nodeport", "Service", "sandstore-client");
    if (choices.nodePort() == null) {
      service.at(PORTS + ".client").remove("nodePort");
    } else {
      service.replaceDefault(PORTS + ".client.nodePort", 30080, choices.nodePort());
    }
  }

  private void editCertificates(String etcdPrefix) {
    YamlNode container = renewal().at(CERTIFICATES);
    requireImage(container);
    setArgument(container, "--nodes=", choices.founders());
    setArgument(container, "--max-nodes=", choices.prepared());
    setArgument(container, "--etcd-prefix=", etcdPrefix);
    YamlNode role = object("certificates", "Role", "sandstore-certificates");
    NodeSecrets.grant(role, "-tls", choices.prepared());
  }

  private static void setArgument(YamlNode container, String option, Object value) {
    container.at("args").itemStartingWith(option).set(option + value);
  }

  private void addGateway(int port) throws IOException {
    load(config.from.resolve("s3/gateway.yaml"));
    object("gateway", "Service", "sandstore-s3")
        .replaceDefault(PORTS + ".s3.nodePort", 30900, port);
    YamlNode container = gateway().at(GATEWAY);
    requireImage(container);
    String targets =
        IntStream.range(0, choices.founders())
            .mapToObj(node -> "sandstore-" + node + ".sandstore-headless:9070")
            .collect(Collectors.joining(","));
    setArgument(container, "--target=", targets);
    renewGatewayCertificate();
  }

  /** The certificate also gets the address of the machine that issues it, for the NodePort. */
  private void renewGatewayCertificate() {
    YamlNode container = renewal().at(CERTIFICATES);
    YamlNode arguments = container.at("args");
    arguments.addAfter(
        arguments.itemStartingWith("maintain-secrets"),
        "--https-host=" + choices.httpsHosts() + ",$(HOST_IP)");
    container.put(
        "env", literal("[{name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}]"));
    YamlNode role = object("certificates", "Role", "sandstore-certificates");
    role.at("rules").items().getFirst().at("resourceNames").add("sandstore-https-tls");
  }

  private void shareSockets(YamlNode nodes) {
    addOwn(
        "volume-sockets.yaml",
        literal(
            """
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata:
              name: sandstore-sockets
              labels: {app: sandstore, component: sockets}
            spec:
              accessModes: [ReadWriteOnce]
              storageClassName: sandstore-local-ssd
              resources:
                requests: {storage: 1Gi}
            """));
    // The volume's root may be writable by all users, which a node rejects.
    addVariable(nodes, "SANDSTORE_SOCKET_DIR", "/run/sandstore/nodes");
    nodes.at(POD + ".volumes").addFirst(literal(SOCKET_VOLUME));
    YamlNode mounts = nodes.at(NODE + ".volumeMounts");
    mounts.addAfter(mounts.at("data"), literal("{name: sockets, mountPath: /run/sandstore}"));
    if (choices.s3Port() != null) {
      gateway().at(POD + ".volumes").addFirst(literal(SOCKET_VOLUME));
      gateway()
          .at(GATEWAY + ".volumeMounts")
          .add(literal("{name: sockets, mountPath: /run/sandstore, readOnly: true}"));
    }
  }

  /** Runs the CronJob's pod once. A Job cannot be changed, so each build gets its own. */
  private void addSetupJob() {
    if (choices.s3Port() != null) {
      YamlNode arguments = renewal().at(CERTIFICATES + ".args");
      arguments.addAfter(arguments.itemStartingWith("maintain-secrets"), "--s3-key");
    }
    YamlNode job =
        literal(
            """
            # Creates the certificates and etcd's users. The other pods start when its Secrets exist.
            apiVersion: batch/v1
            kind: Job
            metadata:
              name: sandstore-setup
              labels: {app: sandstore}
            """);
    YamlNode spec = renewal().at("spec.jobTemplate.spec").copy();
    String content = new YamlFile("", List.of(spec)).text();
    job.at("metadata.name").set(Workloads.versionedName("sandstore-setup", content));
    job.put("spec", spec);
    addOwn("setup.yaml", job);
  }

  /** The flows pace a rollout themselves, and check that a machine has the SSD label. */
  private static void leaveRolloutToFlows(YamlNode nodes) {
    nodes.at("spec").remove("minReadySeconds");
    nodes.find(POD + ".affinity.nodeAffinity").ifPresent(DeploymentRenderer::requireSsd);
  }

  private static void requireSsd(YamlNode affinity) {
    String preferred = "preferredDuringSchedulingIgnoredDuringExecution";
    String required = "requiredDuringSchedulingIgnoredDuringExecution";
    if (affinity.find(required).isPresent()) {
      return; // A user's own requirement takes the place of ours.
    }
    YamlNode terms = affinity.at(preferred);
    YamlNode ssd =
        terms.items().stream()
            .filter(term -> term.descendants().stream().anyMatch(n -> n.text().equals(SSD_LABEL)))
            .findFirst()
            .orElseThrow(() -> terms.error("has no term for the label " + SSD_LABEL));
    YamlNode selector = literal("nodeSelectorTerms: []");
    selector.at("nodeSelectorTerms").add(ssd.at("preference"));
    affinity.put(required, selector);
    terms.removeItems(term -> term.node() == ssd.node());
    if (terms.items().isEmpty()) {
      affinity.remove(preferred);
    }
  }

  private void editOverlay(Path overlay) throws IOException {
    for (Path path : yamlFiles(overlay)) {
      YamlFile file = YamlFile.read(path);
      InstanceMark.change(file, InstanceMark.BY_HAND, config.instance);
      chooseApis(file);
      file.nodes().stream().filter(YamlNode::isList).forEach(this::listClients);
      Files.writeString(path, file.text());
    }
  }

  private void listClients(YamlNode list) {
    if (list.items().stream().anyMatch(item -> item.text().equals("CLIENTS"))) {
      list.removeItems(item -> item.text().equals("CLIENTS"));
      choices.clients().stream().filter(range -> !range.isEmpty()).forEach(list::add);
    }
  }

  private void addOwn(String name, YamlNode object) {
    object.at("metadata.labels").put(InstanceMark.LABEL, config.instance);
    add(name, object);
  }

  private void add(String name, YamlNode object) {
    files.put(name, new YamlFile(name, List.of(object)));
  }

  private YamlNode etcd() {
    return object("statefulset-etcd", "StatefulSet", "etcd-cluster");
  }

  private YamlNode renewal() {
    return object("certificates", "CronJob", "sandstore-certificates");
  }

  private YamlNode gateway() {
    return object("gateway", "Deployment", "sandstore-s3");
  }

  private YamlNode object(String fileName, String kind, String name) {
    YamlFile file = files.get(fileName + ".yaml");
    if (file == null) {
      throw new IllegalArgumentException(
          "%s has no %s.yaml".formatted(config.from.resolve("k8s"), fileName));
    }
    return file.object(kind, name);
  }

  private static List<Path> yamlFiles(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries
          .filter(file -> file.getFileName().toString().matches("[^.].*\\.yaml"))
          .toList();
    }
  }
}

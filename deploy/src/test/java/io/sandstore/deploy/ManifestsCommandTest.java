package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.map;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.SimulatedKubectl.Answer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs {@code sandstore manifests render} on a copy of the committed manifests. */
class ManifestsCommandTest {

  private static final String NODES = "statefulset-sandstore";
  private static final String POD = ".spec.template.spec";
  private static final String DEFAULTS =
      "--from=. --into=out --instance=test --settings=SANDSTORE_NODES=3 --image=r.invalid/node:1"
          + " --checksum=v5-1 --choices=CPUS=2 --founders=3 --nodes=3 --prepared=9 --memory-mb=640"
          + " --cpus=2 --claim-gb=20 --storage-class=sandstore-local-ssd --node-port=30080";

  @TempDir Path directory;

  @BeforeEach
  void copyManifests() throws IOException {
    for (String part : List.of("k8s", "s3", "certificates", "environments/cloud")) {
      Path copy = Files.createDirectories(directory.resolve(part));
      try (Stream<Path> files = Files.list(ManifestsTest.ROOT.resolve("deploy/" + part))) {
        for (Path file : files.toList()) {
          Files.copy(file, copy.resolve(file.getFileName()));
        }
      }
    }
    Files.createDirectory(directory.resolve("out"));
  }

  private Answer run(String... options) {
    Map<String, String> byName = new LinkedHashMap<>();
    Stream.concat(Stream.of(DEFAULTS.split(" ")), Stream.of(options))
        .forEach(option -> byName.put(option.split("=")[0], option));
    List<String> arguments = new ArrayList<>(List.of("render"));
    arguments.addAll(byName.values());
    return StandIns.manifests(directory, arguments);
  }

  private void render(String... options) {
    Answer answer = run(options);
    assertThat(answer.code()).as(answer.error()).isZero();
  }

  private Path output(String name) {
    return directory.resolve("out/" + name + ".yaml");
  }

  private Map<String, Object> object(String name) throws IOException {
    return SimulatedKubectl.manifests(output(name)).getLast();
  }

  private String field(String name, String path) throws IOException {
    return text(path, object(name));
  }

  private void edit(String name, String from, String to) throws IOException {
    Path file = directory.resolve("k8s/" + name + ".yaml");
    assertThat(file).content().contains(from);
    Files.writeString(file, Files.readString(file).replace(from, to));
  }

  @Test
  void configMapHasNoCommentsAfterValuesBecauseTheFlowsReadItsLines() throws IOException {
    edit("configmap", "SANDSTORE_NODES: \"3\"", "SANDSTORE_NODES: \"3\" # a note");
    edit("configmap", "name: sandstore-config", "name: sandstore-config # a note");
    render();
    assertThat(Files.readAllLines(output("configmap")))
        .contains("  SANDSTORE_NODES: \"3\"", "  name: sandstore-config");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "no",
        "On",
        "null",
        "123",
        "0440",
        "1e3",
        "2027-01-03",
        "a: b # c",
        "a:",
        "x|y&z\\1",
        "\"quoted\"",
        "*alias",
        "${HOME}",
        "[a, b]",
        "größe"
      })
  void userValuesStayText(String value) throws IOException {
    render(
        "--settings=SANDSTORE_ZONE=" + value, "--storage-class=" + value, "--pull-secret=" + value);
    assertThat(map(object("configmap"), "data")).containsEntry("SANDSTORE_ZONE", value);
    assertThat(JsonPath.find(".spec.volumeClaimTemplates[0].spec.storageClassName", object(NODES)))
        .containsExactly(value);
    assertThat(JsonPath.find(POD + ".imagePullSecrets[0].name", object(NODES)))
        .containsExactly(value);
    // This test reads YAML 1.2. Kubernetes reads 1.1, where more words need quotes.
    assertThat(output(NODES)).content().contains("storageClassName: \"", "[{name: \"");
  }

  @Test
  void settingsReplaceTheKeysOfTheDefaultProfile() throws IOException {
    render("--settings=SANDSTORE_SLOW_MS=5\n\nSANDSTORE_MEMORY_MB=64\nSANDSTORE_COLLECT_S=7");
    assertThat(map(object("configmap"), "data"))
        .containsEntry("SANDSTORE_SLOW_MS", "5")
        .containsEntry("SANDSTORE_MEMORY_MB", "64")
        .containsEntry("SANDSTORE_COLLECT_S", "7")
        .containsEntry("SANDSTORE_SQUASH", "none")
        .doesNotContainKeys("SANDSTORE_HEARTBEAT_MS");
    assertThat(object("configmap")).containsEntry("immutable", true);
  }

  @Test
  void flowsGetARequiredSsdLabelAndNoMinReadySeconds() throws IOException {
    render();
    assertThat(map(object(NODES), "spec")).doesNotContainKey("minReadySeconds");
    assertThat(field(NODES, POD + ".affinity.nodeAffinity"))
        .contains("requiredDuring", "nodeSelectorTerms", "sandstore.io/storage")
        .doesNotContain("preferred");
    assertThat(output("setup")).doesNotExist();
  }

  @Test
  void immutableObjectsAreRenamedExactlyWhenTheirContentChanges() throws IOException {
    render("--standalone");
    String config = field("configmap", ".metadata.name");
    String job = field("setup", ".metadata.name");
    assertThat(field(NODES, POD + ".containers[0].envFrom[0].configMapRef.name")).isEqualTo(config);

    render("--standalone", "--image=r.invalid/node:2");
    assertThat(field("configmap", ".metadata.name")).isEqualTo(config);
    assertThat(field("setup", ".metadata.name")).isNotEqualTo(job);

    render("--standalone", "--settings=SANDSTORE_SLOW_MS=5");
    assertThat(field("configmap", ".metadata.name")).isNotEqualTo(config);
    assertThat(field("setup", ".metadata.name")).isEqualTo(job);
  }

  @Test
  void onlySpareSecretsAreOptionalAndFurtherNodesAreGranted() throws IOException {
    render("--founders=5", "--nodes=11", "--prepared=11");
    String keys = POD + ".volumes[?(@.name==\"keys\")].projected.sources[*].secret";
    assertThat(JsonPath.find(keys, object(NODES)))
        .hasSize(11)
        .filteredOn(secret -> JsonPath.print("{.optional}", secret).equals("true"))
        .map(secret -> JsonPath.print("{.items[0].path}", secret).replaceAll("\\D", ""))
        .containsExactly("5", "6", "7", "8");
    assertThat(output("rbac")).content().contains("sandstore-8, sandstore-9, sandstore-10]");
    assertThat(output("certificates"))
        .content()
        .contains("- sandstore-10-tls\n", "--nodes=5, --max-nodes=11, --instance=test");
  }

  @Test
  void overlayGetsClientsInstanceAndOldApiVersions() throws IOException {
    render("--overlay=environments/cloud", "--clients=10.0.0.0/8,192.0.2.7/32", "--beta-apis");
    Path overlay = directory.resolve("environments/cloud");
    assertThat(overlay.resolve("load-balancer.yaml"))
        .content()
        .contains("[\"10.0.0.0/8\", \"192.0.2.7/32\"]");
    assertThat(overlay.resolve("budgets.yaml"))
        .content()
        .contains("apiVersion: policy/v1beta1", "instance: test")
        .doesNotContain("by-hand");
    assertThat(field("certificates", ".apiVersion")).isEqualTo("batch/v1beta1");
  }

  @Test
  void outputKeepsCommentsAndTheLinesThatTheFlowsRead() throws IOException {
    render();
    assertThat(output(NODES))
        .content()
        .contains("\n  name: sandstore\n", "defaultMode: 288 # 0440\n")
        .contains("keeps current.\n        - name: certs\n");
    assertThat(output("statefulset-etcd")).content().contains("\n  replicas: 1\n");
    assertThat(output("service-nodeport")).content().contains(", nodePort: 30080}\n");
    assertThat(output("configmap")).content().contains("\n  SANDSTORE_NODES: \"3\"\n");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "ports: # note\n    - {name: client, port: 9070, nodePort: 30080}\n  old:",
        "ports: [ # note\n    {name: client, # more\n     port: 9070, nodePort: 30080}\n    # last\n  ]\n  old:",
        "ports:\n    - # note\n\n      name: client\n      port:\n        # more\n        9070\n      nodePort: 30080 # last\n  old:"
      })
  void commentsAndLayoutDoNotAffectAnEdit(String ports) throws IOException {
    edit("service-nodeport", "ports:", ports);
    render("--node-port=30123");
    assertThat(JsonPath.find(".spec.ports", object("service-nodeport")))
        .containsExactly(List.of(Map.of("name", "client", "port", 9070, "nodePort", 30123)));
  }

  @Test
  void editedValueStaysWhileItsVariableHasTheDefault() throws IOException {
    edit(NODES, "20Gi", "30Gi");
    render();
    assertThat(field(NODES, ".spec.volumeClaimTemplates")).contains("30Gi");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "statefulset-sandstore | 20Gi | 30Gi | requests.storage is '30Gi' instead of '20Gi'",
        "statefulset-sandstore | limits: | maxima: | has no spec.template.spec.containers.sandstore.resources.limits.cpu",
        "statefulset-sandstore | raft-latest | mine | image is 'sandstore-node:mine'",
        "statefulset-sandstore | sandstore-0-tls | other | has no Secret sandstore-0-tls",
        "service-nodeport | sandstore-client | other | has no Service sandstore-client",
        "configmap | Of the profile | Other | has no comment '# Of the profile'",
        "rbac | [patch] | [patch | is not valid YAML"
      })
  void missingTargetIsAnErrorAndNothingIsWritten(String file, String from, String to, String error)
      throws IOException {
    edit(file, from, to);
    Answer answer = run("--claim-gb=50", "--cpus=4");
    assertThat(answer.code()).isEqualTo(64);
    assertThat(answer.error()).contains(file + ".yaml", error);
    assertThat(directory.resolve("out")).isEmptyDirectory();
  }
}

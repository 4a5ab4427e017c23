package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.map;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import io.sandstore.config.NodeConfig;
import io.sandstore.node.Node;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Renders the chart without a cluster. It must yield the same objects as 'make k8s-build'. */
@Tag("long")
@Tag("install")
class ChartTest {

  static final String CHART = "deploy/helm/sandstore";

  private static final ObjectMapper JSON =
      new ObjectMapper()
          .enable(
              SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS, SerializationFeature.INDENT_OUTPUT);

  @TempDir Path directory;

  static Shell.Result template(String values) throws Exception {
    return template("helm", CHART, values);
  }

  static Shell.Result template(String helm, String chart, String values) throws Exception {
    List<String> command =
        new ArrayList<>(
            List.of(
                helm,
                "template",
                "sandstore",
                chart,
                "--skip-tests",
                "--set=image=" + StandIns.image(1)));
    for (String value : values.split(" ", -1)) {
      command.add("--set=" + value);
    }
    return new Shell(ManifestsTest.ROOT, Map.of("KUBECONFIG", "/dev/null"))
        .run(Duration.ofMinutes(1), command);
  }

  private List<Map<String, Object>> objects(String values) throws Exception {
    return SimulatedKubectl.manifests(
        Files.writeString(directory.resolve("chart.yaml"), template(values).succeeds().output()));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "PROFILE=raft | profile=raft",
        "PROFILE=large NODES=5 | profile=large replicas=5",
        "PROFILE=large ENVIRONMENT=edge NODE_MB=512 | profile=large environment=edge nodeMb=512",
        "PROFILE=large-r1 NODES=4 | profile=large-r1 replicas=4",
        "EVICTION=5% CAPACITY_GB=2000 | eviction=5% capacityGb=2000",
        "NODES=32 | replicas=32",
        "STORAGE_CLASS=fast DISKS=hdd=slow:500,ssd=data,sandstore-local-ssd | storageClass=fast disks[0].class=hdd disks[0].storageClass=slow disks[0].claimGb=500 disks[1].class=ssd disks[1].data=true disks[2].storageClass=sandstore-local-ssd",
        "PROFILE=flash S3=1 S3_PORT=31000 PULL_SECRET=login | profile=flash s3.enabled=true s3.nodePort=31000 imagePullSecrets={login}",
        "PROFILE=read REPLICAS=1 NODE_MB=1024 NODE_PORT=any | profile=read replicas=1 nodeMb=1024 nodePort=any",
        "PROFILE=relay CACHE_MB=512 CPUS=3 CLAIM_GB=9 | profile=relay cacheMb=512 cpus=3 claimGb=9",
        "PROFILE=chain ENVIRONMENT=edge REPLICAS=5 | profile=chain environment=edge replicas=5",
        "PROFILE=chain ENVIRONMENT=cloud STORAGE_CLASS=fast CLIENTS=10.0.0.0/8 | profile=chain environment=cloud storageClass=fast clients={10.0.0.0/8}"
      })
  void chartAndManifestsHaveTheSameObjects(String variables, String values) throws Exception {
    try (StandIns flows = new StandIns(directory.resolve("checkout"))) {
      assertThat(flows.flow("build", variables.split(" ", -1)).output())
          .contains("apply -f manifests/");
      assertThat(flows.flow("build", variables.split(" ", -1)).output())
          .as("over the first build's")
          .contains("apply -f manifests/");
      Map<String, String> manifests =
          normalized(SimulatedKubectl.manifests(flows.repository.resolve("manifests")));
      Map<String, String> chart = normalized(objects(values));
      assertThat(chart.remove("Job/sandstore-drain") == null)
          .as("lacks the drain hook")
          .isEqualTo(values.matches("profile=(chain|relay).*"));
      chart.remove("ConfigMap/sandstore-size");
      assertThat(chart.keySet().removeIf(name -> name.endsWith("/sandstore-claims")))
          .as("has the hook for claims")
          .isEqualTo(values.contains("disks"));
      assertThat(chart.keySet()).isEqualTo(manifests.keySet()).contains("Job/sandstore-setup");
      chart.forEach((name, object) -> assertThat(object).as(name).isEqualTo(manifests.get(name)));
    }
  }

  /**
   * Removes what must differ: the instance, generated names, annotations, and where a setting is
   * made.
   */
  @SuppressWarnings("unchecked")
  private static Map<String, String> normalized(List<Map<String, Object>> objects)
      throws Exception {
    Map<String, Map<String, Object>> byName = new TreeMap<>();
    for (Map<String, Object> object : objects) {
      map(object, "metadata").remove("annotations");
      String name = text(".metadata.name", object).replaceFirst("(setup|config)-.*", "$1");
      byName.put(object.get("kind") + "/" + name, object);
    }
    Map<String, Object> config = byName.get("ConfigMap/sandstore-config");
    Map<String, String> settings = new TreeMap<>();
    map(config, "data").forEach((name, value) -> settings.put(name, (String) value));
    String container = ".spec.template.spec.containers[0]";
    var nodes =
        (List<Map<String, Object>>)
            JsonPath.find(container + ".env", byName.get("StatefulSet/sandstore")).getFirst();
    for (Map<String, Object> variable : List.copyOf(nodes)) {
      if (text(".name", variable).matches("SANDSTORE_(BUFFERS|MEMORY_MB|CAPACITY_MB|EVICTION)")) {
        settings.put(text(".name", variable), text(".value", variable));
        nodes.remove(variable);
      }
    }
    config.remove("immutable");
    config.put("data", NodeConfig.values(settings));
    for (String name : List.of("StatefulSet/sandstore", "StatefulSet/etcd-cluster")) {
      for (String list : List.of(".command", ".env")) {
        JsonPath.find(container + list, byName.get(name))
            .forEach(found -> ((List<Object>) found).sort(Comparator.comparing(Object::toString)));
      }
    }
    Map<String, String> texts = new TreeMap<>();
    for (Map.Entry<String, Map<String, Object>> object : byName.entrySet()) {
      texts.put(
          object.getKey(),
          JSON.writeValueAsString(object.getValue())
              .replaceAll("(sandstore-(setup|config))-\\w+", "$1")
              .replaceAll("(helm|applied)\"", "instance\""));
    }
    return texts;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "image= | image is required",
        "replica=5 | replica",
        "replicas=33 | replicas",
        "profile=chain replicas=8 | at most 7",
        "voters=4 | voters",
        "disks[0].class=SSD | class",
        "disks[0].data=true disks[0].claimGb=5 | only its class",
        "disks[0].data=true disks[1].data=true | one entry with data",
        "profile=chain disks[0].class=ssd | keeps its blocks in memory",
        "settings.SANDSTORE_DISKS=/a | use disks",
        "voters=5 | at least as many replicas",
        "nodeMb=1Gi | nodeMb",
        "profile=large environment=edge | nodeMb must be at least 512",
        "profile=mine settings.SANDSTORE_METADATA_MB=64 nodeMb=511 | nodeMb must be at least 512",
        "nodePort=80 | nodePort",
        "environment=moon | environment",
        "environment=cloud | needs storageClass",
        "clients={10.0.0.0/8} | clients has no effect",
        "s3.enabled=yes | enabled",
        "s3.enabled=true s3.nodePort=30080 | must differ",
        "settings.SANDSTORE_DATA_DIR=/tmp | cannot be set",
        "settings.LOG_LEVEL=DEBUG | LOG_LEVEL",
        "s3.bucketMode=700 | set s3.enabled=true",
        "s3.enabled=true s3.bucketMode=708 | from 700 to 777",
        "s3.enabled=true s3.origin.secret=key s3.attach.data=a | data",
        "s3.enabled=true s3.origin.secret=key s3.attach.Data=s3://a | Data",
        "s3.enabled=true s3.attachTtl=0 | set s3.attach",
        "s3.enabled=true s3.origin.secret=key | set s3.attach",
        "s3.origin.endpoint=http://key:secret@127.0.0.1 | endpoint",
        "csi.sidecars.provisioner=image | set csi.enabled=true",
        "csi.enabled=true csi.controller=false csi.sidecars.resizer=image | csi.controller=true",
        "workloads.gateway.priorityClassName=high | gateway",
        "workloads.s3.resources.limits.memory=1GB | memory",
        "workloads.etcd.tolerations[0].effect=Never | effect",
        "workloads.jobs.labels.team=7 | team",
        "workloads.nodes.labels.component=mine | cannot set component",
        "workloads.nodes.resources.limits.memory=1Gi | use nodeMb",
        "s3.replicas=3 | set s3.enabled=true",
        "s3.enabled=true s3.replicas=0 | replicas",
        "s3.enabled=true s3.ingress.enabled=true | s3.ingress.host is required",
        "s3.enabled=true s3.service.type=LoadBalancer | needs s3.service.clients",
        "monitoring.prometheusRule.labels.app=a | prometheusRule.labels cannot set app",
        "monitoring.serviceMonitor.labels.app=a | serviceMonitor.labels cannot set app",
        "backup.enabled=true | either backup.claim or backup.url",
        "backup.enabled=true backup.url=s3://a | needs backup.store.secret",
        "backup.schedule=daily | schedule",
        "backup.keep.daily=-1 | daily",
        "backup.keep.days=7 | days",
        "csi.enabled=true csi.inline=null | --reset-then-reuse-values",
        "csi.inline.maxSize=0Gi | maxSize",
        "csi.kubeletDir=relative | kubeletDir",
        "tls.mode=none | mode",
        "socketVolume.hostPath.type=Directory | path",
        "socketVolume.emptyDir.medium=Memory | emptyDir",
        "https.s3.enabled=true | set s3.enabled=true",
        "s3.enabled=true tls.mode=existing | https.s3.secret is required",
        "s3.enabled=true s3.service.type=LoadBalancer s3.service.clients={10.0.0.0/8} | https.hosts is required",
        "s3.enabled=true s3.ingress.enabled=true s3.ingress.host=a | s3.ingress.tlsSecret is required",
        "https.nodes.secret=web | set https.nodes.enabled=true",
        "https.nodes.enabled=true tls.mode=existing | https.nodes.secret is required",
        "https.hosts={s3.example} | https.hosts has no effect",
        "https.nodes.enabled=true https.hosts={a_b} | hosts",
        "settings.SANDSTORE_HTTP_CERT=/web | use https.nodes",
        "tls.mode=cert-manager | two different CAs"
      })
  void invalidValueIsRejectedByName(String values, String message) throws Exception {
    template(values).fails(message);
  }

  /** Renders an upgrade from a copy of the chart whose lookups find a release of that profile. */
  private Shell.Result upgrade(String installed, String deployed, String values) throws Exception {
    return upgrade(installed, deployed, 3, values);
  }

  /** The release has three nodes; {@code kubectl scale} added the other running ones. */
  private Shell.Result upgrade(String installed, String deployed, int running, String values)
      throws Exception {
    Map<String, String> found =
        Map.of(
            "StatefulSet",
            """
            {"metadata": {"annotations": {"sandstore.io/nodes": "3", "sandstore.io/fixed":
              "profile=%s environment=laptop claimGb=20 storageClass=sandstore-local-ssd tls.mode=generate"}},
             "spec": {"replicas": %d}, "status": {"currentRevision": "a", "updateRevision": "a"}}
            """
                .formatted(deployed, running),
            "ConfigMap",
            "{\"data\": {\"SANDSTORE_PROFILE\": \"%s\", \"nodes\": \"3\"}}".formatted(installed));
    return templateFinding(found, values);
  }

  /** Renders a copy of the chart whose lookups find these objects, by kind. */
  private Shell.Result templateFinding(Map<String, String> found, String values) throws Exception {
    Path chart = ManifestsTest.ROOT.resolve(CHART);
    Path copy = directory.resolve("chart");
    try (Stream<Path> files = Files.walk(chart)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        String text = Files.readString(file);
        for (Map.Entry<String, String> object : found.entrySet()) {
          text =
              text.replaceAll(
                  "lookup \"\\S+\" \"%s\" \\S+ \"(default|data-sandstore-0|sandstore(-config-helm|-size)?)\""
                      .formatted(object.getKey()),
                  "fromJson `" + object.getValue() + "`");
        }
        Path target = copy.resolve(chart.relativize(file));
        Files.createDirectories(target.getParent());
        Files.writeString(target, text);
      }
    }
    return template("helm", copy.toString(), values);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
      cpus=2           | {}                                                               | large
      nodeMb=384       | {}                                                               | raft
      environment=edge | {}                                                               | raft
      cpus=2           | {"metadata": {}}                                                 | raft
      cpus=2           | {"metadata": {"annotations": {"sandstore.io/profile": "large"}}} | large
      """)
  void installationDefaultsToLargeUnlessItsSizeOrKeptVolumesNeedRaft(
      String values, String claim, String profile) throws Exception {
    Map<String, String> found =
        Map.of("ServiceAccount", "{\"metadata\": {}}", "PersistentVolumeClaim", claim);
    String output = templateFinding(found, values).succeeds().output();
    assertThat(output).contains("SANDSTORE_PROFILE: \"" + profile + "\"");
    assertThat(output.contains("{sandstore.io/profile: large}")).isEqualTo(profile.equals("large"));
  }

  @Test
  void upgradeWithoutAProfileKeepsTheDeployedOne() throws Exception {
    for (String profile : List.of("raft", "large")) {
      assertThat(upgrade(profile, profile, "cpus=4").succeeds().output())
          .contains("profile=" + profile)
          .doesNotContain("name: sandstore-convert", "sandstore.io/profile");
    }
  }

  /** Renders an upgrade, as revision 1, of a release that was installed with other values. */
  private Shell.Result upgradeFrom(String installed, String values) throws Exception {
    Map<String, Object> set =
        objects(installed).stream()
            .filter(object -> object.get("kind").equals("StatefulSet"))
            .filter(object -> text(".metadata.name", object).equals("sandstore"))
            .findFirst()
            .orElseThrow();
    Map<String, Object> live =
        Map.of(
            "metadata", map(set, "metadata"),
            "spec", Map.of("replicas", map(set, "spec").get("replicas")),
            "status", Map.of("currentRevision", "a", "updateRevision", "a"));
    String json = new ObjectMapper().writeValueAsString(live);
    return templateFinding(Map.of("StatefulSet", json), installed + " " + values);
  }

  @ParameterizedTest
  @ValueSource(strings = {"profile=kvcache", "profile=chain-r1", "profile=relay replicas=1"})
  void upgradeThatReplacesTheOnlyReplicaInMemoryNeedsConfirmation(String installed)
      throws Exception {
    upgradeFrom(installed, "cpus=4").fails("loses all files", "dropDataInRevision=1");
    upgradeFrom(installed, "cpus=4 dropDataInRevision=2").fails("dropDataInRevision=1");
    upgradeFrom(installed, "cpus=4 dropDataInRevision=1").succeeds();
  }

  @Test
  void upgradeThatKeepsTheNodesOrAnotherReplicaNeedsNoConfirmation() throws Exception {
    upgradeFrom("profile=kvcache", "s3.enabled=true").succeeds();
    for (String profile : List.of("kvcache-r2", "chain", "raft-r1", "raft replicas=1")) {
      upgradeFrom("profile=" + profile, "cpus=4").succeeds();
    }
  }

  /** The drain hook of a rollback removes nodes only up to the recorded size. */
  @Test
  void nodesThatKubectlAddedAreRecordedOnlyIfTheUserNamesTheSize() throws Exception {
    assertThat(upgrade("raft", "raft", 5, "cpus=4").succeeds().output())
        .contains("  replicas: 5\n", "\n  nodes: \"3\"\n");
    assertThat(upgrade("raft", "raft", 5, "replicas=5").succeeds().output())
        .contains("  replicas: 5\n", "\n  nodes: \"5\"\n");
  }

  @Test
  void upgradeToLargePreparesTheNodesAndChangesOnlyNewPods() throws Exception {
    String change = upgrade("raft", "raft", "profile=large").succeeds().output();
    assertThat(change)
        .contains("[profile, change, \"large\", --no-wait, --memory-added,")
        .contains("name: sandstore-convert", "SANDSTORE_PROFILE: \"raft\"", "memory: 832Mi")
        .contains("{name: SANDSTORE_PROFILE, value: \"large\"}");
    assertThat(upgrade("raft", "large", "profile=large").succeeds().output())
        .contains("{name: SANDSTORE_PROFILE, value: \"large\"}")
        .doesNotContain("name: sandstore-convert");
    upgrade("raft", "large", "profile=raft").fails("an upgrade cannot change");
    upgrade("raft", "raft", "profile=flash").fails("an upgrade cannot change");
    upgrade("raft", "raft", "profile=large claimGb=30").fails("an upgrade cannot change");
  }

  @Test
  void socketVolumeIsWritableForNodesAndReadOnlyForGatewaysAndMounts() throws Exception {
    String socket =
        "{.metadata.name} {.spec.template.spec.volumes[0].persistentVolumeClaim.claimName}";
    List<Map<String, Object>> pods =
        objects(
                "s3.enabled=true csi.enabled=true socketVolume.persistentVolumeClaim.claimName=local")
            .stream()
            .filter(object -> object.toString().contains("name=sockets"))
            .toList();
    assertThat(pods)
        .map(pod -> JsonPath.print(socket, pod).strip())
        .containsExactlyInAnyOrder(
            "sandstore local", "sandstore-s3 local", "sandstore-csi-mount local");
    for (Map<String, Object> pod : pods) {
      assertThat(pod.toString())
          .contains(
              pod.get("kind").equals("StatefulSet")
                  ? List.of("mountPath=/run/sandstore}", "value=/run/sandstore/nodes")
                  : List.of("mountPath=/run/sandstore, readOnly=true"));
    }
  }

  @Test
  void certManagerIsAskedForEverySecretAndTheJobMayOnlyReadThem() throws Exception {
    List<Map<String, Object>> objects =
        objects(
            "tls.mode=cert-manager tls.certManager.issuer.name=store tls.certManager.etcdIssuer.name=etcd replicas=2");
    assertThat(objects)
        .filteredOn(object -> object.get("kind").equals("Certificate"))
        .map(
            object ->
                JsonPath.print(
                        "{.spec.secretName} {.spec.issuerRef.name} {.spec.commonName} {.spec.uris[*]}",
                        object)
                    .strip())
        .hasSize(12)
        .contains(
            "sandstore-0-tls store sandstore-0 sandstore://default/node/sandstore-0",
            "sandstore-1-tls store sandstore-1 sandstore://default/node/sandstore-1",
            "sandstore-client-tls store client sandstore://default/client/client",
            "sandstore-etcd-tls etcd sandstore",
            "etcd-cluster-tls etcd root");
    assertThat(objects)
        .filteredOn(object -> object.get("kind").equals("Certificate"))
        .allMatch(object -> text(".spec.secretTemplate.labels.app", object).equals("sandstore"));
    assertThat(objects).noneMatch(object -> object.get("kind").equals("CronJob"));
    assertThat(objects.toString())
        .contains("--existing", "verbs=[get]")
        .doesNotContain("get, create");
  }

  static String print(
      List<Map<String, Object>> objects, String kind, String name, String template) {
    return objects.stream()
        .filter(object -> object.get("kind").equals(kind))
        .filter(object -> text(".metadata.name", object).startsWith(name))
        .map(object -> JsonPath.print(template, object))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void httpsSwitchesProbesAndScrapingAndProvidesTheCertificates() throws Exception {
    List<Map<String, Object>> objects =
        objects(
            "environment=edge s3.enabled=true https.s3.enabled=true https.s3.secret=web https.nodes.enabled=true https.hosts={192.0.2.7}");
    String pod = ".spec.template.spec";
    String container = pod + ".containers[0]";
    String common =
        "{%s.readinessProbe.httpGet.scheme} {%s.volumes[0].secret.secretName}"
            .formatted(container, pod);
    assertThat(
            print(objects, "Deployment", "sandstore-s3", common + " {" + container + ".args[*]}"))
        .startsWith("HTTPS web ")
        .contains("--tls-cert=/https");
    String more =
        " {%1$s.livenessProbe.httpGet.scheme} {%1$s.startupProbe.httpGet.scheme} {%1$s.env[*].name}"
            .formatted(container);
    assertThat(print(objects, "StatefulSet", "sandstore", common + more))
        .startsWith("HTTPS sandstore-https-tls HTTPS HTTPS ")
        .contains("SANDSTORE_HTTP_CERT");
    assertThat(print(objects, "Job", "sandstore-setup", "{" + container + ".args[*]}"))
        .containsPattern("--https-host=localhost,\\S*sandstore-s3.default.svc,\\S*,192.0.2.7 ");
    assertThat(print(objects, "Role", "sandstore-certificates", "{.rules[0].resourceNames[*]}"))
        .contains("sandstore-https-tls");
    assertThat(objects.toString().split("prometheus.io/scheme=https", -1)).hasSize(3);
  }

  @Test
  void certManagerIsAskedForTheHttpsCertificate() throws Exception {
    List<Map<String, Object>> objects =
        objects(
            "tls.mode=cert-manager tls.certManager.issuer.name=store tls.certManager.etcdIssuer.name=etcd https.nodes.enabled=true https.hosts={192.0.2.7,s3.example}");
    assertThat(
            print(
                objects,
                "Certificate",
                "sandstore-https-tls",
                "{.spec.ipAddresses[*]}|{.spec.dnsNames[*]}"))
        .startsWith("127.0.0.1 192.0.2.7|localhost ")
        .endsWith(" s3.example");
  }

  @Test
  void csiControllerHasPinnedSidecarsOrOnlyTheGivenOnes() throws Exception {
    assertThat(
            print(
                objects("csi.enabled=true"),
                "Deployment",
                "sandstore-csi-controller",
                "{.spec.template.spec.containers[*].image}"))
        .matches("\\S+( registry.k8s.io/sig-storage/csi-\\w+:v[\\d.]+@sha256:\\w{64}){2}");
    assertThat(objects("csi.enabled=true csi.controller=false"))
        .extracting(object -> object.get("kind"))
        .contains("CSIDriver", "DaemonSet")
        .doesNotContain("Deployment", "ClusterRole");
    List<Map<String, Object>> objects =
        objects("csi.enabled=true csi.sidecars.provisioner=a csi.sidecars.snapshotter=b");
    String containers = "{.spec.template.spec.containers[*].name}";
    assertThat(print(objects, "Deployment", "sandstore-csi-controller", containers))
        .isEqualTo("plugin provisioner snapshotter");
    assertThat(print(objects, "VolumeSnapshotClass", "sandstore", "{.driver}"))
        .isEqualTo("csi.sandstore.io");
  }

  @Test
  void generatedFilesAreUpToDate() throws Exception {
    new Shell(ManifestsTest.ROOT, Map.of())
        .run(Duration.ofMinutes(1), List.of("deploy/generate.sh", "--check"))
        .succeeds();
  }

  @Test
  void chartHasTheVersionOfTheRelease() {
    assertThat(ManifestsTest.ROOT.resolve(CHART + "/Chart.yaml"))
        .content()
        .contains("\nversion: " + Node.VERSION, "\nappVersion: " + Node.VERSION);
  }

  @Test
  void gatewayGetsBucketOptionsAsArgumentsAndCredentialsFromTheSecret() throws Exception {
    Map<String, Object> gateway =
        objects(
                "s3.enabled=true s3.bucketMode=700 s3.attach.one=s3://a s3.attach.two=s3://b/$(c)"
                    + " s3.attachTtl=0 s3.origin.endpoint=https://127.0.0.1:9 s3.origin.region=eu"
                    + " s3.origin.secret=login s3.origin.caSecret=private-ca")
            .stream()
            .filter(object -> object.get("kind").equals("Deployment"))
            .findFirst()
            .orElseThrow();
    String pod = ".spec.template.spec";
    assertThat(JsonPath.find(pod + ".containers[0].args[*]", gateway))
        .contains(
            "--bucket-mode=700",
            "--attach=one=s3://a",
            "--attach=two=s3://b/$$(c)",
            "--attach-ttl=0");
    assertThat(JsonPath.find(pod + ".containers[0].env[*].value", gateway))
        .containsExactly("/certs", "https://127.0.0.1:9", "eu", "/origin-ca/ca.crt");
    assertThat(JsonPath.find(pod + ".containers[0].env[*].valueFrom.secretKeyRef", gateway))
        .containsExactly(
            Map.of("name", "login", "key", "AWS_ACCESS_KEY_ID", "optional", false),
            Map.of("name", "login", "key", "AWS_SECRET_ACCESS_KEY", "optional", false),
            Map.of("name", "login", "key", "AWS_SESSION_TOKEN", "optional", true));
    assertThat(JsonPath.find(pod + ".volumes[*].secret.secretName", gateway))
        .contains("private-ca");
  }

  @Test
  void gatewayGetsNoCredentialsForAPublicOrigin() throws Exception {
    Map<String, Object> gateway =
        objects("s3.enabled=true s3.attach.one=s3://a s3.origin.endpoint=https://127.0.0.1:9")
            .stream()
            .filter(object -> object.get("kind").equals("Deployment"))
            .findFirst()
            .orElseThrow();
    assertThat(JsonPath.find(".spec.template.spec.containers[0].env[*].name", gateway))
        .containsExactly("SANDSTORE_CERTS", "AWS_ENDPOINT_URL");
  }
}

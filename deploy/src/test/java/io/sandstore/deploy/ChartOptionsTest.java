package io.sandstore.deploy;

import static io.sandstore.deploy.ChartTest.print;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Renders the chart's values that the make flows do not have, without a cluster. */
@Tag("long")
@Tag("install")
class ChartOptionsTest {

  private static final String ALL =
      "s3.enabled=true csi.enabled=true voters=3 backup.enabled=true backup.claim=backups";
  private static final String CLOUD =
      "environment=cloud storageClass=fast clients={10.0.0.0/8} s3.enabled=true";
  private static final String MONITORING =
      " monitoring.serviceMonitor.enabled=true monitoring.prometheusRule.enabled=true";

  @TempDir Path directory;

  private List<Map<String, Object>> objects(String values) throws Exception {
    String output = ChartTest.template(values).succeeds().output();
    return SimulatedKubectl.manifests(Files.writeString(directory.resolve("chart.yaml"), output));
  }

  @Test
  void renderingIsRepeatableHasNoSecretAndIsTheSameWithHelm3() throws Exception {
    String values = ALL + MONITORING + " https.nodes.enabled=true workloads.nodes.labels.team=a";
    String first = ChartTest.template(values).succeeds().output();
    assertThat(ChartTest.template(values).output()).isEqualTo(first).doesNotContain("kind: Secret");
    String older = ChartTest.template("helm3", ChartTest.CHART, values).succeeds().output();
    assertThat(SimulatedKubectl.manifests(Files.writeString(directory.resolve("3.yaml"), older)))
        .containsExactlyInAnyOrderElementsOf(objects(values));
  }

  @ParameterizedTest
  @CsvSource({
    "nodes, sandstore",
    "etcd, etcd-cluster",
    "s3, sandstore-s3",
    "csiController, sandstore-csi-controller",
    "csiNode, sandstore-csi-node",
    "csiMount, sandstore-csi-mount",
    "backup, sandstore-backup",
    "jobs, sandstore-certificates sandstore-drain sandstore-scale sandstore-setup"
  })
  void workloadValuesReachOnlyThatWorkloadsPods(String workload, String names) throws Exception {
    String values =
        " @labels.team=a @annotations.note=b @nodeSelector.pool=c @priorityClassName=high"
            + " @tolerations[0].key=d @resources.requests.cpu=7m"
            + " @affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey=e";
    String fields =
        "{@.metadata.labels.team} {@.metadata.annotations.note} {@.spec.nodeSelector.pool}"
            + " {@.spec.priorityClassName} {@.spec.containers[0].resources.requests.cpu}"
            + " {@.spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].topologyKey}"
            + " {@.spec.tolerations[1].key}";
    List<Map<String, Object>> changed =
        objects(ALL + values.replace("@", "workloads." + workload + ".")).stream()
            .filter(object -> object.toString().contains("team=a"))
            .toList();
    assertThat(changed)
        .map(object -> text(".metadata.name", object).replaceFirst("setup-.*", "setup"))
        .containsExactlyInAnyOrder(names.split(" ", -1));
    try (URLClassLoader models = ManifestsTest.models("newest")) {
      for (Map<String, Object> object : changed) {
        String job = object.get("kind").equals("CronJob") ? ".spec.jobTemplate" : "";
        assertThat(JsonPath.print(fields.replace("@", job + ".spec.template"), object))
            .isEqualTo("a b c high 7m e d");
        assertThat(ManifestsTest.unknownFields(models, object)).isEmpty();
      }
    }
  }

  @Test
  void nodesKeepTheMemoryThatTheirHeapIsSizedFor() throws Exception {
    assertThat(
            print(
                objects("nodeMb=1024 workloads.nodes.resources.requests.cpu=3"),
                "StatefulSet",
                "sandstore",
                "{.spec.template.spec.containers[0].resources.limits}"))
        .isEqualTo("{\"memory\":\"1024Mi\"}");
  }

  @ParameterizedTest
  @CsvSource({"1069, 767, 1069", "1070, 768, 1134", "2048, 1684, 2162", "32768, 30484, 34534"})
  void podWithALargeHeapHasMemoryForTheCollectorAndExtraBuffers(int node, int heap, int pod)
      throws Exception {
    String fields =
        "{@.resources.requests.memory} {@.resources.limits.memory} {@.env}"
            .replace("@", ".spec.template.spec.containers[0]");
    assertThat(print(objects("profile=raft nodeMb=" + node), "StatefulSet", "sandstore", fields))
        .startsWith(pod + "Mi " + pod + "Mi ")
        .contains("-Xmx" + heap + "m");
  }

  @Test
  void gatewaysInCloudHaveALoadBalancerOrAnIngress() throws Exception {
    String service = "{.spec.type} {.spec.loadBalancerSourceRanges[*]}{.spec.ports[0].nodePort}";
    List<Map<String, Object>> objects = objects(CLOUD + " s3.replicas=5 https.hosts={s3.example}");
    assertThat(print(objects, "Service", "sandstore-s3", "{.spec.ports[0].appProtocol}"))
        .isEqualTo("https");
    assertThat(print(objects, "Service", "sandstore-s3", service))
        .isEqualTo("LoadBalancer 10.0.0.0/8");
    assertThat(print(objects, "Deployment", "sandstore-s3", "{.spec.replicas}")).isEqualTo("5");
    assertThat(print(objects, "PodDisruptionBudget", "sandstore-s3", "{.spec.maxUnavailable}"))
        .isEqualTo("1");

    objects =
        objects(
            CLOUD + " s3.ingress.enabled=true s3.ingress.host=s3.example s3.ingress.tlsSecret=web");
    assertThat(print(objects, "Service", "sandstore-s3", service)).isEqualTo("ClusterIP ");
    String rule = "{.spec.tls[0].secretName} {.spec.rules[0].host}";
    assertThat(print(objects, "Ingress", "sandstore-s3", rule)).isEqualTo("web s3.example");

    String protocol = "{.spec.ports[0].appProtocol}";
    assertThat(print(objects, "Service", "sandstore-s3", protocol)).isEmpty();
    assertThat(
            print(objects(CLOUD + " https.s3.enabled=false"), "Service", "sandstore-s3", protocol))
        .isEmpty();
  }

  @Test
  void backupToABucketGetsCredentialsAndKeyFromSecrets() throws Exception {
    String container = ".spec.jobTemplate.spec.template.spec.containers[0]";
    assertThat(
            print(
                objects(
                    "backup.enabled=true backup.url=s3://a/$(b) backup.store.secret=login"
                        + " backup.keySecret=key"),
                "CronJob",
                "sandstore-backup",
                "{%1$s.args[*]}|{%1$s.env[*].valueFrom.secretKeyRef.name}".formatted(container)))
        .isEqualTo("backup --accounts --key-file=/key/key / s3://a/$$(b)|login login login");
  }

  @ParameterizedTest
  @CsvSource({
    "backup.keep.daily=0, |backup --accounts",
    "backup.accounts=false backup.suspend=true, true|backup",
    "backup.accounts=null backup.keep=null, |backup --accounts",
    "backup.keep.daily=7 backup.keep.within=2d,"
        + " |backup --accounts --prune --keep-daily=7 --keep-within=2d"
  })
  void backupIncludesAccountsByDefaultAndPrunesOnlyWithARule(String values, String expected)
      throws Exception {
    assertThat(
            print(
                objects("backup.enabled=true backup.claim=backups " + values),
                "CronJob",
                "sandstore-backup",
                "{.spec.suspend}|{.spec.jobTemplate.spec.template.spec.containers[0].args[*]}"))
        .isEqualTo(expected + " / /backup/repository");
  }

  @Test
  void alertRulesReadOnlyTheReleasesNamespace() throws Exception {
    Map<String, Object> rule =
        objects("s3.enabled=true" + MONITORING).stream()
            .filter(object -> object.get("kind").equals("PrometheusRule"))
            .findFirst()
            .orElseThrow();
    assertThat(JsonPath.find(".spec.groups[0].rules[*].expr", rule))
        .isNotEmpty()
        .allMatch(expression -> expression.toString().contains("{namespace=\"default\""));
    new ObjectMapper().writeValue(directory.resolve("alerts.yml").toFile(), rule.get("spec"));
    // The other namespace has a primary, which must not hide that this one has none.
    Files.writeString(
        directory.resolve("test.yml"),
        """
        rule_files: [alerts.yml]
        tests:
          - interval: 1m
            input_series:
              - {series: 'sandstore_log_primary{namespace="default"}', values: '0+0x5'}
              - {series: 'sandstore_log_primary{namespace="other"}', values: '1+0x5'}
            promql_expr_test:
              - expr: count by (alertname, namespace) (ALERTS{alertstate="firing"})
                eval_time: 3m
                exp_samples:
                  - {labels: '{alertname="SandstoreNoPrimary",namespace="default"}', value: 1}
        """);
    new Shell(directory, Map.of())
        .run(Duration.ofMinutes(1), List.of("promtool", "test", "rules", "test.yml"))
        .succeeds();
  }
}

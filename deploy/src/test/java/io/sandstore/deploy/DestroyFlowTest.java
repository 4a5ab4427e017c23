package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.map;
import static io.sandstore.deploy.SimulatedCluster.object;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.SimulatedCluster.Key;
import io.sandstore.deploy.StandIns.Result;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The destroy flow on a simulated cluster with objects of the chart. */
@Tag("flows")
class DestroyFlowTest {

  private static final String DRIVER = "csi.sandstore.io";
  private static final String CLEAN = "left: 0 pods, 0 services, 0 claims, 0 volumes";
  private static final Pattern KIND = Pattern.compile("(?m)^kind: *(\\S+)");

  @TempDir Path directory;
  private StandIns here;
  private SimulatedCluster cluster;

  @BeforeEach
  void start() throws IOException {
    here = new StandIns(directory);
    cluster = here.cluster;
    cluster.controllersSleepUntil = Long.MAX_VALUE;
  }

  @AfterEach
  void stop() throws Exception {
    here.close();
  }

  private Map<String, Object> put(String kind, String namespace, String name, Object... fields) {
    boolean global = SimulatedKubectl.CLUSTER_WIDE.contains(kind);
    return cluster.put(kind, global ? "" : namespace, name, object(fields));
  }

  private static Map<String, Object> labels(Object... pairs) {
    return object("labels", object(pairs));
  }

  private static Map<String, Object> ofChart() {
    return labels("app", "sandstore", "sandstore.io/instance", "helm");
  }

  private static Map<String, Object> ofDriver() {
    return labels("app", "sandstore-csi");
  }

  private static Map<String, Object> volumeOf(String claim) {
    return object("persistentVolumeClaim", object("claimName", claim));
  }

  /** As after {@code helm template | kubectl apply}: no annotation names the namespace. */
  private void driver(String namespace, String name) {
    var plugin = object("name", "plugin", "args", List.of("csi", "--name=" + name));
    var spec = object("template", object("spec", object("containers", List.of(plugin))));
    put("daemonset", namespace, "sandstore-csi-node", "metadata", ofDriver(), "spec", spec);
    put("csidriver", "", name, "metadata", ofDriver());
    put("storageclass", "", "of-" + namespace, "metadata", ofDriver(), "provisioner", name);
    put("clusterrole", "", "sandstore-csi-" + namespace, "metadata", ofDriver());
    put("clusterrolebinding", "", "sandstore-csi-" + namespace, "metadata", ofDriver());
    put("persistentvolume", "", "of-" + namespace, "spec", object("csi", object("driver", name)));
  }

  private void helmRecord(String release, String chart) throws IOException {
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
      gzip.write(("{\"chart\":{\"metadata\":{\"name\":\"" + chart + "\"}}}").getBytes(UTF_8));
    }
    Base64.Encoder base64 = Base64.getEncoder();
    var data = object("release", base64.encodeToString(base64.encode(compressed.toByteArray())));
    String name = "sh.helm.release.v1." + release + ".v1";
    put("secret", "default", name, "metadata", labels("owner", "helm"), "data", data);
  }

  private Set<Key> objects() {
    return new TreeSet<>(cluster.objects.keySet());
  }

  private String run(String flow, String state, String... variables) throws Exception {
    Result result = here.flow(flow, variables);
    assertThat(result.state()).as(result.output()).isEqualTo(state);
    return result.output();
  }

  private String refused(String flow) throws Exception {
    Set<Key> before = objects();
    String output = run(flow, "refused");
    assertThat(objects()).isEqualTo(before);
    assertThat(output).doesNotContain("left: ");
    return output;
  }

  /** Reads the templates, so that a kind counts whichever values enable it. */
  private static Set<String> kindsOfTheChart() throws IOException {
    Set<String> kinds = new TreeSet<>();
    try (Stream<Path> files = Files.walk(ManifestsTest.ROOT.resolve(ChartTest.CHART))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        KIND.matcher(Files.readString(file))
            .results()
            .forEach(match -> kinds.add(match.group(1).toLowerCase(Locale.ROOT)));
      }
    }
    return kinds;
  }

  @Test
  void everyKindInTheChartIsDeletedAndListed() throws Exception {
    Set<Key> empty = objects();
    Set<String> kinds = kindsOfTheChart();
    assertThat(kinds).contains("statefulset", "csidriver", "certificate");
    here.kubectl.customKinds.addAll(kinds);
    for (String kind : kinds) {
      var metadata = ofChart();
      map(metadata, "annotations").put("meta.helm.sh/release-namespace", "default");
      put(kind, "default", "a-" + kind, "metadata", metadata);
    }
    String output = run("destroy", "destroyed");
    assertThat(objects()).as("add new kinds to deploy/flows/chart.sh").isEqualTo(empty);
    assertThat(output.substring(output.indexOf("== summary")))
        .contains(kinds.stream().map(kind -> "/a-" + kind + "\n").toList())
        .contains(CLEAN);
  }

  @Test
  void theDriverAndTheReleaseAreDeletedButNotThoseOfOthers() throws Exception {
    driver("other-default", "other.sandstore.io");
    helmRecord("shop", "shop");
    Set<Key> others = objects();
    driver("default", DRIVER);
    helmRecord("store", "sandstore");
    assertThat(run("destroy", "destroyed")).contains("csidriver/" + DRIVER, CLEAN);
    assertThat(objects()).isEqualTo(others);
  }

  @Tag("long")
  @Tag("flows")
  @ParameterizedTest
  @ValueSource(strings = {"destroy", "deploy"})
  void usersOfTheDriverPreventAnyDeletion(String flow) throws Exception {
    driver("default", DRIVER);
    var volumes = List.of(object("csi", object("driver", DRIVER)));
    put("pod", "shop", "inline", "spec", object("volumes", volumes));
    assertThat(refused(flow)).contains("pod shop/inline");

    cluster.objects.remove(new Key("pod", "shop", "inline"));
    put("persistentvolumeclaim", "shop", "data", "spec", object("volumeName", "of-default"));
    var claims = List.of(volumeOf("data"));
    put("pod", "shop", "reader", "spec", object("volumes", claims));
    put("pod", "elsewhere", "unrelated", "spec", object("volumes", claims));
    assertThat(refused(flow))
        .contains("pod shop/reader", "pvc shop/data")
        .doesNotContain("unrelated");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void claimedVolumesOfAnUninstalledDriverKeepTheData() throws Exception {
    put("persistentvolume", "", "orphan", "spec", object("csi", object("driver", DRIVER)));
    put("persistentvolumeclaim", "shop", "data", "spec", object("volumeName", "orphan"));
    put("persistentvolumeclaim", "default", "data-sandstore-0", "metadata", ofChart());
    assertThat(refused("destroy")).contains("pvc shop/data");

    cluster.objects.remove(new Key("persistentvolumeclaim", "default", "data-sandstore-0"));
    assertThat(run("destroy", "destroyed")).contains("NOT deleted", "persistentvolume/orphan");
  }

  @Test
  void theClaimOfTheBackupsIsKeptAndNamed() throws Exception {
    var metadata = ofChart();
    cluster.bind(put("persistentvolumeclaim", "default", "backups", "metadata", metadata));
    put("persistentvolumeclaim", "default", "unlabelled");
    Set<Key> before = objects();
    var job = put("cronjob", "default", "sandstore-backup", "metadata", ofChart());
    map(map(job, "metadata"), "labels").put("component", "backup");
    var pod = map(map(map(map(map(job, "spec"), "jobTemplate"), "spec"), "template"), "spec");
    pod.put("volumes", List.of(volumeOf("backups"), volumeOf("unlabelled")));
    assertThat(refused("destroy")).contains("label pvc backups component=backup");

    map(metadata, "labels").put("component", "backup");
    assertThat(run("destroy", "destroyed", "DESTROY_TIMEOUT=3"))
        .contains("holds backups: persistentvolumeclaim/backups")
        .contains("holds backups: persistentvolumeclaim/unlabelled");
    cluster.advance(10_000);
    assertThat(objects()).isEqualTo(before);
  }

  @Tag("long")
  @Tag("flows")
  @Test
  void secretsThatCertManagerIssuedForTheChartAreDeleted() throws Exception {
    put("secret", "default", "users-own-tls");
    Set<Key> others = objects();
    here.kubectl.customKinds.add("certificate");
    var spec = object("secretName", "sandstore-0-tls");
    put("certificate", "default", "node", "metadata", ofChart(), "spec", spec);
    put("secret", "default", "sandstore-0-tls");
    assertThat(refused("deploy")).contains("cert-manager", "make k8s-destroy");
    run("destroy", "destroyed");
    assertThat(objects()).isEqualTo(others);
  }

  @Tag("long")
  @Tag("flows")
  @Test
  void aDriverThatOutlivedItsNamespaceIsDeleted() throws Exception {
    Set<Key> empty = objects();
    var metadata = ofDriver();
    map(metadata, "annotations").put("meta.helm.sh/release-namespace", "gone");
    put("csidriver", "", DRIVER, "metadata", metadata);
    assertThat(run("destroy", "destroyed", "NAMESPACE=gone")).contains("csidriver/" + DRIVER);
    assertThat(objects()).isEqualTo(empty);
  }

  @Tag("long")
  @Tag("flows")
  @Test
  void kindsThatMayNotBeListedAreReportedOrPreventTheDeletion() throws Exception {
    cluster.denied.add("list clusterrole");
    assertThat(run("destroy", "destroyed")).contains("NOT checked", "clusterrole");
    driver("default", DRIVER);
    assertThat(refused("destroy")).contains("may not list", "clusterrole");
  }
}

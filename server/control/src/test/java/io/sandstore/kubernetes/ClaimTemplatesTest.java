package io.sandstore.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.sandstore.config.DiskClaim;
import io.sandstore.host.Clock;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Interrupts a change of claims at every request. The suite kubernetes-disks runs a real one. */
class ClaimTemplatesTest {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String SET = "statefulsets/sandstore";
  private static final String FIRST = "disk-0:slow:1024";

  /** An API server with the StatefulSet controller, and its clock. */
  private static final class Cluster implements ClaimTemplates.Api, Clock {
    final Map<String, ObjectNode> objects = new TreeMap<>();
    final List<String> replaced = new ArrayList<>();
    int requestsLeft = Integer.MAX_VALUE;
    private long nanos;

    Cluster() throws IOException {
      String set =
          """
          {"metadata": {"name": "sandstore", "labels": {"app": "sandstore"}, "managedFields": [{"manager": "helm"}]},
           "status": {"currentRevision": "a", "updateRevision": "a"},
           "spec": {"replicas": 3,
             "template": {"spec": {"containers": [{"volumeMounts": [{"name": "data"}, {"name": "disk-0"}]}]}},
             "volumeClaimTemplates": [
               {"metadata": {"name": "data"}, "spec": {"storageClassName": "fast"}},
               {"metadata": {"name": "disk-0"},
                "spec": {"storageClassName": "slow", "resources": {"requests": {"storage": "1Ti"}}}}]}}
          """;
      objects.put(SET, JSON.readValue(set, ObjectNode.class));
      reconcile();
    }

    ClaimTemplates templates() {
      return new ClaimTemplates(this, "default", this, Duration.ofSeconds(30), _ -> {});
    }

    void change(String... claims) throws IOException, InterruptedException {
      templates().change(Stream.of(claims).map(DiskClaim::parse).toList());
    }

    List<String> volumes(int pod) {
      return objects.get("pods/sandstore-" + pod).at("/spec/volumes").findValuesAsText("name");
    }

    /** Creates missing pods, up to the first one whose claims are outdated. */
    private void reconcile() {
      for (int i = 0; i < 3 && objects.containsKey(SET); i++) {
        JsonNode templates = objects.get(SET).at("/spec/volumeClaimTemplates");
        List<String> names = templates.findValuesAsText("name");
        if (!objects.containsKey("pods/sandstore-" + i)) {
          boolean binds = !templates.findValuesAsText("storageClassName").contains("absent");
          ObjectNode pod = JSON.createObjectNode();
          pod.putObject("metadata").put("name", "sandstore-" + i);
          names.forEach(name -> pod.withArray("/spec/volumes").addObject().put("name", name));
          pod.withObject("/status").put("phase", binds ? "Running" : "Pending");
          pod.withArray("/status/conditions")
              .addObject()
              .put("type", "Ready")
              .put("status", binds ? "True" : "False");
          objects.put("pods/sandstore-" + i, pod);
        } else if (!volumes(i).equals(names)) {
          return;
        }
      }
    }

    /** The last request is carried out, but its response is lost. */
    @Override
    public String send(String method, String path, String body) throws IOException {
      String response = carryOut(method, path.replaceFirst(".*/default/", ""), body);
      if (--requestsLeft == 0) {
        throw new IOException("connection lost");
      }
      return response;
    }

    private String carryOut(String method, String path, String body) throws IOException {
      String key = path.replace("?fieldSelector=metadata.name%3D", "/").replaceFirst("\\?.*", "");
      ObjectNode response = JSON.createObjectNode();
      switch (method) {
        case "GET" ->
            objects.forEach(
                (name, object) -> {
                  if ((name + "/").startsWith(key + "/")) {
                    response.withArray("/items").add(object);
                  }
                });
        case "POST" -> {
          ObjectNode object = JSON.readValue(body, ObjectNode.class);
          assertThat(objects.put(key + "/" + object.at("/metadata/name").asText(), object))
              .isNull();
        }
        case "PUT" -> objects.put(key, JSON.readValue(body, ObjectNode.class));
        default -> delete(key, path);
      }
      return response.toString();
    }

    private void delete(String key, String path) {
      assertThat(objects.remove(key)).isNotNull();
      if (key.equals(SET)) {
        assertThat(path).endsWith("propagationPolicy=Orphan");
      } else if (key.startsWith("pods/")) {
        replaced.add(key);
        assertThat(objects.values().stream().filter(o -> o.toString().contains("Running")))
            .as("running pods")
            .hasSize(2);
      }
    }

    @Override
    public void sleep(Duration time) {
      nanos += time.toNanos();
      reconcile();
    }

    @Override
    public long nanos() {
      return nanos;
    }

    @Override
    public long millis() {
      return nanos / 1_000_000;
    }

    @Override
    public <T> T await(CompletableFuture<T> future, Duration limit) {
      return future.join();
    }
  }

  private static void requireFinished(Cluster cluster, String... volumes) {
    for (int pod = 0; pod < 3; pod++) {
      assertThat(cluster.volumes(pod)).containsExactly(volumes);
    }
    assertThat(cluster.objects).doesNotContainKey("configmaps/sandstore-claims");
    assertThat(cluster.objects.get(SET).at("/metadata/managedFields/0/manager").asText())
        .isEqualTo("helm");
  }

  @Test
  void changeThatIsInterruptedAnywhereCanBeFinishedOrReverted() throws Exception {
    Cluster whole = new Cluster();
    whole.change(FIRST, "disk-1:fast:5");
    int requests = Integer.MAX_VALUE - whole.requestsLeft;
    assertThat(whole.replaced).hasSize(3).isSorted();

    for (int last = 1; last < requests; last++) {
      for (boolean reverts : List.of(false, true)) {
        Cluster cluster = new Cluster();
        cluster.requestsLeft = last;
        assertThatThrownBy(() -> cluster.change(FIRST, "disk-1:fast:5"))
            .hasMessage("connection lost");
        if (reverts) {
          cluster.templates().revert();
          requireFinished(cluster, "data", "disk-0");
        } else {
          cluster.change(FIRST, "disk-1:fast:5");
          requireFinished(cluster, "data", "disk-0", "disk-1");
          assertThat(cluster.replaced).hasSize(3);
        }
      }
    }
  }

  @Test
  void claimWithoutAVolumeStopsAtOnePodAndCanBeCorrected() throws Exception {
    Cluster cluster = new Cluster();
    assertThatThrownBy(() -> cluster.change(FIRST, "disk-1:absent:5"))
        .hasMessageContaining("for sandstore-0 to be ready");
    assertThat(cluster.replaced).hasSize(1);
    for (String name : List.of("data-sandstore-3", "disk-0-sandstore-2", "disk-1-sandstore-2")) {
      ObjectNode claim = JSON.createObjectNode();
      claim.putObject("metadata").put("name", name);
      claim.putObject("spec").put("volumeName", name.startsWith("disk-0") ? "bound" : "");
      cluster.objects.put("persistentvolumeclaims/" + name, claim);
    }

    cluster.change(FIRST, "disk-1:fast:5");
    assertThat(cluster.objects.keySet())
        .filteredOn(name -> name.startsWith("persistent"))
        .map(name -> name.substring(name.indexOf('/') + 1))
        .containsExactly("data-sandstore-3", "disk-0-sandstore-2");
    requireFinished(cluster, "data", "disk-0", "disk-1");
  }

  @Test
  void mountedClaimCanOnlyGrow() throws Exception {
    Cluster cluster = new Cluster();
    for (String other : List.of("disk-0:fast:1024", "disk-0:slow:1023", "disk-1:slow:1024")) {
      assertThatThrownBy(() -> cluster.change(other)).hasMessageContaining("disk-0 holds data");
    }
    cluster.change(FIRST);
    cluster.change("disk-0:slow:2000");

    assertThat(cluster.replaced).isEmpty();
    assertThat(cluster.objects.get(SET).toString()).contains("2000Gi");
  }
}

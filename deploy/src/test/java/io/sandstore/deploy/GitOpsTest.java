package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Applies the output of 'helm template' to a real cluster, which is wiped afterwards. */
@Tag("long")
@Tag("install")
@ExtendWith(PodsOnFailure.class)
class GitOpsTest {

  private static final Duration LIMIT = Duration.ofMinutes(6);
  private static final String HOOK = ".metadata.annotations.helm\\.sh/hook";

  private final Shell here = new Shell(ManifestsTest.ROOT, Map.of());
  @TempDir Path directory;

  @AfterEach
  void destroy() throws Exception {
    here.make("k8s-destroy").succeeds();
  }

  private Path render(String values) throws Exception {
    String image = Files.readString(ManifestsTest.ROOT.resolve("target/k8s/raft.image")).strip();
    String output =
        ChartTest.template("eviction=" + Shell.EVICTION + " image=" + image + " " + values)
            .succeeds()
            .output();
    return Files.writeString(directory.resolve("all.yaml"), output);
  }

  private void apply(List<Map<String, Object>> objects) throws Exception {
    Path file = directory.resolve("part.json");
    new ObjectMapper()
        .writeValue(file.toFile(), Map.of("apiVersion", "v1", "kind", "List", "items", objects));
    here.kubectl("apply", "-f", file.toString());
  }

  private boolean succeeds(String job) throws Exception {
    String conditions = "{.status.conditions[*].type}";
    Shell.await(
        job + " ends", LIMIT, () -> here.field(job, conditions).matches(".*(Complete|Failed).*"));
    return here.field(job, conditions).contains("Complete");
  }

  /** Syncs in Argo CD's order: the early hooks, and only if they succeed, the other objects. */
  private boolean sync(String values) throws Exception {
    List<Map<String, Object>> objects = SimulatedKubectl.manifests(render(values));
    for (Map<String, Object> object : objects) {
      if (text(HOOK, object).matches(".*pre-(install|upgrade).*")) {
        String name = object.get("kind") + "/" + text(".metadata.name", object);
        here.kubectl("delete", "--ignore-not-found", "--cascade=foreground", name);
        apply(List.of(object));
        if (!succeeds(name)) {
          return false;
        }
      }
    }
    apply(objects.stream().filter(object -> text(HOOK, object).isEmpty()).toList());
    return true;
  }

  private String secretsAndFirstPod() throws Exception {
    return here.kubectl("get", "secrets", "-l", "app=sandstore", "-o", "jsonpath={..data}")
            .hashCode()
        + here.field("pod/sandstore-0", "{.metadata.uid}");
  }

  @Test
  void syncsInstallGrowAndShrinkOnlyOnRequest() throws Exception {
    here.make("k8s-build").succeeds();
    assertThat(sync("environment=edge")).as("the first sync").isTrue();
    ScalingOnKubernetesTest.awaitSize(3);
    String before = secretsAndFirstPod();
    Load.Endpoint endpoint = new Load.Endpoint(here, here.machine() + ":30080");
    try (Load load = new Load(endpoint, "/sync", Duration.ofMillis(400))) {
      assertThat(sync("environment=edge replicas=4")).isTrue();
      ScalingOnKubernetesTest.awaitSize(4);

      assertThat(sync("environment=edge")).as("replicas is omitted").isFalse();
      assertThat(here.kubectl("logs", "job/sandstore-drain")).contains("set replicas=4 first");
      ScalingOnKubernetesTest.awaitSize(4);

      assertThat(sync("environment=edge replicas=3")).isTrue();
      assertThat(here.kubectl("logs", "job/sandstore-drain")).contains("removed sandstore-3");
      ScalingOnKubernetesTest.awaitSize(3);
      load.verify();
    }
    assertThat(secretsAndFirstPod()).isEqualTo(before);
  }

  @Test
  void kubectlInstallsTheWholeOutputAndAppliesItAgainWithoutAChange() throws Exception {
    here.make("k8s-build").succeeds();
    here.kubectl("apply", "-f", render("environment=edge").toString());
    ScalingOnKubernetesTest.awaitSize(3);
    assertThat(succeeds("job/sandstore-drain")).isTrue();
    here.tryKubectl("diff", "-f", render("environment=edge").toString()).succeeds();
  }
}

package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.map;
import static io.sandstore.deploy.SimulatedCluster.object;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.StandIns.Result;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the namespace's labels. {@code .ci/experiment} runs against real Pod Security. */
class PodSecurityFlowTest {

  private static final String ENFORCE = "pod-security.kubernetes.io/enforce";
  private static final String LAB = "NAMESPACE=lab";

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void start() throws Exception {
    here = new StandIns(directory.resolve("checkout"));
  }

  @AfterEach
  void stop() throws Exception {
    here.close();
  }

  private Result experiment(String... arguments) throws Exception {
    List<String> command =
        Stream.concat(Stream.of("bash", "deploy/flows/experiment.sh"), Stream.of(arguments))
            .toList();
    return StandIns.finish(here.start(command, Map.of("NAMESPACE", "lab")));
  }

  private static void assertSucceeded(Result result) {
    assertThat(result.code()).as(result.output()).isZero();
  }

  private Map<String, Object> labels() {
    return map(map(here.cluster.all("namespace").findFirst().orElseThrow(), "metadata"), "labels");
  }

  @Test
  void namespaceOfADeployIsPrivilegedOnlyUntilTheExperimentEnds() throws Exception {
    // A rejected deploy has created the namespace too, and takes less time.
    here.cluster.denied.add("create pods/exec");
    assertThat(here.flow("deploy", LAB).state()).isEqualTo("refused");
    Map<String, Object> before = Map.copyOf(labels());
    assertThat(before).containsEntry(ENFORCE, "restricted");

    assertSucceeded(experiment("first", "raft"));
    assertThat(labels()).containsEntry(ENFORCE, "privileged");

    assertThat(experiment("second", "raft").output()).contains("another experiment is running");
    assertSucceeded(experiment("--end", "second"));
    assertThat(labels()).containsEntry(ENFORCE, "privileged");

    assertSucceeded(experiment("--end", "first"));
    assertThat(labels()).isEqualTo(before);
  }

  @Test
  void destroyRestrictsTheNamespaceOfAKilledExperiment() throws Exception {
    assertSucceeded(experiment("killed", "raft"));
    assertSucceeded(here.flow("destroy", LAB));
    assertThat(labels()).containsEntry(ENFORCE, "restricted");
  }

  @Test
  void levelThatAnAdminSetIsNeverChanged() throws Exception {
    assertSucceeded(experiment("first", "raft"));
    labels().put(ENFORCE, "baseline");
    assertSucceeded(here.flow("destroy", LAB));
    assertThat(labels()).containsEntry(ENFORCE, "baseline");

    here.cluster.refused.put("pod", "violates PodSecurity \"baseline:latest\"");
    assertThat(experiment("second", "raft").output()).contains("NAMESPACE=<a new name>");
    assertThat(labels()).containsEntry(ENFORCE, "baseline");
  }

  @Test
  void foreignNamespaceIsRejectedWithARemedyThatWorks() throws Exception {
    Map<String, Object> metadata = object("labels", object(ENFORCE, "restricted"));
    here.cluster.put("namespace", "", "lab", object("metadata", metadata));
    here.cluster.refused.put("pod", "violates PodSecurity \"restricted:latest\"");
    String remedy = "label --overwrite namespace lab sandstore.io/pod-security=restricted";
    assertThat(experiment("first", "raft").output()).contains("NAMESPACE=<a new name>", remedy);
    assertThat(labels()).isEqualTo(Map.of(ENFORCE, "restricted"));

    here.byHand(remedy.split(" ", -1));
    here.cluster.refused.clear();
    assertSucceeded(experiment("first", "raft"));
    assertThat(labels()).containsEntry(ENFORCE, "privileged");
  }
}

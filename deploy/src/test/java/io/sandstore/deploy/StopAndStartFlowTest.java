package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.FeatureLevel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The update flow replaces all pods of a simulated cluster at once if their release is too old. */
@Tag("flows")
class StopAndStartFlowTest {

  private static final String OLD = StandIns.image(1);
  private static final String NEW = StandIns.image(2);
  private static final String ALL_AT_ONCE = "replacing all pods at once";

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void createCheckout() throws Exception {
    here = new StandIns(directory);
    here.knownLevels.put(OLD, FeatureLevel.FLOOR.number() - 1);
  }

  @AfterEach
  void close() throws Exception {
    here.close();
  }

  private String run(String state, String flow, String... variables) throws Exception {
    String output = here.flow(flow, variables).output();
    assertThat(output).contains("state: " + state);
    return output;
  }

  private void deployOldWithGateways() {
    here.deployed();
    here.byHand("apply", "-f", "deploy/s3/gateway.yaml");
    here.byHand("set", "image", "deployment/sandstore-s3", "*=" + OLD);
    here.pushed = 2;
  }

  private String gateways() {
    var deployment = here.cluster.get("deployment", "sandstore-s3").orElseThrow();
    return JsonPath.print("{.spec.replicas} {.spec.template.spec.containers[0].image}", deployment);
  }

  private void assertFinishedWith(String image) {
    assertThat(here.images()).containsExactly(image);
    assertThat(here.cluster.quorum()).isTrue();
    assertThat(gateways()).isEqualTo("2 " + image);
    assertThat(here.cluster.history).noneMatch(line -> line.contains("persistentvolume"));
    var set = here.cluster.get("statefulset", "sandstore").orElseThrow();
    assertThat(SimulatedCluster.text(".metadata.annotations", set)).doesNotContain("stopped");
  }

  @Test
  void flowsKnowTheLowestLevelThatRolls() {
    assertThat(directory.resolve("deploy/flows/restart.sh"))
        .content()
        .contains("\nROLLING_LEVEL=" + FeatureLevel.FLOOR.number() + "\n");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void oldPodsAndGatewaysStopBeforeANewPodStartsAndNoRollbackIsLeft() throws Exception {
    deployOldWithGateways();
    List<String> atEachStop = new ArrayList<>();
    here.cluster.replacing = _ -> atEachStop.add(here.images() + " " + gateways());
    assertThat(run("updated", "update")).contains("keeping their data", ALL_AT_ONCE);
    assertThat(atEachStop).hasSize(3).containsOnly("[" + OLD + "] 0 " + OLD);
    assertFinishedWith(NEW);
    assertThat(run("refused", "rollback")).contains("no update to roll back");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void previousReleaseRolls() throws Exception {
    deployOldWithGateways();
    here.knownLevels.put(OLD, FeatureLevel.FLOOR.number());
    assertThat(run("updated", "update")).contains("sandstore-0: ready").doesNotContain(ALL_AT_ONCE);
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void imageThatDoesNotStartIsRolledBackOrReplacedByAFix() throws Exception {
    deployOldWithGateways();
    here.cluster.images.put(NEW, SimulatedCluster.Image.CRASHES);
    assertThat(run("halted", "update")).contains("does not start", "their volumes are kept");
    run("rolled-back", "rollback");
    assertFinishedWith(OLD);

    run("halted", "update");
    here.pushed = 3;
    run("updated", "update");
    assertFinishedWith(StandIns.image(3));
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void haltAfterTheLevelRoseCannotRollBackButContinues() throws Exception {
    deployOldWithGateways();
    here.cluster.replacing = here.cluster.doubted::add;
    here.before = _ -> here.cluster.doubted.retainAll(List.of("sandstore-0"));
    assertThat(run("halted", "update", "POD_TIMEOUT=15")).contains("sandstore-0 is not ready");
    assertThat(run("refused", "rollback")).contains("cannot be undone");

    here.cluster.doubted.clear();
    run("updated", "update");
    assertFinishedWith(NEW);
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void updateThatIsInterruptedAtTheFirstPodContinues() throws Exception {
    deployOldWithGateways();
    Process update = here.startFlow("update");
    here.before =
        call -> {
          if (call.contains("\"partition\":0")) {
            here.signal(update, "INT");
          }
        };
    assertThat(StandIns.finish(update).state()).isEqualTo("interrupted");
    here.before = _ -> {};
    here.cluster.advance(5_000);
    assertThat(run("updated", "update")).contains(ALL_AT_ONCE);
    assertFinishedWith(NEW);
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void changeOfTheProfileIsRefused() throws Exception {
    deployOldWithGateways();
    assertThat(run("refused", "update", "PROFILE=large")).contains("update them first");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void profileInMemoryStopsOnlyIfItsLossIsAccepted() throws Exception {
    run("deployed", "deploy", "PROFILE=chain");
    here.pushed = 2;
    assertThat(run("refused", "update", "PROFILE=chain")).contains("loses its files");
    assertThat(here.images()).containsExactly(OLD);
    run("updated", "update", "PROFILE=chain", "ALLOW_DOWNTIME=1");
    assertThat(here.images()).containsExactly(NEW);
  }
}

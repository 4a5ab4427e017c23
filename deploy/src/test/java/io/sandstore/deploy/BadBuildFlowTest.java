package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.SimulatedCluster.Image;
import io.sandstore.deploy.StandIns.Result;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** An update checks new pods with requests, and an update with a fix follows a halt. */
@Tag("long")
@Tag("flows")
class BadBuildFlowTest {

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void start() throws IOException {
    here = new StandIns(directory.resolve("checkout"));
    here.deployed();
  }

  @AfterEach
  void stop() throws IOException {
    here.close();
  }

  private String update(int image, String state, String... settings) throws Exception {
    here.pushed = image;
    here.cluster.history.clear();
    Result result = here.flow("update", settings);
    assertThat(result.state()).as(result.output()).isEqualTo(state);
    return result.output();
  }

  private List<String> steps() {
    return here.cluster.history.stream()
        .filter(line -> line.matches("(replacing|checking) .*"))
        .map(line -> line.replace("sandstore-", ""))
        .toList();
  }

  @Test
  void theFirstPodIsCheckedBeforeTheSecondIsReplacedAndTheSmokeTestComesLast() throws Exception {
    update(2, "updated");
    assertThat(steps()).containsExactly("replacing 2", "checking 2", "replacing 1", "replacing 0");
    assertThat(here.calls)
        .filteredOn(call -> call.startsWith("sandstore smoke --target"))
        .hasSize(1);
  }

  @Test
  void podsAreCheckedUntilOneHasBeenThePrimary() throws Exception {
    here.storageNodes.add("sandstore-2");
    update(2, "updated");
    assertThat(steps())
        .containsExactly("replacing 2", "checking 2", "replacing 1", "checking 1", "replacing 0");
  }

  @Test
  void aReadyPodThatFailsReturnsToThePreviousVersion() throws Exception {
    here.faultyImages.add(StandIns.image(2));
    for (int run = 0; run < 2; run++) {
      assertThat(update(2, "halted"))
          .contains("sandstore-2 is Ready but fails", "listing: EIO: planted")
          .contains("it runs the previous version again");
      assertThat(steps()).doesNotContain("replacing 1", "replacing 0");
      assertThat(here.images()).containsOnly(StandIns.image(1));
    }
    update(3, "updated");
    assertThat(here.flow("rollback").state()).isEqualTo("rolled-back");
    assertThat(here.images()).containsOnly(StandIns.image(1));
  }

  @Test
  void anUpdateThatContinuesChecksThePodThatWasReplacedBefore() throws Exception {
    here.faultyImages.add(StandIns.image(2));
    here.pushed = 2;
    Process flow = here.startFlow("update");
    here.before =
        call -> {
          if (call.contains("--node")) {
            here.signal(flow, "INT");
          }
        };
    assertThat(StandIns.finish(flow).state()).isEqualTo("interrupted");
    here.before = _ -> {};
    update(2, "halted");
    assertThat(here.images()).containsOnly(StandIns.image(1));
  }

  @Test
  void anUpdateThatContinuesWaitsForAPodThatIsStillStarting() throws Exception {
    here.cluster.images.put(StandIns.image(2), Image.NEVER_READY);
    update(2, "halted", "POD_TIMEOUT=20");
    here.cluster.images.clear();
    here.cluster.away("sandstore-2", 20_000);
    update(2, "updated");
  }

  @ParameterizedTest
  @EnumSource(names = {"CRASHES", "NEVER_READY", "UNPULLABLE"})
  void aFixNeedsNoRollback(Image fault) throws Exception {
    here.cluster.images.put(StandIns.image(2), fault);
    update(2, "halted", "POD_TIMEOUT=20");
    assertThat(update(2, "refused")).contains("sandstore-2 is not Ready", "the same build");
    update(3, "updated");
    assertThat(here.images()).containsOnly(StandIns.image(3));
    assertThat(here.flow("rollback").state()).isEqualTo("rolled-back");
    assertThat(here.images()).containsOnly(StandIns.image(1));
  }

  @Test
  void aFixMayBeThePreviousBuild() throws Exception {
    here.cluster.images.put(StandIns.image(2), Image.CRASHES);
    update(2, "halted");
    update(1, "updated");
    assertThat(steps()).containsExactly("replacing 2");
    assertThat(here.images()).containsOnly(StandIns.image(1));
  }

  @Test
  void aFixAfterAHaltAtTheSecondPodKeepsTheQuorum() throws Exception {
    here.cluster.replacing =
        pod -> {
          if (pod.equals("sandstore-1")) {
            here.cluster.refused.put("pod", "not now");
          }
        };
    update(2, "halted", "POD_TIMEOUT=20");
    here.cluster.replacing = _ -> {};
    here.before =
        call -> {
          assertThat(here.cluster.quorum()).isTrue();
          if (call.contains("delete pod sandstore-1")) {
            here.cluster.refused.clear();
          }
        };
    assertThat(update(3, "updated")).contains("sandstore-1: returning to the previous version");
    assertThat(here.images()).containsOnly(StandIns.image(3));
  }

  @Test
  void aFixIsRefusedWhileAnOldPodIsMissingToo() throws Exception {
    here.cluster.images.put(StandIns.image(2), Image.CRASHES);
    update(2, "halted");
    here.cluster.away("sandstore-0", 600_000);
    assertThat(update(3, "refused")).contains("could lose the quorum");
    assertThat(steps()).isEmpty();
  }

  @Test
  void aFailedSmokeTestFailsTheUpdateEachTime() throws Exception {
    here.smokeFailure = "EIO: planted";
    assertThat(update(2, "failed")).contains("EIO: planted", "make k8s-rollback");
    update(2, "failed");
  }

  @Test
  void aFullClusterCanBeUpdated() throws Exception {
    here.smokeFailure = "ENOSPC: no space left";
    assertThat(update(2, "updated")).contains("skipped for lack of space: ENOSPC");
  }
}

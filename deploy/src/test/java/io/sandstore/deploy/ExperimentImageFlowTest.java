package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.StandIns.Result;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks which image an experiment takes. {@code .ci/experiment} runs real images. */
class ExperimentImageFlowTest {

  @TempDir Path directory;

  @Test
  void experimentBuildsTheCheckoutAndLeavesTheTagsOfDeploysAlone() throws Exception {
    try (StandIns here = new StandIns(directory.resolve("checkout"))) {
      here.pushed = 7;
      Path file = directory.resolve("image");
      List<String> command =
          List.of("bash", "deploy/flows/experiment-image.sh", file.toString(), "checkout");
      Result result = StandIns.finish(here.start(command, Map.of()));

      assertThat(result.code()).as(result.output()).isZero();
      assertThat(file).content().contains("@" + StandIns.DIGEST.formatted(7));
      assertThat(here.calls)
          .filteredOn(call -> call.startsWith("docker push"))
          .singleElement()
          .asString()
          .endsWith(":experiment-latest");
      assertThat(here.calls)
          .filteredOn(call -> call.startsWith("docker create"))
          .singleElement()
          .asString()
          .endsWith(StandIns.DIGEST.formatted(7) + " --version");
    }
  }
}

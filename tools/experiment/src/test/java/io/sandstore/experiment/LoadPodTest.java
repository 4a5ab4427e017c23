package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.sandstore.bench.internal.load.LoadJob;
import io.sandstore.bench.internal.load.LoadResult;
import io.sandstore.bench.internal.load.Usage;
import io.sandstore.devcluster.Failover;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class LoadPodTest {

  @Test
  void resultIsFoundAmongOtherLogLines() throws IOException {
    LoadResult result =
        new LoadResult(
            List.of(FindingsTest.phase("cold-read x8", 5, 6, 7, 0, new Usage(1, 0, 0, 0, -1, -1))),
            new Failover.Outcome(900, 9, 0, "", List.of(5, 0, 4)),
            Map.of(),
            Map.of());
    String line = LoadJob.RESULT + new ObjectMapper().writeValueAsString(result);
    assertThat(LoadPod.parse("before\n" + line + "\nafter")).isEqualTo(result);
  }

  @Test
  void logWithoutAResultIsAnError() {
    assertThatIOException()
        .isThrownBy(() -> LoadPod.parse("the cluster has no primary"))
        .withMessageContaining("without a result: the cluster has no primary");
    assertThatIOException()
        .isThrownBy(() -> LoadPod.parse("Error: Could not find or load main class LoadJob"))
        .withMessageContaining("omit LOAD=pod");
  }
}

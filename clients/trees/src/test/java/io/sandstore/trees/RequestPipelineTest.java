package io.sandstore.trees;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class RequestPipelineTest {
  @Test
  void failureIsThrownAtTheBoundAfterTheResultsOfTheRequestsInFlight() throws IOException {
    List<Integer> results = new ArrayList<>();
    RequestPipeline<Integer> requests = new RequestPipeline<>(JvmHost.create(16), results::add);
    requests.add(
        () -> {
          throw new IOException("first");
        });
    for (int i = 1; i < 32; i++) {
      int number = i;
      requests.add(() -> number);
    }
    assertThatThrownBy(() -> requests.add(() -> 32)).hasMessageContaining("first");
    assertThat(results).hasSize(31).isSorted();
  }
}

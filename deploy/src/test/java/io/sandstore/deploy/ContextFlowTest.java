package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The flows create, renew and remove the user's context. */
@Tag("long")
@Tag("flows")
class ContextFlowTest {

  private static final String WHERE = " --kube-context minikube-laptop --namespace default";

  @TempDir Path directory;

  private static List<String> contextCalls(StandIns here) {
    return List.copyOf(here.calls).stream().filter(c -> c.startsWith("sandstore context")).toList();
  }

  @Test
  void contextFollowsTheDeployment() throws Exception {
    try (StandIns here = new StandIns(directory.resolve("checkout"))) {
      assertThat(here.flow("deploy").state()).isEqualTo("deployed");
      assertThat(here.flow("certs").state()).isEqualTo("certified");
      assertThat(here.flow("destroy").state()).isEqualTo("destroyed");
      assertThat(contextCalls(here))
          .containsExactly(
              "sandstore context add --target 192.0.2.7:30080" + WHERE,
              "sandstore context renew" + WHERE,
              "sandstore context remove" + WHERE);
    }
  }

  @Test
  void deploySucceedsWithoutAContext() throws Exception {
    try (StandIns here = new StandIns(directory.resolve("checkout"))) {
      assertThat(here.flow("deploy", "SANDSTORECONFIG=off").state()).isEqualTo("deployed");
      assertThat(contextCalls(here)).isEmpty();
      here.broken.add("sandstore context");
      StandIns.Result result = here.flow("deploy");
      assertThat(result.state()).isEqualTo("deployed");
      assertThat(result.output()).contains("'sandstore context add' failed");
    }
  }
}

package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class KubernetesSiteTest {

  @Test
  void theProvisionersDirectoryIsTheNodesOwnBeforeThatOfAll() throws Exception {
    String config =
        """
        {"nodePathMap": [{"node": "DEFAULT_PATH_FOR_NON_LISTED_NODES", "paths": ["/all"]},
                         {"node": "laptop", "paths": ["/ssd"]}]}
        """;
    assertThat(KubernetesSite.provisionersDirectory(config, "laptop")).hasToString("/ssd");
    assertThat(KubernetesSite.provisionersDirectory(config, "other")).hasToString("/all");
    assertThat(KubernetesSite.provisionersDirectory("", "laptop"))
        .hasFileName("local-path-provisioner");
  }
}

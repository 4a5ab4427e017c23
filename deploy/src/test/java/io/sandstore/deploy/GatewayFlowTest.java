package io.sandstore.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.StandIns.Result;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The gateway for S3 comes on request, follows the nodes and goes with them. */
@Tag("long")
@Tag("flows")
class GatewayFlowTest {

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void start() throws IOException {
    here = new StandIns(directory.resolve("checkout"));
  }

  @AfterEach
  void stop() throws IOException {
    here.close();
  }

  private String image() {
    return here.cluster
        .get("deployment", "sandstore-s3")
        .map(d -> SimulatedCluster.text(".spec.template.spec.containers[0].image", d))
        .orElse("");
  }

  @Test
  void itComesOnRequestWithAKeyOfItsOwn() throws Exception {
    assertThat(here.flow("deploy").state()).isEqualTo("deployed");
    assertThat(image()).isEmpty();
    Result result = here.flow("deploy", "S3=1");
    assertThat(result.state()).as(result.output()).isEqualTo("deployed");
    assertThat(image()).isEqualTo(StandIns.image(1));
    Path keys = here.repository.resolve("target/k8s/s3.keys");
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(keys)))
        .isEqualTo("rw-------");
    assertThat(here.cluster.get("secret", "sandstore-https-tls")).isPresent();
    String secret = Files.readString(keys);
    assertThat(secret).matches("sandstore \\w{30,}\n");
    assertThat(result.output())
        .contains("S3 at https://192.0.2.7:30900", "AWS_CA_BUNDLE=")
        .doesNotContain(secret.split("\\s")[1]);
    assertThat(
            SimulatedCluster.text(
                ".data.keys", here.cluster.get("secret", "sandstore-s3").orElseThrow()))
        .isEqualTo(Base64.getEncoder().encodeToString(secret.getBytes()));
  }

  @Test
  void itFollowsTheNodesAndGoesWithThem() throws Exception {
    assertThat(here.flow("deploy", "S3=1").state()).isEqualTo("deployed");
    here.pushed = 2;
    assertThat(here.flow("update").state()).isEqualTo("updated");
    assertThat(image()).isEqualTo(StandIns.image(2));
    assertThat(here.cluster.all("cronjob").toList().toString()).contains(StandIns.image(2));
    assertThat(here.flow("rollback").state()).isEqualTo("rolled-back");
    assertThat(image()).isEqualTo(StandIns.image(1));
    assertThat(here.flow("destroy").state()).isEqualTo("destroyed");
    assertThat(here.ours()).isEmpty();
  }

  @Test
  void whatItLacksIsSaidBeforeAnythingIsDeleted() throws Exception {
    here.deployed();
    Result result = here.flow("deploy", "S3=1", "S3_KEYS=nowhere");
    assertThat(result.state()).isEqualTo("refused");
    assertThat(result.output()).contains("nowhere is missing");
    assertThat(here.cluster.history).isEmpty();
  }

  @Test
  void thatItDoesNotComeUpIsSaidWithTheNodesUp() throws Exception {
    here.deployed();
    here.byHand("apply", "-f", "deploy/s3");
    here.cluster.deploymentsRun = false;
    here.pushed = 2;
    Result result = here.flow("update", "POD_TIMEOUT=20");
    assertThat(result.state()).as(result.output()).isEqualTo("failed");
    assertThat(result.output()).contains("only 1 of 2 gateway pods are ready");
    assertThat(here.images()).containsExactly(StandIns.image(2));
    here.cluster.deploymentsRun = true;
    assertThat(here.flow("update").state()).isEqualTo("updated");
  }
}

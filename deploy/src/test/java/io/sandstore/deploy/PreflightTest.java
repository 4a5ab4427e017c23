package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.object;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.StandIns.Result;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A deploy that cannot succeed must not delete the running deployment. */
class PreflightTest {

  @TempDir Path directory;
  private StandIns here;

  @BeforeEach
  void deploy() throws Exception {
    here = new StandIns(directory.resolve("checkout"));
    here.deployed();
  }

  @AfterEach
  void stop() throws Exception {
    here.close();
  }

  private String refused(String... variables) throws Exception {
    Result result = here.flow("deploy", variables);
    assertThat(result.state()).as(result.output()).isEqualTo("refused");
    assertThat(here.cluster.history).allMatch(line -> line.matches(".*sandstore-(flow|pull).*"));
    assertThat(here.cluster.objects.keySet()).noneMatch(key -> key.name().contains("pull"));
    return result.output();
  }

  @Test
  void missingRightsAreListed() throws Exception {
    here.cluster.denied.addAll(List.of("create pods/exec", "delete persistentvolumeclaims/"));
    assertThat(refused())
        .contains("create pods/exec", "delete persistentvolumeclaims\n")
        .doesNotContain("pods/proxy");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void missingProvisionerIsNamed() throws Exception {
    here.cluster.hasProvisioner = false;
    assertThat(refused("VOLUME_TIMEOUT=3"))
        .contains("rancher.io/local-path created no volume in 3 s", "minikube addons enable");
  }

  @Test
  void imageOfAnOlderReleaseIsRejected() throws Exception {
    here.pushed = 2;
    here.cluster.images.put(StandIns.image(2), SimulatedCluster.Image.OUTDATED);
    assertThat(refused()).contains("from an older release", "make k8s-build");
  }

  @Test
  void unusableCertificatesAreNamed() throws Exception {
    for (String name : List.of("0", "1", "2", "client", "etcd")) {
      here.cluster.put("secret", "default", "sandstore-" + name + "-tls", object());
    }
    here.cluster.put("secret", "default", "etcd-cluster-tls", object());
    here.broken.add("sandstore certs check-secrets");
    assertThat(refused()).contains("your certificates cannot be used", "Secret sandstore-1-tls");
  }

  @Test
  @Tag("long")
  @Tag("flows")
  void pullSecretMustExistAndReachesEveryPod() throws Exception {
    assertThat(refused("PULL_SECRET=login")).contains("no registry Secret 'login'");
    here.cluster.put(
        "secret", "default", "login", object("type", "kubernetes.io/dockerconfigjson"));
    Result result = here.flow("deploy", "PULL_SECRET=login", "S3=1", "STEADY=0");
    assertThat(result.state()).as(result.output()).isEqualTo("deployed");
    String names = ".spec.template.spec.imagePullSecrets[*].name";
    assertThat(here.cluster.all("statefulset").map(set -> text(names, set)))
        .containsExactly("login", "login");
    assertThat(here.cluster.all("deployment").map(set -> text(names, set)))
        .containsExactly("login");
    assertThat(here.cluster.all("cronjob").map(job -> text(".spec.jobTemplate" + names, job)))
        .containsExactly("login");
  }
}

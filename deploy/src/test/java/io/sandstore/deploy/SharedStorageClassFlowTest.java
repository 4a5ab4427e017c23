package io.sandstore.deploy;

import static io.sandstore.deploy.SimulatedCluster.object;
import static io.sandstore.deploy.SimulatedCluster.text;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.deploy.SimulatedCluster.Key;
import io.sandstore.deploy.StandIns.Result;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A deploy while a flow in another namespace creates or deletes the StorageClass that both use. */
@Tag("long")
@Tag("flows")
class SharedStorageClassFlowTest {

  private static final Key SHARED = new Key("storageclass", "", "sandstore-local-ssd");

  @TempDir Path directory;
  private StandIns here;
  private SimulatedCluster cluster;
  private final AtomicInteger writes = new AtomicInteger();

  @BeforeEach
  void start() throws IOException {
    here = new StandIns(directory);
    cluster = here.cluster;
  }

  @AfterEach
  void stop() throws Exception {
    here.close();
  }

  @Test
  void theClassIsCreatedDuringTheApply() throws Exception {
    toggleClassBeforeWrites(1);
    assertDeploys();
    assertThat(writes).hasValue(2);
  }

  @Test
  void theClassIsCreatedAndThenDeletedDuringTheApply() throws Exception {
    toggleClassBeforeWrites(2);
    assertDeploys();
    assertThat(writes).hasValue(3);
  }

  @Test
  void anApplyThatLosesEveryRaceEndsAfterThreeAttempts() throws Exception {
    toggleClassBeforeWrites(Integer.MAX_VALUE);
    Result result = here.flow("deploy");
    assertThat(result.state()).isEqualTo("failed");
    assertThat(result.output()).contains("\"sandstore-local-ssd\" already exists");
    assertThat(writes).hasValue(3);
  }

  @Test
  void theClassIsDeletedBeforeTheFirstClaimExists() throws Exception {
    here.before =
        call -> {
          if (call.matches("kubectl .* apply .*statefulset-etcd.yaml.*")) {
            cluster.objects.remove(SHARED);
            cluster.history.add("another namespace deleted the class");
          }
        };
    assertDeploys();
    assertThat(cluster.history).contains("another namespace deleted the class");
  }

  /** Before each of the first writes of the class, creates it if it is missing, or deletes it. */
  private void toggleClassBeforeWrites(int count) {
    here.kubectl.beforeWrite =
        key -> {
          if (key.equals(SHARED)
              && writes.incrementAndGet() <= count
              && cluster.objects.remove(SHARED) == null) {
            cluster.put(SHARED.kind(), SHARED.namespace(), SHARED.name(), object());
          }
        };
  }

  private void assertDeploys() throws Exception {
    Result result = here.flow("deploy");
    assertThat(result.state()).as(result.output()).isEqualTo("deployed");
    assertThat(text(".provisioner", cluster.objects.get(SHARED)))
        .isEqualTo("rancher.io/local-path");
  }
}

package io.sandstore.s3.internal.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.WholeFiles;
import io.sandstore.sim.Simulated;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The view in which public reads run. */
class ConfinedReadsTest {

  @Test
  void directoryThatBecomesALinkDuringARequestDoesNotLeadOutside() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          WholeFiles files = new WholeFiles(client);
          client.mkdirs("/bucket/d");
          client.mkdirs("/outside");
          files.publish("/bucket/d/mine", new byte[1], 0644, Map.of(), WholeFiles.NOTHING);
          files.publish("/outside/secret", new byte[2], 0644, Map.of(), WholeFiles.NOTHING);
          client.symlink("/outside", "/bucket/link");
          ObjectStore store = new ObjectStore(client, "/");
          long bucket = client.stat("/bucket").inode();
          ObjectStore during = store.confinedTo("bucket", bucket);
          assertThat(during.find("bucket", "d/mine")).isPresent();

          client.exchange("/bucket/d", "/bucket/link");
          assertThat(store.find("bucket", "d/secret")).isPresent();
          assertThat(during.files().list("/bucket/d", "", 10).entries())
              .extracting(WholeFiles.Described::name)
              .containsExactly("mine");
          for (ObjectStore view : new ObjectStore[] {during, store.confinedTo("bucket", bucket)}) {
            assertThat(view.find("bucket", "d/secret")).isEmpty();
            assertThatThrownBy(() -> view.open("bucket", "d/secret"))
                .hasMessageContaining("does not exist");
            assertThatThrownBy(() -> view.find("outside", "secret"))
                .hasMessageContaining("is outside /bucket");
          }
        });
  }
}

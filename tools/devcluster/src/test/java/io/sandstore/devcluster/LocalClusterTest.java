package io.sandstore.devcluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LocalClusterTest {

  @TempDir Path directory;

  private Path file(String name) throws Exception {
    Path file = directory.resolve(name);
    Files.createDirectories(file.resolveSibling("."));
    return Files.writeString(file, "");
  }

  @Test
  void timeoutIsReportedInSecondsNotAsIsoDuration() {
    LocalCluster neverStarted = new LocalCluster(directory, 9470, Map.of());
    assertThatThrownBy(() -> neverStarted.awaitPrimary(3, Duration.ZERO))
        .hasMessage(
            "timed out after 0 s waiting for a primary and 3 ready nodes; see the logs in %s/*/log",
            directory);
  }

  @Test
  void aWipedClusterLeavesWhatElseIsInItsDirectory() throws Exception {
    Path notes = file("notes.txt");
    Path other = file("etcd/member/wal");
    Path block = file("sandstore-0/data/blocks/00/1");
    new LocalCluster(directory, 9470, Map.of()).wipe();
    assertThat(notes).exists();
    assertThat(other).as("of somebody else's etcd").exists();
    assertThat(block).doesNotExist();
  }

  @Test
  void nodeWhoseJvmDoesNotStartIsReportedWithTheMessageOfThatStart() throws Exception {
    Files.writeString(file("sandstore-0/log"), "an earlier run\n");
    LocalCluster cluster =
        new LocalCluster(directory, 9470, Map.of()).withOptions("-XX:MaxInlineLevel=-1");
    cluster.startAll();
    assertThatThrownBy(() -> cluster.awaitPrimary(3, Duration.ofMinutes(1)))
        .hasMessageContainingAll("exited with status 1", "Improperly specified VM option")
        .hasMessageNotContaining("an earlier run");
  }
}

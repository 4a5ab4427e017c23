package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.SnapshotRestore;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.sim.SimCluster;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Deletes and undeletes a tree that fills 80 % of the heap. */
class UndeleteAdmissionTest {
  private static final int FILES = Integer.getInteger("revival.files", 1000);

  private static String path(int file) {
    return "/t/d/sample-%09d".formatted(file);
  }

  /** A mount deletes file by file. That variant also takes a snapshot of the emptied directory. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void treeThatFillsFourFifthsOfTheHeapReturns(boolean fileByFile) {
    SimCluster cluster = new SimCluster(1, SimCluster.NAMES, _ -> "raft");
    cluster.awaitWhole();
    cluster.inClient(
        () -> {
          cluster.client.mkdir("/t", 0755);
          cluster.client.mkdir("/t/d", 0755);
          var flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
          for (int i = 0; i < FILES; i++) {
            try (SandFile file = cluster.client.open(path(i), flags, 0644)) {
              file.write(ByteBuffer.wrap(new byte[] {(byte) i}));
            }
          }
          new Snapshots(cluster.client).create("/t", "full");
        });
    long used =
        cluster.inspections().stream()
            .mapToLong(node -> node.namespace().bytes())
            .min()
            .orElseThrow();
    cluster.limitStates(used * 100 / 80);
    cluster.inClient(
        () -> {
          SandstoreClient client = cluster.client;
          if (fileByFile) {
            for (int i = 0; i < FILES; i++) {
              client.unlink(path(i));
            }
            cluster.sleep(Duration.ofSeconds(45));
            new Snapshots(client).create("/t", "emptied");
          } else {
            new TreeDelete(client).remove("/t/d");
          }
          new SnapshotRestore(client).undelete("/t", "full", "d");
          assertThat(client.readdir("/t/d")).hasSize(FILES);
          assertThat(client.readAll(path(7))).isEqualTo(new byte[] {7});
          client.mkdir("/t/d/new", 0755);
        });
  }
}

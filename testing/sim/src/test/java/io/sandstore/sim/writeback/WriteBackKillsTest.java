package io.sandstore.sim.writeback;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.writeback.JournalFile;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimDisk;
import io.sandstore.sim.SimulatedKernel;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** A program works on a write-back mount whose process is killed again and again. */
class WriteBackKillsTest {

  private final SimDisk disk = new SimDisk(new Random(1));
  private final List<String> saved = new ArrayList<>();
  private int killsWithPendingChanges;
  private boolean finished;

  @Test
  void resentCallsTakeEffectOnceAndEveryClosedFileArrives() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.writeBack = WriteBack.Storage.of(Optional.of(disk));
          kernel.serve();
          CompletableFuture<Boolean> program =
              Waits.start(host, "program", () -> work(host, kernel));
          Random random = new Random(1);
          for (int kill = 0; kill < 40 && !program.isDone(); kill++) {
            host.clock()
                .sleep(Duration.ofSeconds(4)); // The killed process's lease must be forgotten.
            int before = saved.size();
            while (saved.size() == before && !program.isDone()) {
              host.clock().sleep(Duration.ofMillis(1));
            }
            host.clock().sleep(Duration.ofMillis(random.nextInt(15)));
            kernel.kill();
            killsWithPendingChanges += new JournalFile(disk).read().pending().isEmpty() ? 0 : 1;
            kernel.serve();
          }
          finished = true;
          program.get();
          host.clock().sleep(Duration.ofSeconds(3));

          assertThat(killsWithPendingChanges).isGreaterThan(20);
          SandstoreClient other = CalmCluster.client(host);
          for (String name : saved) {
            assertThat(other.readAll("/" + name)).asString(UTF_8).isEqualTo(name);
          }
        });
  }

  private boolean work(Host host, SimulatedKernel kernel) throws IOException, InterruptedException {
    for (int i = 0; !finished; i++) {
      String name = "file" + i;
      assertThat(kernel.exists(name) || kernel.exists("draft")).isFalse();
      SimulatedKernel.File file = kernel.create("draft");
      file.write(name.getBytes(UTF_8), 0);
      if (file.flush()) {
        saved.add(name);
      }
      file.leave();
      kernel.rename("draft", name);
      kernel.mkdir("draft");
      kernel.rmdir("draft");
      host.clock().sleep(Duration.ofMillis(500));
    }
    return true;
  }
}

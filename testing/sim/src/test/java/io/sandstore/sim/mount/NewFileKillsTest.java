package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A program creates files and directories while the mount's process is killed at random times. */
class NewFileKillsTest {

  private static final int FILES = 300;
  private static final byte[] DATA = {1, 2, 3};

  private final Set<String> closed = new HashSet<>();
  private final Set<String> failed = new HashSet<>();

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void closeSucceedsExactlyIfTheFileIsComplete(long seed) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), seed);
    Random random = new Random(seed);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, seed);
          kernel.serve();
          CompletableFuture<Boolean> program =
              Waits.start(host, "program", () -> createAll(kernel));
          while (!program.isDone()) {
            host.clock().sleep(Duration.ofNanos(random.nextLong(100_000_000, 600_000_000)));
            kernel.kill();
            kernel.serve();
          }
          program.get();
          SandstoreClient other = CalmCluster.client(host);
          Set<String> complete = new HashSet<>();
          for (DirectoryPage.Entry entry : other.readdir("/")) {
            if (entry.stat().isDirectory() || entry.stat().size() == DATA.length) {
              complete.add(entry.name());
            }
          }
          assertThat(complete).isEqualTo(closed);
          assertThat(failed).isNotEmpty().hasSizeLessThan(FILES / 4);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void closeInFlightDuringAKillReportsWhetherItsCommitArrived(boolean arrives) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of(), 1);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, 1);
          kernel.serve();
          kernel.createExclusive("first").orElseThrow().leave();
          host.clock().sleep(Duration.ofSeconds(2)); // A new primary grants no lease at first.
          SimulatedKernel.File file = kernel.createExclusive("file").orElseThrow();
          file.write(DATA, 0);
          cluster.names().forEach(node -> cluster.slowForces(node, Duration.ofMillis(200)));
          if (!arrives) {
            cluster.cutOff("mount", cluster.names());
          }
          CompletableFuture<Boolean> close = Waits.start(host, "close", file::flush);
          host.clock().sleep(Duration.ofMillis(100));
          assertThat(close).isNotDone();
          kernel.kill();
          cluster.heal();
          kernel.serve();
          assertThat(close.get()).isEqualTo(arrives);
          assertThat(CalmCluster.client(host).readdir("/")).hasSize(arrives ? 2 : 1);
        });
  }

  private boolean createAll(SimulatedKernel kernel) throws IOException {
    for (int i = 0; i < FILES; i++) {
      if (i % 3 == 0) {
        kernel.exists("directory" + i);
        kernel.mkdir("directory" + i);
        closed.add("directory" + i);
      }
      String name = "file" + i;
      SimulatedKernel.File file = kernel.createExclusive(name).orElseThrow();
      try {
        file.write(DATA, 0);
        (file.flush() ? closed : failed).add(name);
      } catch (SimulatedKernel.Failed e) {
        failed.add(name);
      }
      file.release();
    }
    return true;
  }
}

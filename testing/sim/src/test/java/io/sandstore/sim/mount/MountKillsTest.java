package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.Host;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import io.sandstore.testkit.FileExerciser;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Random operations on files of a mount, while the process that serves it and the nodes are ended
 * by force. {@code -Dmount.seeds=N -Dmount.first=N -Dmount.steps=N -Dmount.pause=MS} for more, or
 * others.
 */
class MountKillsTest {

  private static final int SEEDS = Integer.getInteger("mount.seeds", 3);
  private static final int FIRST = Integer.getInteger("mount.first", 1);
  private static final int STEPS = Integer.getInteger("mount.steps", 300);

  /** Between two operations of a program, at most: the longer, the more else happens. */
  private static final int PAUSE_MS = Integer.getInteger("mount.pause", 1);

  private static final int PROGRAMS = 2;

  private int kills;
  private int losses;

  @Test
  @Tag("scenarios")
  void bytesAreWhatWasWrittenOrSaidToBeLost() throws Exception {
    for (int seed = FIRST; seed < FIRST + SEEDS; seed++) {
      try {
        exercise(seed);
      } catch (Exception | AssertionError e) {
        throw new AssertionError("seed " + seed, e);
      }
    }
    System.out.printf("%d kills of a mount's process, %d times bytes were lost%n", kills, losses);
    assertThat(kills).isPositive();
    assertThat(losses).isPositive();
  }

  private void exercise(long seed) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of("SANDSTORE_SNAPSHOT_MB", "1"), seed);
    cluster.run(
        host -> {
          SimulatedKernel kernel = new SimulatedKernel(cluster, host, seed);
          kernel.serve();
          List<CompletableFuture<Integer>> programs = new ArrayList<>();
          for (int i = 0; i < PROGRAMS; i++) {
            SimulatedKernel.File file = kernel.create("file" + i);
            FileExerciser exerciser =
                new FileExerciser(new ReopeningFile(file), PROGRAMS * seed + i, true);
            CompletableFuture<Integer> program = new CompletableFuture<>();
            programs.add(program);
            host.threads().start("program", () -> run(host, exerciser, new Random(seed), program));
          }
          CompletableFuture<Void> all =
              CompletableFuture.allOf(programs.toArray(CompletableFuture[]::new));
          Random random = new Random(seed);
          host.threads().start("nodes", () -> killNodes(cluster, host, new Random(seed + 1), all));
          while (!all.isDone()) {
            sleep(host, random.nextInt(100));
            kernel.kill();
            kills++;
            sleep(host, random.nextInt(100));
            kernel.serve();
          }
          for (CompletableFuture<Integer> program : programs) {
            losses += program.get();
          }
        });
  }

  private static void run(
      Host host, FileExerciser exerciser, Random random, CompletableFuture<Integer> program) {
    try {
      while (exerciser.done() < STEPS) {
        sleep(host, random.nextInt(PAUSE_MS));
        exerciser.step();
      }
      exerciser.finish();
      program.complete(exerciser.losses());
    } catch (Throwable e) {
      program.completeExceptionally(e);
    }
  }

  private static void killNodes(
      CalmCluster cluster, Host host, Random random, CompletableFuture<Void> until) {
    try {
      while (!until.isDone()) {
        sleep(host, random.nextInt(2_000));
        String node = cluster.names().get(random.nextInt(3));
        cluster.kill(node);
        sleep(host, random.nextInt(1_000));
        cluster.start(node);
        cluster.awaitAll(host);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private static void sleep(Host host, int ms) throws InterruptedException {
    host.clock().sleep(Duration.ofMillis(ms));
  }
}

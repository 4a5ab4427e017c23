package io.sandstore.sim.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimulatedKernel;
import io.sandstore.sim.SimulatedKernel.Failed;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Two mounts race for a lock file through pauses, partitions and failovers. Their programs are
 * careless: they ignore the result of close, and remove the lock file after any error.
 */
class LockFileRaceTest {

  /** Not a conventional name, whose create would wait for its commit. */
  private static final String MUTEX = "mutex";

  private static final int ROUNDS = Integer.getInteger("race.rounds", 60);
  private static final List<String> MOUNTS = List.of("left", "right");

  private CalmCluster cluster;
  private Host host;
  private Random random;
  private SandstoreClient observer;

  /** The mount whose program has made a change under the lock and not yet released it. */
  private String inside;

  private int entered;
  private int fenced;

  @ParameterizedTest
  @CsvSource({"raft, 1", "large, 2"})
  void onlyOneProgramMakesChangesUnderTheLock(String profile, long seed) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile), seed);
    random = new Random(seed);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          observer = CalmCluster.client(host);
          List<SimulatedKernel> kernels = new ArrayList<>();
          for (String name : MOUNTS) {
            kernels.add(new SimulatedKernel(cluster, name, host, seed));
            kernels.getLast().serve();
          }
          for (int round = 0; round < ROUNDS; round++) {
            race(kernels, round);
          }
          assertThat(entered).isGreaterThanOrEqualTo(ROUNDS);
          assertThat(fenced).as("creates that lost their name").isGreaterThan(ROUNDS / 10);
        });
  }

  private void race(List<SimulatedKernel> kernels, int round) throws Exception {
    sleep(6000); // Until a mount that has lost a name defers creates again.
    int first = random.nextInt(2);
    Optional<SimulatedKernel.File> opened = kernels.get(first).createExclusive(MUTEX);
    assertThat(opened).isPresent();
    String killed = injectFault(MOUNTS.get(first));
    CompletableFuture<Boolean> holder =
        Waits.start(host, "holder", () -> work(kernels.get(first), opened.get(), round + "-first"));
    sleep(random.nextInt(1200));
    SimulatedKernel second = kernels.get(1 - first);
    Optional<SimulatedKernel.File> rival = second.createExclusive(MUTEX);
    if (rival.isPresent()) {
      work(second, rival.get(), round + "-second");
    }
    holder.get();
    cluster.heal();
    if (killed != null) {
      cluster.start(killed);
    }
    assertThat(observer.readdir("/")).as("round " + round).noneMatch(e -> e.name().equals(MUTEX));
  }

  /** Returns the node that it has killed, or null. */
  private String injectFault(String mount) throws InterruptedException {
    Duration length = Duration.ofMillis(random.nextInt(3000));
    switch (random.nextInt(4)) {
      case 0 -> cluster.pause(mount, length);
      case 1 -> cluster.suspend(mount, length);
      case 2 -> {
        cluster.cutOff(mount, cluster.names());
        var _ = Waits.start(host, "heal", () -> healAfter(length));
      }
      default -> {
        String primary = cluster.primary(host);
        cluster.kill(primary);
        return primary;
      }
    }
    return null;
  }

  private boolean healAfter(Duration time) throws InterruptedException {
    host.clock().sleep(time);
    cluster.heal();
    return true;
  }

  /** Returns true if the program has made its change. */
  private boolean work(SimulatedKernel kernel, SimulatedKernel.File mutex, String name)
      throws IOException, InterruptedException {
    boolean closesFirst = random.nextBoolean();
    if (closesFirst) {
      mutex.leave();
    }
    boolean changed = change(kernel, name);
    if (changed) {
      assertThat(inside).as("the other holder when %s entered", name).isNull();
      inside = name;
      entered++;
      sleep(3000);
      assertThat(observer.stat("/" + MUTEX).isFile()).as("the lock of " + name).isTrue();
      inside = null;
    } else {
      fenced++;
      assertThat(observer.readdir("/")).noneMatch(entry -> entry.name().equals(name));
    }
    if (!closesFirst) {
      mutex.leave();
    }
    try {
      kernel.unlink(MUTEX);
      assertThat(changed).as("%s has removed the lock file", name).isTrue();
    } catch (Failed e) {
      assertThat(changed).isFalse();
    }
    return changed;
  }

  private boolean change(SimulatedKernel kernel, String name) throws IOException {
    try {
      switch (random.nextInt(2)) {
        case 0 -> kernel.mkdir(name);
        default -> {
          SimulatedKernel.File file = kernel.create(name);
          try {
            file.write(new byte[10], 0);
            return file.flush();
          } finally {
            file.release();
          }
        }
      }
      return true;
    } catch (Failed e) {
      return false;
    }
  }

  private void sleep(int millis) throws InterruptedException {
    host.clock().sleep(Duration.ofMillis(millis));
  }
}

package io.sandstore.sim.stalls;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.sim.CalmCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Nodes of a memory profile that stand still for up to 30 s, as on an overloaded machine. */
class ChainPausesTest {
  private static final Map<String, String> CHAIN = Map.of("SANDSTORE_PROFILE", "chain");
  private static final Duration LONGEST = Duration.ofSeconds(30);

  private final List<Integer> acknowledged = new ArrayList<>();
  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;
  private int next;
  private int restarts;

  private interface Action {
    void run() throws Exception;
  }

  private void run(int nodes, long seed, Action action) throws Exception {
    cluster = new CalmCluster(CHAIN, seed, nodes);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          client = CalmCluster.client(host);
          while (next < 40) {
            write();
          }
          action.run();
        });
  }

  private static byte[] content(int file) {
    byte[] bytes = new byte[file % 4 == 0 ? 100 : 5000];
    new Random(file).nextBytes(bytes);
    return bytes;
  }

  private void write() throws IOException {
    int number = next++;
    try (SandFile file =
        client.open("/" + number, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content(number)));
    }
    acknowledged.add(number);
  }

  /** Lets time pass, and restarts each node that the others have removed, as its process does. */
  private void pass(Duration time) throws InterruptedException {
    for (long left = time.toMillis(); left > 0; left -= 100) {
      host.clock().sleep(Duration.ofMillis(100));
      for (String name : cluster.names()) {
        if (!cluster.haltedBy(name).isEmpty()) {
          cluster.kill(name);
          cluster.start(name);
          restarts++;
        }
      }
    }
  }

  private void requireAllFiles() throws Exception {
    pass(LONGEST.plusSeconds(10));
    for (int file : List.copyOf(acknowledged)) {
      assertThat(client.readAll("/" + file)).as("file %d", file).isEqualTo(content(file));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 5})
  void nobodyIsRemovedAfterAllWerePaused(int nodes) throws Exception {
    run(
        nodes,
        1,
        () -> {
          cluster.pauseAll(LONGEST);
          requireAllFiles();
          assertThat(restarts).isZero();
        });
  }

  @Test
  void theOthersWaitForThreeThatHoldTheLastReplicas() throws Exception {
    run(
        5,
        1,
        () -> {
          cluster.names().subList(1, 4).forEach(name -> cluster.pause(name, LONGEST));
          requireAllFiles();
        });
  }

  @Test
  void theOthersContinueWithoutThreeThatHaveEnded() throws Exception {
    run(
        5,
        1,
        () -> {
          cluster.names().subList(1, 4).forEach(cluster::kill);
          host.clock().sleep(Duration.ofSeconds(45));
          client.mkdir("/later", 0755);
          assertThat(client.readdir("/")).hasSize(41);
        });
  }

  static Stream<Arguments> seeds() {
    return IntStream.rangeClosed(1, Integer.getInteger("pauses.seeds", 6))
        .mapToObj(seed -> Arguments.of(3 + seed % 3, seed));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("seeds")
  void overlappingPausesUnderAWriterLoseNothing(int nodes, int seed) throws Exception {
    run(
        nodes,
        seed,
        () -> {
          AtomicBoolean writing = new AtomicBoolean(true);
          host.threads().start("writer", () -> writeWhile(writing));
          Random random = new Random(seed);
          for (int round = 0; round < 3; round++) {
            for (String name : cluster.names()) {
              if (random.nextInt(4) > 0) {
                cluster.pause(name, LONGEST.dividedBy(1L << random.nextInt(6)));
              }
              pass(Duration.ofMillis(100L * random.nextInt(10)));
            }
            pass(LONGEST);
          }
          writing.set(false);
          requireAllFiles();
        });
  }

  private void writeWhile(AtomicBoolean writing) {
    while (writing.get()) {
      try {
        host.clock().sleep(Duration.ofMillis(150));
        write();
      } catch (IOException e) {
        // The file is not acknowledged.
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }
}

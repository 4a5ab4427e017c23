package io.sandstore.sim.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/** A cluster in memory that ended with its processes, and the next one: nobody takes it for it. */
class GenerationsTest {

  private static final Set<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
  private static final int SEEDS = 3;
  private static final Duration A_WHILE = Duration.ofSeconds(30);

  private static SimCluster cluster(long seed) {
    SimCluster cluster = new SimCluster(seed, SimCluster.NAMES, name -> "chain");
    cluster.awaitWhole();
    return cluster;
  }

  private static SandFile write(SandstoreClient client, String path, String text)
      throws IOException {
    SandFile file = client.open(path, CREATE, 0644);
    file.write(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)));
    file.fsync();
    return file;
  }

  private static String read(SandFile file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(100);
    file.read(bytes, 0);
    return new String(bytes.array(), 0, bytes.position(), StandardCharsets.UTF_8);
  }

  private static void isStale(ThrowingCallable use) {
    assertThatThrownBy(use)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ESTALE));
  }

  private static void endAll(SimCluster cluster) {
    SimCluster.NAMES.forEach(cluster::kill);
  }

  private static String notReady(SimCluster cluster, String name) throws IOException {
    return cluster.node(name).status().ofThis().getNotReadyList().toString();
  }

  /** The new one's first file gets the number that the old one's had. */
  @Test
  void whoKnewTheFormerClusterIsToldSoAndReadsNothingOfTheNext() {
    for (long seed = 1; seed <= SEEDS; seed++) {
      SimCluster cluster = cluster(seed);
      SandstoreClient old = cluster.client;
      SandFile[] file = new SandFile[1];
      cluster.inClient(() -> file[0] = write(old, "/f", "old"));
      endAll(cluster);
      SimCluster.NAMES.forEach(name -> cluster.restart(name, false));
      cluster.inClient(
          () -> {
            // Asked all the time, also of nodes that have no cluster yet.
            isStale(() -> old.stat("/f"));
            SandstoreClient next = cluster.anotherClient();
            assertThat(next.readdir("/")).isEmpty();
            write(next, "/f", "new").close();
            isStale(() -> read(file[0]));
            isStale(() -> old.stat("/f"));
            isStale(() -> write(old, "/g", "old"));
            assertThat(next.readdir("/")).hasSize(1);
          });
      cluster.awaitWhole();
      assertThat(generations(cluster)).containsOnly(2L);
    }
  }

  /** Who joins copies what files have, and a block that was only shipped is of none yet. */
  @Test
  void aBlockFromBeforeOthersJoinedIsAtAllOfThemWhenItIsAcknowledged() {
    SimCluster cluster = cluster(1);
    List<String> away = List.of("n-1", "n-2");
    away.forEach(cluster::kill);
    SandstoreClient client = cluster.anotherClient();
    byte[] bytes = new byte[(64 << 10) + 1];
    new Random(1).nextBytes(bytes);
    SandFile[] file = new SandFile[1];
    cluster.inClient(
        () -> {
          file[0] = client.open("/f", CREATE, 0644);
          file[0].write(ByteBuffer.wrap(bytes));
          cluster.sleep(Duration.ofMillis(100));
        });
    away.forEach(name -> cluster.restart(name, false));
    cluster.awaitWhole();
    cluster.inClient(
        () -> {
          assertThat(cluster.client.stat("/f").size()).as("not part of the file yet").isZero();
          file[0].fsync();
        });
    cluster.kill("n-0");
    cluster.inClient(() -> assertThat(client.readAll("/f")).isEqualTo(bytes));
  }

  private static List<Long> generations(SimCluster cluster) {
    return SimCluster.NAMES.stream()
        .map(
            name -> {
              try {
                return cluster.node(name).status().ofThis().getGeneration();
              } catch (IOException e) {
                throw new AssertionError(e);
              }
            })
        .toList();
  }

  /** Whoever was at the record then asks for it once more. */
  @Test
  void aMomentWithoutMemoryKeepsNobodyFromLeavingOutTheDead() {
    SimCluster cluster = cluster(1);
    cluster.kill("n-1");
    cluster.lackMemoryForRecords(Duration.ofSeconds(5));
    cluster.inClient(() -> write(cluster.client, "/f", "after").close());
  }

  @Test
  void oneProcessThatIsLeftHasEverything() {
    for (long seed = 1; seed <= SEEDS; seed++) {
      SimCluster cluster = cluster(seed);
      String left = SimCluster.NAMES.get((int) seed % SimCluster.NAMES.size());
      SandFile[] file = new SandFile[1];
      cluster.inClient(() -> file[0] = write(cluster.client, "/f", "old"));
      List<String> others = SimCluster.NAMES.stream().filter(name -> !name.equals(left)).toList();
      others.forEach(cluster::kill);
      others.forEach(name -> cluster.restart(name, false));
      cluster.inClient(() -> assertThat(read(file[0])).isEqualTo("old"));
      cluster.awaitWhole();
      cluster.kill(left);
      cluster.inClient(() -> assertThat(read(file[0])).as("of who came back").isEqualTo("old"));
      assertThat(cluster.inspections()).extracting(Inspection::memberId).hasSize(2);
    }
  }

  /** It may be alive, and only out of reach. */
  @Test
  void nobodyGivesUpWhoDoesNotAnswerButAnOperator() throws IOException {
    SimCluster cluster = cluster(1);
    cluster.inClient(() -> write(cluster.client, "/f", "old").close());
    endAll(cluster);
    cluster.restart("n-1", false);
    cluster.restart("n-2", false);
    cluster.world.run(A_WHILE.toNanos(), () -> false);
    assertThat(cluster.inspections()).isEmpty();
    for (String name : List.of("n-1", "n-2")) {
      assertThat(notReady(cluster, name))
          .contains("1 of 2 other nodes responded", "'sandstore recover --anew'");
    }
    SandstoreClient operator = cluster.anotherClient();
    cluster.inClient(
        () -> {
          operator.askToBeginAnew("n-2:9070");
          assertThat(operator.readdir("/")).isEmpty();
          assertThatThrownBy(() -> operator.askToBeginAnew("n-2:9070"))
              .hasMessageContaining("n-2 is already in cluster");
          isStale(() -> cluster.client.stat("/f"));
        });
    cluster.restart("n-0", false);
    cluster.awaitWhole();
    assertThat(generations(cluster)).containsOnly(2L);
  }

  /** One that was given up and is there after all does not go on beside the next cluster. */
  @Test
  void whoWasGivenUpEndsItself() {
    SimCluster cluster = cluster(1);
    cluster.inClient(() -> write(cluster.client, "/f", "old").close());
    for (String other : List.of("n-1", "n-2")) {
      cluster.network.cut("n-0", other);
      cluster.network.cut(other, "n-0");
    }
    cluster.kill("n-1");
    cluster.kill("n-2");
    cluster.restart("n-1", false);
    cluster.restart("n-2", false);
    cluster.world.run(A_WHILE.toNanos(), () -> false);
    assertThat(cluster.node("n-0").inspect().orElseThrow().serves()).as("it is alone").isTrue();
    SandstoreClient operator = cluster.anotherClient();
    cluster.world.run(A_WHILE.toNanos(), () -> false);
    cluster.inClientThoughSomeHalt(() -> operator.askToBeginAnew("n-1:9070"));
    boolean ended = cluster.world.run(A_WHILE.toNanos(), () -> !cluster.haltedBy("n-0").isEmpty());
    assertThat(ended).isTrue();
    assertThat(cluster.haltedBy("n-0")).contains("the chain now belongs to another cluster");
    cluster.network.heal();
    cluster.restart("n-0", false);
    cluster.awaitWhole();
  }
}

package io.sandstore.sim.stalls;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Deadline;
import io.sandstore.node.Inspection;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimDisk.Change;
import io.sandstore.sim.SimSortedStore;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Disks that block for seconds and then continue, while a client writes. */
class DiskStallTest {

  private static final Duration STEP = Duration.ofMillis(250);
  private static final byte[] LARGE = new byte[9000];
  private static final byte[] SMALL = new byte[3000];

  private SimCluster cluster = new SimCluster(1);
  private String primary = "";
  private long term;
  private boolean began;
  private boolean ended;
  private int written;

  private void start(String profile) {
    cluster = new SimCluster(1, SimCluster.NAMES, _ -> profile);
    cluster.adapt = SimSortedStore::in;
    cluster.inClient(
        () -> {
          write(cluster.client, "/large", LARGE);
          write(cluster.client, "/small", SMALL);
        });
    primary = cluster.primary();
    term = inspect(primary).epoch();
  }

  private Inspection inspect(String name) {
    return cluster.node(name).inspect().orElseThrow();
  }

  private List<String> followers() {
    return SimCluster.NAMES.stream().filter(name -> !name.equals(primary)).toList();
  }

  private static void write(SandstoreClient client, String path, byte[] content)
      throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(content));
    }
  }

  /** Blocks these operations on these disks, from the first one that matches the trigger. */
  private void stall(List<String> names, Set<Change> blocked, Change trigger, String prefix) {
    for (String name : names) {
      boolean triggers = name.equals(primary) || !names.contains(primary);
      cluster.disks.get(name).observer =
          (change, path) -> {
            began |= triggers && change == trigger && path.startsWith(prefix);
            while (began && !ended && blocked.contains(change)) {
              cluster.sleep(STEP);
            }
          };
    }
  }

  private void stall(List<String> names) {
    stall(names, EnumSet.allOf(Change.class), Change.FORCE, "raft/log-");
  }

  /** Writes files until the stall begins, runs the step, and verifies the files after the stall. */
  private void duringStall(SimCluster.Step step) {
    SandstoreClient writer =
        cluster.anotherClient(
            ClientConfig.of(cluster.seeds())
                .withTimeout(Duration.ofMinutes(2))
                .withInlineBytes(4 << 10));
    Iterator<SimCluster.Step> steps =
        List.<SimCluster.Step>of(
                () -> {
                  for (; !ended; written++) {
                    write(writer, "/" + written, content(written));
                    cluster.sleep(began ? STEP : Duration.ofMillis(10));
                  }
                },
                () -> {
                  try {
                    while (!began) {
                      assertThat(written).as("files before the stall").isLessThan(1000);
                      cluster.sleep(STEP);
                    }
                    step.run();
                  } finally {
                    ended = true;
                  }
                })
            .iterator();
    cluster.inClient(() -> cluster.atOnce(2, () -> steps.next().run()));
    cluster.inClient(
        () -> {
          cluster.sleep(Duration.ofSeconds(3));
          for (int i = 0; i < written; i++) {
            assertThat(cluster.client.readAll("/" + i)).isEqualTo(content(i));
          }
        });
  }

  private static byte[] content(int file) {
    return file % 4 == 3 ? LARGE : SMALL;
  }

  /** Reads once a second, with a connected client and a new one. */
  private void assertReadsContinue(int seconds) throws IOException {
    for (int i = 0; i < seconds; i++) {
      Deadline limit = cluster.deadline(Duration.ofMillis(500));
      try (SandstoreClient fresh = cluster.anotherClient()) {
        for (SandstoreClient reader : List.of(cluster.client, fresh)) {
          assertThat(reader.readAll("/large")).isEqualTo(LARGE);
          assertThat(reader.readAll("/small")).isEqualTo(SMALL);
        }
      }
      assertThat(limit.passed()).as("reads waited in second %d", i).isFalse();
      cluster.sleep(Duration.ofSeconds(1));
      assertThat(inspect(primary).mayReadAlone()).as("lease in second %d", i).isTrue();
    }
  }

  private void assertNoElection() {
    assertThat(cluster.inspections()).extracting(Inspection::epoch).containsOnly(term);
  }

  @ParameterizedTest
  @CsvSource({
    "raft, 2, FORCE, raft/log-",
    "raft, 30, WRITE, raft/log-",
    "raft, 10, NAME, raft/log-",
    "raft, 10, NAME, raft/spare-",
    "raft, 10, FORCE, raft/snapshot-",
    "raft, 10, WRITE, blocks/",
    "raft, 30, FORCE, blocks/",
    "read, 10, FORCE, raft/log-",
    "flash, 10, WRITE, blocks/",
    "large, 30, FORCE, raft/log-",
    "large, 10, FORCE, blocks/",
    "large, 10, FORCE, metadata/"
  })
  void sharedStallCausesNoElectionAndDelaysNoRead(
      String profile, int seconds, Change trigger, String prefix) {
    start(profile);
    stall(SimCluster.NAMES, EnumSet.allOf(Change.class), trigger, prefix);
    duringStall(
        () -> {
          assertReadsContinue(seconds);
          for (String name : SimCluster.NAMES) {
            assertThat(cluster.node(name).status().ofThis().getNotReadyList()).isEmpty();
            assertThat(inspect(name).underReplicated()).isZero();
          }
        });
    assertNoElection();
  }

  @Test
  void sharedStallOfRenamesCausesNoElectionAlthoughFsyncsWork() {
    start("raft");
    stall(SimCluster.NAMES, Set.of(Change.NAME), Change.NAME, "raft/spare-");
    duringStall(() -> assertReadsContinue(10));
    assertNoElection();
  }

  @Test
  void stalledFollowersAcknowledgeNothingAndTheLogStopsGrowing() {
    start("raft");
    long applied = inspect(primary).appliedIndex();
    stall(followers());
    duringStall(
        () -> {
          assertReadsContinue(2);
          long last = inspect(primary).lastIndex();
          assertReadsContinue(10);
          assertThat(inspect(primary).appliedIndex()).isEqualTo(applied);
          assertThat(inspect(primary).lastIndex()).isEqualTo(last);
        });
    assertNoElection();
  }

  @ParameterizedTest
  @CsvSource({
    "raft, FORCE, raft/log-",
    "raft, NAME, raft/spare-",
    "raft, WRITE, blocks/",
    "large, WRITE, raft/log-"
  })
  void primaryThatStallsAloneHandsOverOnce(String profile, Change trigger, String prefix) {
    start(profile);
    stall(List.of(primary), EnumSet.allOf(Change.class), trigger, prefix);
    duringStall(
        () -> {
          cluster.sleep(Duration.ofSeconds(8));
          term = inspect(primary).epoch();
          for (int i = 0; i < 20; i++) {
            assertThat(inspect(primary).coordinates()).isFalse();
            cluster.client.mkdir("/directory" + i, 0755);
            cluster.sleep(Duration.ofSeconds(1));
          }
        });
    assertNoElection();
  }

  @Test
  void stalledPrimaryKeepsServingReadsIfTheOthersLackAMajority() {
    start("raft");
    cluster.kill(followers().getFirst());
    stall(List.of(primary));
    duringStall(() -> assertReadsContinue(10));
    assertNoElection();
  }
}

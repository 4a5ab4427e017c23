package io.sandstore.sim.trees;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.namespace.WalkLimits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimNetwork;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.trees.history.Restoration;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Restores and undeletes in several parts, across a slow link and through outages. */
class RemoteRestoreTest extends WriteBackFixture {
  private static final int FILES = Integer.getInteger("revival.files", 200);
  private static final int PART = 25;

  private record Call(SimNetwork.Connection connection, long id) {}

  private List<String> original = List.of();
  private int parts;
  private int inSeries;

  /** Runs with files in /t/d, and the snapshot s of /t. */
  private void runWithTree(String profile, int files, Action action) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          client =
              new SandstoreClient(
                  host, ClientConfig.of(CalmCluster.seeds()).withTimeout(Duration.ofSeconds(20)));
          client.mkdirs("/t/d");
          for (int first = 0; first < files; first += 100) {
            BatchWriter batch = new BatchWriter(client);
            for (int i = first; i < Math.min(files, first + 100); i++) {
              batch.add(NewFile.of("/t/d/%06d".formatted(i), new byte[] {(byte) i}));
            }
            batch.commit();
          }
          new Snapshots(client).create("/t", "s");
          original = namesAndInodes();
          action.run();
        });
  }

  private List<String> namesAndInodes() throws IOException {
    return client.readdir("/t/d").stream().map(e -> e.name() + " " + e.stat().inode()).toList();
  }

  private void limitWalks(int entries) throws InterruptedException {
    sleep(1); // Every node has applied the earlier commands.
    cluster.inspections().forEach(node -> WalkLimits.set(node.namespace(), entries));
  }

  /** Deletes the tree in one command, and has it return in parts. */
  private void delete() throws Exception {
    limitWalks(100_000);
    new TreeDelete(client, Protection.none(client)).remove("/t/d");
    sleep(120); // Until then, its files may be open, and would return as copies.
    limitWalks(4 * PART);
  }

  private void restore() throws IOException {
    new Snapshots(client).restore("/t", "s");
  }

  private void undelete() throws IOException {
    undeleteTo("/t/d");
  }

  private void undeleteTo(String path) throws IOException {
    new Restoration(client, _ -> {}, warnings::add)
        .restore(Version.all(client, "/t/d").getLast(), path);
  }

  private void assertRevived() throws IOException {
    assertThat(namesAndInodes()).isEqualTo(original);
    assertThat(client.readAll("/t/d/000107")).isEqualTo(new byte[] {107});
    assertThat(client.stat("/t").links()).isEqualTo(3);
  }

  /** Returns the longest chain of requests in which each follows the response to the previous. */
  private int roundTripsInSeries(Action action) throws Exception {
    Map<Call, Integer> depths = new HashMap<>();
    inSeries = 0;
    cluster.observe(
        sent -> {
          Header header = sent.header();
          Call call = new Call(sent.connection(), header.getId());
          if (sent.to().name.equals("client")) {
            inSeries = Math.max(inSeries, depths.getOrDefault(call, 0));
          } else if (sent.from().name.equals("client") && (header.hasAsk() || header.hasMutate())) {
            depths.put(call, inSeries + 1);
          }
        });
    action.run();
    return inSeries;
  }

  private static boolean isPart(SimNetwork.Sent sent) {
    return sent.from().name.equals("client")
        && sent.header().getMutate().getCommand().getRestoreSnapshot().hasAfter();
  }

  /** Lets a part reach the cluster, and then cuts the client off while an action runs. */
  private void cutAtPart(int number, Action meanwhile) {
    parts = 0;
    cluster.observe(
        sent -> {
          if (isPart(sent) && ++parts == number) {
            cluster.cutOff("client", cluster.names());
            host.threads().start("outage", () -> healAfter(meanwhile));
          }
        });
  }

  private void healAfter(Action action) {
    try {
      action.run();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
    cluster.heal();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void roundTripsDependOnPartsNotOnFilesOrSnapshots(String profile) throws Exception {
    runWithTree(
        profile,
        FILES,
        () -> {
          for (int i = 0; i < 60; i++) {
            new Snapshots(client).create("/t", "later" + i);
          }
          cluster.delayMessages(Duration.ofMillis(10));
          delete();
          assertThat(roundTripsInSeries(this::restore)).isBetween(FILES / PART, FILES / PART + 10);
          assertRevived();
          delete();
          assertThat(roundTripsInSeries(this::undelete)).isBetween(FILES / PART, FILES / PART + 20);
          assertRevived();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void partWithALostResponseIsRepeatedOnTheNextPrimary(String profile) throws Exception {
    for (Action operation : List.<Action>of(this::restore, this::undelete)) {
      runWithTree(
          profile,
          FILES,
          () -> {
            delete();
            cutAtPart(
                3,
                () -> {
                  sleep(1);
                  cluster.kill(cluster.primary(host));
                });
            operation.run();
            assertThat(cluster.inspections()).hasSize(2);
            assertRevived();
          });
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void undeleteOutlastsALongOutageAndRestoreAsksForARerun(String profile) throws Exception {
    runWithTree(
        profile,
        FILES,
        () -> {
          delete();
          cutAtPart(3, () -> sleep(40));
          undelete();
          assertThat(warnings).anyMatch(note -> note.contains("not responding"));
          assertRevived();

          delete();
          cutAtPart(1, () -> sleep(25));
          assertThatThrownBy(this::restore).hasMessageContaining("run the restore again");
          assertThat(namesAndInodes()).hasSizeBetween(1, PART);
          restore();
          assertRevived();
        });
  }

  /** An open file slows the deletion to 100 files in each grace period, or minutes in all. */
  @Test
  void undeleteWaitsForADeletionThatProgresses() throws Exception {
    runWithTree(
        "raft",
        900,
        () -> {
          limitWalks(4 * PART);
          try (var _ = client.open("/t/d/000899", Set.of(OpenFlag.O_RDONLY), 0)) {
            new TreeDelete(client).remove("/t/d");
            undelete();
          }
          // The last few are not worth the wait, and return as copies.
          assertThat(namesAndInodes()).hasSize(900).containsAll(original.subList(0, 889));
        });
  }

  @Test
  void everyPartMayWaitForMemory() throws Exception {
    runWithTree(
        "raft",
        200,
        () -> {
          delete();
          String primary = cluster.primary(host);
          long full = cluster.inspect(primary).namespace().bytes() / 2;
          cluster.observe(
              sent -> {
                if (sent.to().name.equals(primary)
                    && sent.header().getMutate().getCommand().hasRestoreSnapshot()) {
                  sent.to().stateBytesMax = ++parts % 7 == 0 ? Long.MAX_VALUE : full;
                }
              });
          undelete();
          assertThat(parts).isGreaterThan(50);
          assertRevived();
        });
  }

  @Test
  void copyThatLacksMemoryDoesNotAdviseDeletingItsSnapshot() throws Exception {
    runWithTree(
        "raft",
        200,
        () -> {
          cluster.fillMemory();
          assertThatThrownBy(() -> undeleteTo("/t/copy"))
              .hasMessageContaining("the only copy")
              .hasMessageNotContaining("delete files or snapshots");
        });
  }
}

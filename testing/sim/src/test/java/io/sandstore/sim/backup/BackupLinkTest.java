package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.all;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups and restores across a link that is slow or fails. */
class BackupLinkTest {
  private static final int DIRECTORIES = Integer.getInteger("backup.directories", 200);
  private static final String CLIENT = "loader";

  private final BackupTest.Place place = new BackupTest.Place();
  private final BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
  private long nowMs;
  private int inSeries;
  private Predicate<Header> cutsLink = _ -> false;

  private Backup backup() {
    InstantSource clock = () -> Instant.ofEpochMilli(++nowMs);
    return new Backup(
        cluster.client,
        place,
        new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, new Random(1)));
  }

  private void addToEachDirectory(String name) throws IOException {
    for (int i = 0; i < DIRECTORIES; i++) {
      cluster.client.mkdirs("/d/top/" + i);
      cluster.client.symlink("target", "/d/top/" + i + "/" + name);
    }
  }

  /** Counts the longest chain of requests in which each follows the response to the last. */
  private void countRequestsInSeries() {
    ArrayDeque<Integer> inFlight = new ArrayDeque<>();
    cluster.nodes.delayMessages(Duration.ofMillis(5));
    cluster.nodes.observe(
        sent -> {
          if (sent.from().name.equals(CLIENT)) {
            inFlight.add(inSeries + 1);
          } else if (sent.to().name.equals(CLIENT) && !inFlight.isEmpty()) {
            inSeries = inFlight.remove();
          }
        });
  }

  @Test
  void incrementalBackupAndListingTakeNoRoundTripPerDirectory() throws Exception {
    cluster.run(
        () -> {
          addToEachDirectory("first");
          backup().run("/d", Set.of(Backup.Option.KEEP_SNAPSHOT), Progress.NONE);
          addToEachDirectory("second");
          place.reads = 0;
          countRequestsInSeries();
          backup().run("/d", Progress.NONE);
          assertThat(inSeries).isBetween(5, DIRECTORIES / 2);
          assertThat(place.reads).isLessThan(DIRECTORIES / 10);

          place.reads = 0;
          List<String> lines = new ArrayList<>();
          Backups.contents(place, "", "", item -> lines.add(item.path()), lines::add);
          assertThat(lines).hasSize(1 + 3 * DIRECTORIES);
          assertThat(place.reads).isLessThan(DIRECTORIES / 10);
        });
  }

  @Test
  void restoreOfOnePathCreatesItsDirectoriesInBatches() throws Exception {
    cluster.run(
        () -> {
          addToEachDirectory("link");
          backup().run("/d", Progress.NONE);
          place.reads = 0;
          List<Header> commands = new ArrayList<>();
          cluster.nodes.observe(
              sent -> {
                var command = sent.header().getMutate().getCommand();
                if (sent.from().name.equals(CLIENT)
                    && (command.hasMkdir() || command.hasCompound())) {
                  commands.add(sent.header());
                }
              });
          new Restore(cluster.client, place, BackupTest.PARALLEL)
              .runPath("", "top", "/back", Set.of(Restore.Option.EXACT_MODES), Progress.NONE)
              .requireComplete();
          assertThat(commands.size()).isLessThan(DIRECTORIES / 10);
          assertThat(place.reads).isLessThan(DIRECTORIES / 10);
          assertThat(all(cluster.client, "/back/top")).isEqualTo(all(cluster.client, "/d/top"));
        });
  }

  /** While a disk is unmounted, writes go to the directory below it and succeed. */
  @Test
  void backupFailsIfItsTargetDroppedAPackMidway() throws Exception {
    cluster.run(
        () -> {
          cluster.fill(12, 100_000);
          cluster.nodes.observe(_ -> place.files.keySet().removeIf(f -> f.startsWith("packs/")));
          assertThatThrownBy(() -> backup().run("/d", Progress.NONE))
              .hasMessageContaining("run the backup again");
          assertThat(Backups.list(place)).isEmpty();
        });
  }

  /** Cuts the link at the first such request, for longer than a session lasts. */
  private void outageAt(Predicate<Header> request) {
    cutsLink = request;
    cluster.nodes.observe(
        sent -> {
          if (sent.from().name.equals(CLIENT) && cutsLink.test(sent.header())) {
            cutsLink = _ -> false;
            cluster.nodes.cutOff(CLIENT, cluster.nodes.names());
            var _ = Waits.start(cluster.host, "heal", this::healLater);
          }
        });
  }

  private boolean healLater() throws InterruptedException {
    cluster.host.clock().sleep(Duration.ofSeconds(100));
    cluster.nodes.heal();
    return true;
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void backupAndRestoresWaitOutAnOutageOfTheCluster(boolean duringData) throws Exception {
    cluster.run(
        () -> {
          cluster.client.mkdirs("/d/top/a/b");
          cluster.write("/d/top/a/small", 0, BatchCluster.content(1, 100_000));
          cluster.write("/d/top/large", 0, BatchCluster.content(2, 300_000));
          List<String> notices = new ArrayList<>();
          Duration limit = Duration.ofMinutes(10);
          outageAt(h -> duringData ? h.hasReadBlock() : h.getAsk().getQuery().hasReadTree());
          backup().waitingForCluster(limit, notices::add).run("/d", Progress.NONE);
          assertThat(notices).hasSize(2);
          assertThat(new Snapshots(cluster.client).list("/d")).isEmpty();

          Restore restore =
              new Restore(cluster.client, place, BackupTest.PARALLEL)
                  .waitingForCluster(limit, notices::add);
          Predicate<Header> midway =
              h -> duringData ? h.hasWriteBlock() : h.getMutate().getCommand().hasCompound();
          outageAt(midway);
          restore
              .runPath("", "top", "/one", Set.of(Restore.Option.EXACT_MODES), Progress.NONE)
              .requireComplete();
          outageAt(midway);
          restore.run("", "/all", false, Progress.NONE);
          assertThat(notices).hasSize(6);
          assertThat(all(cluster.client, "/one/top")).isEqualTo(all(cluster.client, "/d/top"));
          assertThat(all(cluster.client, "/all")).isEqualTo(all(cluster.client, "/d"));
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void restoreKeepsAFileThatWasSavedDuringAnOutageButCompletesItsOwn(boolean onePath)
      throws Exception {
    cluster.run(
        () -> {
          cluster.client.mkdirs("/d/top");
          cluster.write("/d/top/a", 0, BatchCluster.content(1, 300_000));
          cluster.write("/d/top/b", 0, BatchCluster.content(2, 300_000));
          backup().run("/d", Progress.NONE);
          SandstoreClient user = CalmCluster.client(cluster.host);
          Consumer<String> save =
              _ -> {
                try {
                  BackupTest.write(user, "/back/top/b", "new work");
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              };
          Restore restore =
              new Restore(cluster.client, place, BackupTest.PARALLEL)
                  .waitingForCluster(Duration.ofMinutes(10), save);
          outageAt(h -> h.getMutate().getCommand().hasSetAttributes());
          Restore.Report report =
              onePath
                  ? restore.runPath("", "top", "/back", false, Progress.NONE)
                  : restore.run("", "/back", Set.of(), Progress.NONE);
          assertThat(report.failures())
              .extracting(Restore.Failure::what)
              .containsExactly("/back/top/b");
          assertThat(user.readAll("/back/top/b")).asString().isEqualTo("new work");
          assertThat(user.readAll("/back/top/a")).isEqualTo(user.readAll("/d/top/a"));
          assertThat(user.stat("/back/top/a").mtime()).isEqualTo(user.stat("/d/top/a").mtime());
        });
  }
}

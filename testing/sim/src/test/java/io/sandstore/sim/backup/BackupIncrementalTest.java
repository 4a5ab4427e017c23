package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.all;
import static io.sandstore.sim.backup.BackupTest.bytes;
import static io.sandstore.sim.backup.BackupTest.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.BatchCluster;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Header.BodyCase;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Backups that reuse the unchanged subtrees of the previous one, and the snapshots they keep. */
public class BackupIncrementalTest {

  private final BackupTest.Place place = new BackupTest.Place();
  private final AtomicLong now = new AtomicLong(1_700_000_000_000L);

  private Backup.Report backup(SandstoreClient client, Backup.Option... options) throws Exception {
    InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
    return new Backup(
            client,
            place,
            new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, new Random(1)))
        .run("/d", withKeptSnapshot(options), Progress.NONE);
  }

  private static Set<Backup.Option> withKeptSnapshot(Backup.Option... options) {
    return EnumSet.of(Backup.Option.KEEP_SNAPSHOT, options);
  }

  private void assertLatestIsRestored(SandstoreClient client) throws Exception {
    String target = "/back" + now.incrementAndGet();
    new Restore(client, place, BackupTest.PARALLEL).run("", target, false, Progress.NONE);
    assertThat(all(client, target)).isEqualTo(all(client, "/d"));
  }

  private static List<String> snapshots(SandstoreClient client) throws IOException {
    return new Snapshots(client).list("/d").stream().map(Snapshots.Snapshot::name).toList();
  }

  /** Returns a progress that runs an action after the listing and before any data is read. */
  public static Progress afterListing(BatchCluster.Action action) {
    return new Progress() {
      @Override
      public void begins(long bytes, long files) {
        try {
          action.run();
        } catch (Exception e) {
          throw new IllegalStateException(e);
        }
      }

      @Override
      public void bytes(long more) {}

      @Override
      public void file() {}
    };
  }

  private long pageBytes() throws IOException {
    return place.list("pages").values().stream().mapToLong(Long::longValue).sum();
  }

  /** The tree is small, so the changes are either few or close together. */
  @Test
  void backupAfterAHundredChangesDoesAtMostTwoPercentOfTheFirstOnesWork() throws Exception {
    BatchCluster cluster = new BatchCluster(new CalmCluster(Map.of()));
    cluster.run(
        () -> {
          SandstoreClient client = cluster.client;
          for (int i = 0; i < 1600; i++) {
            writeFiles(client, i, 10);
          }
          Work first = measureBackup(cluster, 1_600_000);
          for (int i = 0; i < 10; i++) {
            writeFiles(client, 705 + i, 10);
          }
          measureBackup(cluster, 10_000).assertAtMostTwoPercentOf(first);
          for (int i = 0; i < 4; i++) {
            writeFiles(client, 400 * i, 1);
          }
          measureBackup(cluster, 400).assertAtMostTwoPercentOf(first);
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
        });
  }

  private static void writeFiles(SandstoreClient client, int number, int count) throws IOException {
    String directory = "/d/%d/%d/%d".formatted(number / 200, number / 10 % 20, number % 10);
    client.mkdirs(directory);
    BatchWriter batch = new BatchWriter(client);
    for (int file = 0; file < count; file++) {
      batch.add(NewFile.of(directory + "/" + file, bytes(10 * number + file, 100)));
    }
    batch.commit();
  }

  /**
   * @param requests to the cluster and the repository
   */
  private record Work(long requests, long pageBytes, long writtenBytes) {
    void assertAtMostTwoPercentOf(Work first) {
      // The first backup lists its 1,769 directories with a few requests; count each as one.
      assertThat(requests).isLessThanOrEqualTo((first.requests + 1769) / 50);
      assertThat(pageBytes).isLessThanOrEqualTo(first.pageBytes / 50);
      assertThat(writtenBytes).isLessThanOrEqualTo(first.writtenBytes / 50);
    }
  }

  private Work measureBackup(BatchCluster cluster, long newBytes) throws Exception {
    cluster.requests.clear();
    Work before = new Work(place.reads + (long) place.puts, pageBytes(), place.written);
    Backup.Done done = backup(cluster.client).done();
    assertThat(done).isEqualTo(new Backup.Done(done.name(), 16_000, newBytes, 1_600_000));
    return new Work(
        // Every backup also lists the users, schedules and snapshots, whatever the tree's size.
        requests(cluster) - 3 - before.requests + place.reads + place.puts,
        pageBytes() - before.pageBytes,
        place.written - before.writtenBytes);
  }

  private static int requests(BatchCluster cluster) {
    return cluster.count(BodyCase.ASK)
        + cluster.count(BodyCase.MUTATE)
        + cluster.count(BodyCase.READ_BLOCK);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void everyBackupOfARandomHistoryEqualsTheTreeAtItsTime(int seed) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          Random random = new Random(seed);
          client.mkdir("/d", 0755);
          Map<String, NavigableMap<String, String>> expected = new LinkedHashMap<>();
          for (int round = 0; round < 25; round++) {
            for (int i = round == 0 ? 80 : random.nextInt(6); i > 0; i--) {
              change(client, random);
            }
            Backup.Report report = backup(client);
            assertThat(report.warnings()).isEmpty();
            expected.put(report.done().name(), all(client, "/d"));
          }
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
          for (var backup : expected.entrySet()) {
            String target = "/" + backup.getKey();
            new Restore(client, place, BackupTest.PARALLEL)
                .run(backup.getKey(), target, false, Progress.NONE);
            assertThat(all(client, target)).isEqualTo(backup.getValue());
          }
        });
  }

  private static void change(SandstoreClient client, Random random) throws IOException {
    List<String> paths = new ArrayList<>(List.of("/d"));
    List<String> directories = new ArrayList<>();
    for (int i = 0; i < paths.size(); i++) {
      String path = paths.get(i);
      if (client.lstat(path).isDirectory()) {
        directories.add(path);
        client.readdir(path).forEach(entry -> paths.add(path + "/" + entry.name()));
      }
    }
    String some = paths.get(random.nextInt(paths.size()));
    String other = paths.get(random.nextInt(paths.size()));
    String name = directories.get(random.nextInt(directories.size())) + "/" + random.nextInt(6);
    try {
      switch (some.equals("/d") || other.equals("/d") ? random.nextInt(3) : random.nextInt(12)) {
        case 0 -> client.mkdir(name, 0755);
        case 1, 2 -> write(client, name, bytes(random.nextInt(), random.nextInt(9000)));
        case 3 -> client.rename(some, name);
        case 4 -> client.exchange(some, other);
        case 5 -> client.link(some, name);
        case 6 -> client.unlink(some);
        case 7 -> client.truncate(some, random.nextInt(500));
        case 8 -> client.xattrs(some).set("user.a", bytes(random.nextInt(), 4));
        case 9 -> client.setattr(some, AttributeChange.NONE.withMode(random.nextInt(01000)));
        case 10 -> overwriteKeepingTheTimes(client, some, random);
        default -> client.rmdir(some);
      }
    } catch (PosixException e) {
      assertThat(e.errno().name()).matches("EEXIST|EISDIR|ENOTDIR|ENOTEMPTY|EINVAL|EPERM");
    }
  }

  private static void overwriteKeepingTheTimes(SandstoreClient client, String path, Random random)
      throws IOException {
    Instant mtime = client.stat(path).mtime();
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap(bytes(random.nextInt(), 10)), random.nextInt(400));
    }
    client.setattr(path, AttributeChange.NONE.withMtime(mtime));
  }

  @Test
  void smallTreeCanBeRemovedAfterADefaultBackup() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/d", 0755);
          var settings =
              new Backup.Settings(
                  BackupTest.PARALLEL, 1 << 20, false, false, () -> Instant.EPOCH, new Random(1));
          new Backup(client, place, settings).run("/d", Progress.NONE);
          assertThat(snapshots(client)).isEmpty();
          client.rmdir("/d");
        });
  }

  @Test
  void onlyTheLatestBackupKeepsASnapshotAndAFailedOrReleasingOneKeepsNone() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/d", 0755);
          write(client, "/d/f", "text");
          new Snapshots(client).create("/d", "backup-of-another-repository");
          backup(client);
          String latest = Backup.snapshotName(backup(client).done().name());
          assertThat(snapshots(client)).containsOnly("backup-of-another-repository", latest);
          assertThat(new Snapshots(client).list("/d").getLast().expires()).isPresent();

          place.failsAtPut = 0;
          assertThatThrownBy(() -> backup(client)).hasMessage("killed");
          assertThat(snapshots(client)).containsOnly("backup-of-another-repository", latest);
          place.failsAtPut = Integer.MAX_VALUE;

          backup(client, Backup.Option.RELEASE_SNAPSHOT);
          assertThat(snapshots(client)).containsOnly("backup-of-another-repository");
          assertThat(backup(client).done().bytes()).isZero();
          assertLatestIsRestored(client);
        });
  }

  @Test
  void snapshotThatOnlyHasTheNameOfThePreviousBackupsIsNotUsed() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/a/b");
          write(client, "/d/a/b/f", "old");
          String name = Backup.snapshotName(backup(client).done().name());
          write(client, "/d/a/b/f", "new");
          new Snapshots(client).delete("/d", name);
          new Snapshots(client).create("/d", name);
          backup(client);
          assertLatestIsRestored(client);
        });
  }

  @Test
  void deletingThePreviousSnapshotDuringABackupCostsOnlyTimeAndDeletingItsOwnFailsIt()
      throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/a/b");
          write(client, "/d/a/b/f", "old");
          String name = Backup.snapshotName(backup(client).done().name());
          write(client, "/d/a/b/f", "new");
          Progress deleting =
              afterListing(() -> new Snapshots(client).delete("/d", snapshots(client).getLast()));
          InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
          Backup.Settings settings =
              new Backup.Settings(BackupTest.PARALLEL, 1000, false, false, clock, new Random(1));
          assertThatThrownBy(() -> new Backup(client, place, settings).run("/d", deleting))
              .hasMessageContaining("its snapshot was removed");
          assertThat(Backups.list(place)).hasSize(1);

          place.beforeListing.put(
              "pages", () -> new Snapshots(client).delete("/d", name)); // after it was chosen
          backup(client);
          assertThat(place.beforeListing).isEmpty();
          assertLatestIsRestored(client);
        });
  }

  @Test
  void renamedDirectoryIsNotCopiedAgain() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/a/b");
          write(client, "/d/a/b/f", bytes(1, 50_000));
          backup(client);
          client.rename("/d/a", "/d/moved");
          assertThat(backup(client).done().bytes()).isZero();
          assertLatestIsRestored(client);
        });
  }

  @Test
  void packsFromBeforeABackupThatCopiedEverythingAreNotReused() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/a");
          write(client, "/d/a/f", bytes(1, 50_000));
          backup(client);
          place.files.get(place.list("packs").firstKey())[5] ^= 1;
          InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
          new Backup(
                  client,
                  place,
                  new Backup.Settings(BackupTest.PARALLEL, 99, false, true, clock, new Random(1)))
              .run("/d", Progress.NONE);
          client.rename("/d/a", "/d/moved");
          assertThat(backup(client, Backup.Option.RELEASE_SNAPSHOT).done().bytes()).isZero();
          assertLatestIsRestored(client);
          assertThat(backup(client).done().bytes()).isZero();
          assertLatestIsRestored(client);
        });
  }

  @Test
  void backupThatFindsACorruptPageReusesNoSubtree() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (String directory : List.of("/d/a", "/d/b")) {
            client.mkdirs(directory);
            write(client, directory + "/f", directory);
          }
          backup(client);
          String pages = place.list("pages").firstKey();
          for (String copy : List.of(pages, "spare-" + pages)) {
            place.files.get(copy)[5] ^= 1; // in the first page, of /d/a
            place.files.get(copy)[150] ^= 1; // in the second, of /d/b
          }
          write(client, "/d/a/f", "changed");
          assertThat(backup(client).warnings()).singleElement().asString().contains(pages);
          assertLatestIsRestored(client);
        });
  }

  @Test
  void snapshotsAreDeletedEvenIfTheSourceIsRenamedMeanwhile() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d");
          backup(client);
          place.beforeListing.put("packs", () -> client.rename("/d", "/moved"));
          backup(client, Backup.Option.RELEASE_SNAPSHOT);
          assertThat(new Snapshots(client).list("/moved")).isEmpty();
        });
  }

  @Test
  void quotaIsRestoredOnItsDirectoryEvenIfASymbolicLinkTakesItsPath() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          Quotas quotas = new Quotas(client);
          client.mkdirs("/d/limited");
          client.mkdirs("/other");
          write(client, "/d/limited/f", "text");
          quotas.setForDirectory("/d/limited", 1000, 0);
          backup(client);
          place.beforeReadingData =
              () -> {
                client.rename("/back/limited", "/back/moved");
                client.symlink("/other", "/back/limited");
              };
          new Restore(client, place, BackupTest.PARALLEL).run("", "/back", false, Progress.NONE);
          assertThat(quotas.at("/other")).isEmpty();
          assertThat(quotas.at("/back/moved").getFirst().bytesMax()).isEqualTo(1000);
        });
  }

  @Test
  void directoryInASnapshotIsBackedUpInPlace() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/a");
          write(client, "/d/a/f", "old");
          NavigableMap<String, String> expected = all(client, "/d/a");
          new Snapshots(client).create("/d", "monday");
          write(client, "/d/a/f", "new");
          InstantSource clock = InstantSource.fixed(Instant.EPOCH);
          new Backup(
                  client,
                  place,
                  new Backup.Settings(BackupTest.PARALLEL, 99, false, false, clock, new Random(1)))
              .run("/d/.snapshots/monday/a", Progress.NONE);
          new Restore(client, place, BackupTest.PARALLEL)
              .run("", "/back", Set.of(Restore.Option.EXACT_MODES), Progress.NONE)
              .requireComplete();
          assertThat(all(client, "/back")).isEqualTo(expected);
        });
  }

  @Test
  void corruptPageIsReadFromItsSpareAndLosingBothCostsOnlyItsEntries() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (String directory : List.of("/d/a", "/d/b")) {
            client.mkdirs(directory);
            write(client, directory + "/f", directory);
          }
          backup(client);
          NavigableMap<String, byte[]> intact = new TreeMap<>(place.files);
          String pages = place.list("pages").firstKey();
          intact.get(pages)[5] ^= 1; // the page of /d/a
          Restore.Report report =
              new Restore(client, place, BackupTest.PARALLEL)
                  .run("", "/1", Set.of(), Progress.NONE);
          assertThat(report.warnings()).singleElement().asString().contains(pages, "spare");
          assertThat(all(client, "/1")).isEqualTo(all(client, "/d"));

          intact.get("spare-" + pages)[5] ^= 1;
          assertThat(
                  new Restore(client, place, BackupTest.PARALLEL)
                      .run("", "/2", Set.of(), Progress.NONE)
                      .failures())
              .extracting(Restore.Failure::what)
              .containsExactly("some entries of /2/a");
          assertThat(client.readAll("/2/b/f")).asString().isEqualTo("/d/b");
          assertThat(Backups.check(place, Progress.NONE).getLast()).endsWith("files: /a/*");

          assertThat(backup(client).done().bytes()).isZero();
          assertLatestIsRestored(client);
        });
  }

  /** The window of a restore has 8,192 entries, and that of a backup 4,096. */
  @Test
  void hardLinksAndSharedBlocksAreKeptAcrossWindows() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/m");
          write(client, "/d/a", bytes(1, 60_000));
          client.link("/d/a", "/d/y");
          try (SandFile from = client.open("/d/a", EnumSet.of(OpenFlag.O_RDONLY), 0);
              SandFile to = client.open("/d/z", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0)) {
            to.copyFrom(from, 1000, 0, 50_000);
          }
          BatchWriter batch = new BatchWriter(client);
          for (int i = 1; i <= 8200; i++) {
            batch.add(NewFile.of("/d/m/" + i, new byte[0]));
            if (i % 200 == 0) {
              batch.commit();
            }
          }
          assertThat(backup(client).done().bytes()).isEqualTo(60_000);
          new Restore(client, place, BackupTest.PARALLEL).run("", "/back", false, Progress.NONE);
          assertThat(client.stat("/back/y").inode()).isEqualTo(client.stat("/back/a").inode());
          assertThat(client.readAll("/back/z")).isEqualTo(client.readAll("/d/z"));
          assertThat(BackupFaultsTest.blockBytes(client, "/back")).isEqualTo(60_000);
          assertThat(client.readdir("/back/m")).hasSize(8200);
        });
  }

  @Test
  void filesThatChangeOrVanishInTheLiveTreeAreReadAgainOrLeftOut() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/d/gone");
          write(client, "/d/.snapshots", "a file with this name prevents snapshots");
          write(client, "/d/changed", bytes(1, 50_000));
          write(client, "/d/gone/f", bytes(2, 50_000));
          Progress changing =
              afterListing(
                  () -> {
                    write(client, "/d/changed", bytes(3, 40_000));
                    client.unlink("/d/gone/f");
                    host.clock().sleep(Duration.ofMinutes(2));
                  });
          InstantSource clock = InstantSource.fixed(Instant.EPOCH);
          Backup.Settings settings =
              new Backup.Settings(BackupTest.PARALLEL, 1000, false, false, clock, new Random(1));
          Backup.Report report = new Backup(client, place, settings).run("/d", Set.of(), changing);
          assertThat(report.incomplete()).isEmpty();
          assertThat(report.warnings()).singleElement().asString().contains("live tree");
          new Restore(client, place, BackupTest.PARALLEL).run("", "/back", false, Progress.NONE);
          assertThat(client.readAll("/back/changed")).isEqualTo(bytes(3, 40_000));
          assertThat(client.readdir("/back/gone")).isEmpty();
        });
  }
}

package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.all;
import static io.sandstore.sim.backup.BackupTest.bytes;
import static io.sandstore.sim.backup.BackupTest.write;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.EncryptedPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Restore;
import io.sandstore.backup.Retention;
import io.sandstore.client.AccountBook;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Account;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The stored format of backups, and its compatibility with earlier releases. */
class BackupFormatTest {

  private final BackupTest.Place place = new BackupTest.Place();

  private static BackupPlace fixture(String name) {
    return new BackupDirectory(Path.of("src/test/resources/formats", name));
  }

  private void load(String name) throws IOException {
    for (String folder : List.of("packs", "pruned-packs", "pages", "trees")) {
      for (var file : fixture(name).list(folder).entrySet()) {
        place.files.put(
            file.getKey(), fixture(name).read(file.getKey(), 0, file.getValue().intValue()));
      }
    }
  }

  private BackupTree latestManifest() throws IOException {
    byte[] file = place.files.lastEntry().getValue();
    return BackupTree.parseFrom(Arrays.copyOf(file, file.length - 16));
  }

  /** All fixtures have the same files. The first has whole blocks only, as 0.2.0 writes them. */
  @ParameterizedTest
  @ValueSource(strings = {"backup-v1", "backup-v1-ranges", "backup-v2", "backup-v2-encrypted"})
  void fixturePassesTheCheckAndRestores(String name) throws Exception {
    BackupPlace fixture =
        name.endsWith("encrypted")
            ? EncryptedPlace.open(fixture(name), bytes(1, 32))
            : fixture(name);
    assertThat(Backups.check(fixture, Progress.NONE)).isEmpty();
    assertThat(Backups.list(fixture)).extracting(Backups.Summary::names).containsOnly(6L);
    Simulated.cluster(
        (host, client) -> {
          new Restore(client, fixture, BackupTest.PARALLEL).run("", "/top", false, Progress.NONE);
          assertThat(client.readAll("/top/symlink")).asString().isEqualTo("content");
          assertThat(client.readAll("/top/truncated")).asString().isEqualTo("kept");
          assertThat(client.readAll("/top/copy")).asString().isEqualTo("\0\0tent");
          assertThat(client.xattrs("/top/dir/file").get("user.a")).containsExactly(1);
          FileStat link = client.stat("/top/link");
          assertThat(List.of(link.links(), link.uid(), link.gid(), link.mode()))
              .containsExactly(2, 7, 8, 0640);
          assertThat(new Quotas(client).at("/top"))
              .extracting(Quotas.Quota::filesMax)
              .isEqualTo(name.startsWith("backup-v1") ? List.of() : List.of(100L));
          if (!name.equals("backup-v1")) {
            new Restore(client, fixture, BackupTest.PARALLEL)
                .run("", "/accounts", Set.of(Restore.Option.ACCOUNTS), Progress.NONE);
            Account ann = new AccountBook(client).list(Account.KindCase.USER).getFirst();
            assertThat(ann.getUser().getTrees(0).getPath()).isEqualTo("/accounts/dir");
          }
        });
  }

  @Test
  void repositoryOfFormat1IsExtendedAndPacksWithoutAManifestOfFormat2AreReused() throws Exception {
    load("backup-v1");
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", bytes(1, 20_000));
          write(client, "/data/b", bytes(2, 20_000));
          String first = backup(client).name();
          assertThat(latestManifest().hasTop()).isTrue();
          assertThat(place.files.lastEntry().getValue()).endsWith('K', 2);
          place.files.keySet().removeIf(name -> name.endsWith(first) || name.contains("pages/"));
          client.truncate("/data/b", 100);
          assertThat(backup(client).bytes()).isZero();
          new Restore(client, place, BackupTest.PARALLEL).run("", "/back", false, Progress.NONE);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
          assertThat(Backups.verify(place, Progress.NONE).restorable()).isEqualTo(2);
        });
  }

  @Test
  void encryptedRepositoryIsIncrementalHidesNamesAndAcceptsNoBackupWithoutItsKey()
      throws Exception {
    Simulated.cluster(
        (host, client) -> {
          BackupTest.fill(client);
          write(client, "/data/SECRET-NAME", "SECRET-TEXT");
          backup(client, EncryptedPlace.open(place, bytes(1, 32)));
          write(client, "/data/a/new", "12345");
          BackupPlace encrypted = EncryptedPlace.open(place, bytes(1, 32));
          assertThat(backup(client, encrypted).bytes()).isEqualTo(5);
          assertThatThrownBy(() -> backup(client)).hasMessageContaining("--key-file");
          assertThat(place.files.keySet()).allMatch(name -> name.startsWith("encrypted-"));
          assertThat(place.files.values())
              .noneMatch(file -> new String(file, ISO_8859_1).contains("SECRET"));
          assertThat(Backups.check(encrypted, Progress.NONE)).isEmpty();
          new Restore(client, encrypted, BackupTest.PARALLEL)
              .run("", "/back", false, Progress.NONE);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
        });
  }

  private Backup.Done backup(SandstoreClient client) throws Exception {
    return backup(client, place);
  }

  private Backup.Done backup(SandstoreClient client, BackupPlace to) throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(1_700_000_000 + place.puts));
    return new Backup(
            client,
            to,
            new Backup.Settings(BackupTest.PARALLEL, 100_000, false, false, clock, new Random(1)))
        .run("/data", Progress.NONE);
  }

  @Test
  void unsafeOrInconsistentManifestOfFormat1IsRejectedBeforeAnythingIsCreated() throws Exception {
    List<Consumer<BackupTree.Builder>> defects =
        List.of(
            tree -> tree.getEntriesBuilder(1).getEntryBuilder().setName("symlink/b"),
            tree -> tree.getEntriesBuilder(1).getEntryBuilder().setName(".."),
            tree -> tree.getEntriesBuilder(1).getEntryBuilder().setName(""),
            tree -> tree.setPacks(0, "packs/../../secret"),
            tree -> tree.getBlocksBuilder(0).setPack(1),
            tree -> tree.getBlocksBuilder(0).setLength((4 << 20) + 1),
            tree -> tree.getBlocksBuilder(0).setLength(3),
            tree -> tree.getEntriesBuilder(0).setDirectory(12_345));
    load("backup-v1");
    BackupTree intact = latestManifest();
    assertThat(BackupTest.file(intact)).isEqualTo(place.files.lastEntry().getValue());
    Simulated.cluster(
        (host, client) -> {
          for (Consumer<BackupTree.Builder> defect : defects) {
            BackupTree.Builder tree = intact.toBuilder();
            defect.accept(tree);
            place.files.put(place.files.lastKey(), BackupTest.file(tree.build()));
            assertThatThrownBy(
                    () ->
                        new Restore(client, place, BackupTest.PARALLEL)
                            .run("", "/b", false, Progress.NONE))
                .isInstanceOf(DamagedBackupException.class);
            assertThat(Backups.check(place, Progress.NONE)).hasSize(1);
          }
          assertThat(client.readdir("/")).isEmpty();
        });
  }

  private static void recordSnapshots(BackupPlace to) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/dir", 0755);
          write(client, "/data/dir/file", "old");
          new Snapshots(client).create("/data", "monday");
          new Snapshots(client).create("/data/dir", "inner");
          write(client, "/data/dir/file", "new");
          InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(1_600_000_000));
          var settings =
              new Backup.Settings(BackupTest.PARALLEL, 100_000, false, false, clock, new Random(1));
          new Backup(client, to, settings).run("/data", Progress.NONE);
        });
  }

  /** {@code -Dformats.write=true} records the fixture if it is missing. */
  @Test
  void fixtureOfFormat3RestoresItsSnapshots() throws Exception {
    BackupPlace fixture = fixture("backup-v3");
    if (Boolean.getBoolean("formats.write") && fixture.list("trees").isEmpty()) {
      recordSnapshots(fixture);
    }
    assertThat(Backups.check(fixture, Progress.NONE)).isEmpty();
    load("backup-v3");
    assertThat(place.files.lastEntry().getValue())
        .as("release 0.5.0 prunes nothing next to a manifest of a version above 2")
        .endsWith('K', 3);
    Simulated.cluster(
        (host, client) -> {
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          restore.run("", "/top", false, Progress.NONE);
          assertThat(client.readAll("/top/dir/file")).asString().isEqualTo("new");
          assertThat(client.readAll("/top/.snapshots/monday/dir/file")).asString().isEqualTo("old");
          assertThat(client.readAll("/top/dir/.snapshots/inner/file")).asString().isEqualTo("old");

          BackupTree.Builder unsafe = latestManifest().toBuilder();
          unsafe.getKeptSnapshotsBuilder(0).getRecordBuilder().setName("..");
          byte[] manifest = BackupTest.file(unsafe.build());
          manifest[manifest.length - 1] = 3;
          place.files.put(place.files.lastKey(), manifest);
          assertThatThrownBy(() -> restore.run("", "/unsafe", false, Progress.NONE))
              .isInstanceOf(DamagedBackupException.class);
        });
  }

  private static void recordPruned(BackupPlace to) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/gone", bytes(1, 2000));
          write(client, "/data/kept", "content");
          new Snapshots(client).create("/data", "monday", Duration.ofDays(1));
          new Schedules(client).set("/data", Duration.ofHours(1), Duration.ofDays(1));
          AtomicLong seconds = new AtomicLong(1_600_000_000);
          InstantSource clock = () -> Instant.ofEpochSecond(seconds.getAndIncrement());
          var settings =
              new Backup.Settings(BackupTest.PARALLEL, 100_000, false, false, clock, new Random(1));
          new Backup(client, to, settings).run("/data", Progress.NONE);
          client.unlink("/data/gone");
          new Backup(client, to, settings).run("/data", Progress.NONE);
          new Prune(to, clock, new Random(2))
              .run(new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO), Set.of(), Set.of());
        });
  }

  /** {@code -Dformats.write=true} records the fixture if it is missing. */
  @ParameterizedTest
  @ValueSource(strings = {"backup-v2-pruned", "backup-v2-locked"})
  void prunedFixtureRestoresWithItsInventoryAndLaterVersionsAreReported(String name)
      throws Exception {
    if (Boolean.getBoolean("formats.write") && fixture(name).list("trees").isEmpty()) {
      recordPruned(fixture(name));
    }
    assertThat(Backups.check(fixture(name), Progress.NONE)).isEmpty();
    load(name);
    boolean labelled = name.endsWith("locked");
    byte[] stored = place.files.get(place.list("pruned-packs").firstKey());
    assertThat(new String(stored, ISO_8859_1).contains("locked:")).isEqualTo(labelled);
    assertThat(latestManifest().getSnapshot().getName().isEmpty()).isEqualTo(!labelled);
    Simulated.cluster(
        (host, client) -> {
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          assertThat(restore.run("", "/top", Set.of(), Progress.NONE).warnings())
              .anyMatch(warning -> warning.contains("monday"));
          assertThat(client.readAll("/top/kept")).asString().isEqualTo("content");

          BackupTree.Builder later = latestManifest().toBuilder();
          assertThat(later.getInventory().getVersion()).isOne();
          later.getInventoryBuilder().setVersion(2);
          byte[] manifest = BackupTest.file(later.build());
          manifest[manifest.length - 1] = 2;
          place.files.put(place.files.lastKey(), manifest);
          String pack = place.list("pruned-packs").firstKey();
          place.files.put(pack.replace("~v1", "~v2"), place.files.remove(pack));
          Restore.Report report = restore.run("", "/later", Set.of(), Progress.NONE);
          assertThat(report.warnings().toString()).contains("format version is 2");
          assertThat(report.failures().toString()).contains("later release");
          assertThat(new Schedules(client).list())
              .extracting(Schedules.Schedule::path)
              .containsExactly("/top");
        });
  }
}

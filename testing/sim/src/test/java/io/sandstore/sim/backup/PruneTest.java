package io.sandstore.sim.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.backup.EncryptedPlace;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Restore;
import io.sandstore.backup.Retention;
import io.sandstore.backup.WaitingPlace;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.Simulated;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.YearMonth;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Retention and pruning, and the use of what remains. */
class PruneTest {

  private static final String SEEDS = "sandstore-0:9070,sandstore-1:9070,sandstore-2:9070";
  private static final int FILE_BYTES = 16 << 10;
  private static final int PAGE_BYTES = 4096;
  private static final Retention LAST = new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO);

  private final SteppedPlace store = new SteppedPlace();
  private final Random random = new Random(1);

  /** The seed of each file's contents: now, and in each backup. */
  private final Map<String, Integer> model = new TreeMap<>();

  private final Map<String, Map<String, Integer>> models = new HashMap<>();
  private BackupPlace place = store;
  private Instant now = Instant.parse("2024-01-01T00:00:00Z");
  private int counter;

  /** Returns the distance between the steps at which a prune is interrupted. */
  int stride() {
    return 3;
  }

  private static byte[] bytes(int seed, int count) {
    byte[] bytes = new byte[count];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private void write(SandstoreClient client, int number) throws IOException {
    String path = "/" + number / 10 + "/" + number;
    client.mkdirs("/d/" + number / 10);
    var flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
    try (SandFile file = client.open("/d" + path, flags, 0644)) {
      file.write(ByteBuffer.wrap(bytes(++counter, FILE_BYTES)));
    }
    model.put(path, counter);
  }

  private Backup.Done backup(SandstoreClient client) throws Exception {
    now = now.plus(Duration.ofDays(1));
    var settings =
        new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, () -> now, random);
    Backup.Done done =
        new Backup(client, place, settings)
            .run("/d", Set.of(Backup.Option.KEEP_SNAPSHOT), Progress.NONE)
            .done();
    models.put(done.name(), Map.copyOf(model));
    return done;
  }

  private Prune.Report prune(Retention policy, Prune.Option... options) throws Exception {
    return new Prune(place, () -> now, random).run(policy, Set.of(), Set.of(options));
  }

  /**
   * Leaves a partly used pack, an unused one and a used one. The file /d/0/1 leaves and returns, so
   * that the next backup wants a range that a prune removes.
   */
  private void history(SandstoreClient client) throws Exception {
    for (int file : new int[] {0, 1, 2, 3, 10}) {
      write(client, file);
    }
    backup(client);
    client.rename("/d/0/1", "/away");
    int seed = model.remove("/0/1");
    for (int day = 0; day < 2; day++) {
      for (int file : new int[] {3, 20, 21, 22}) {
        write(client, file);
      }
      backup(client);
    }
    client.rename("/away", "/d/0/1");
    model.put("/0/1", seed);
  }

  private void assertIntact() throws IOException {
    assertThat(Backups.check(place, Progress.NONE)).isEmpty();
  }

  private void assertRestores(SandstoreClient client, String backup) throws Exception {
    String target = "/restored" + ++counter;
    String name =
        new Restore(client, place, BackupTest.PARALLEL).run(backup, target, false, Progress.NONE);
    for (Map.Entry<String, Integer> file : models.get(name).entrySet()) {
      assertThat(client.readAll(target + file.getKey()))
          .isEqualTo(bytes(file.getValue(), FILE_BYTES));
    }
  }

  /** Returns the names of 7 daily, 4 weekly and 3 monthly backups, given one for each day. */
  private static Set<String> expectedToStay(NavigableMap<LocalDate, String> backups) {
    LocalDate today = backups.lastKey();
    Set<LocalDate> days = new HashSet<>();
    for (int i = 0; i < 7; i++) {
      days.add(today.minusDays(i));
    }
    for (int i = 1; i < 4; i++) {
      days.add(today.minusWeeks(i).with(DayOfWeek.SUNDAY));
    }
    for (int i = 1; i < 3; i++) {
      days.add(YearMonth.from(today).minusMonths(i).atEndOfMonth());
    }
    return days.stream().filter(backups::containsKey).map(backups::get).collect(Collectors.toSet());
  }

  @Test
  void dailyBackupsTakeAtMostOneAndAHalfTimesTheRetainedData() throws Exception {
    backUpDaily(40, 40, 2);
  }

  /** Compares all stored bytes with the distinct file versions that the calendar retains. */
  final void backUpDaily(int days, int files, int changesPerDay) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (int file = 0; file < files; file++) {
            write(client, file);
          }
          Retention policy = new Retention(0, 0, 7, 4, 3, 0, Duration.ZERO);
          NavigableMap<LocalDate, String> backups = new TreeMap<>();
          double ratio = 0;
          for (int day = 0; day < days; day++) {
            for (int file : random.ints(0, files).distinct().limit(changesPerDay).toArray()) {
              write(client, file);
            }
            String name = backup(client).name();
            backups.put(LocalDate.ofInstant(now, ZoneOffset.UTC), name);
            prune(policy);
            Set<String> expected = expectedToStay(backups);
            assertThat(Backups.list(place))
                .extracting(Backups.Summary::name)
                .containsExactlyInAnyOrderElementsOf(expected);
            Set<Integer> retained = new HashSet<>();
            expected.forEach(kept -> retained.addAll(models.get(kept).values()));
            ratio = Math.max(ratio, (double) store.size() / retained.size() / FILE_BYTES);
          }
          System.out.printf("repository / retained data, highest of %d days: %.3f%n", days, ratio);
          assertThat(ratio).isBetween(1.0, 1.5);
          assertIntact();
          assertRestores(client, Backups.list(place).getFirst().name());
          assertRestores(client, "");
        });
  }

  /**
   * Overwrites 1% of a file's pages each day, and returns the highest ratio of all stored bytes to
   * the distinct page versions that the calendar retains.
   */
  final double overwriteDaily(int days, int pages) throws Exception {
    List<Double> ratios = new ArrayList<>();
    Simulated.cluster(
        (host, _) -> {
          // The default block size gives ranges of 4 MiB.
          SandstoreClient client = new SandstoreClient(host, ClientConfig.of(SEEDS));
          client.mkdir("/d", 0755);
          NavigableMap<LocalDate, String> backups = new TreeMap<>();
          for (int day = 0; day < days; day++) {
            int changes = day == 0 ? pages : pages / 100;
            writePages(client, random.ints(0, pages).distinct().limit(changes).sorted().toArray());
            host.clock().sleep(Duration.ofSeconds(30)); // The cluster merges and compacts.
            String name = backup(client).name();
            backups.put(LocalDate.ofInstant(now, ZoneOffset.UTC), name);
            prune(new Retention(0, 0, 7, 4, 3, 0, Duration.ZERO));
            models.keySet().retainAll(expectedToStay(backups));
            Set<Integer> retained = new HashSet<>();
            models.values().forEach(kept -> retained.addAll(kept.values()));
            ratios.add((double) store.size() / retained.size() / PAGE_BYTES);
          }
          assertIntact();
          for (Map.Entry<String, Map<String, Integer>> kept : models.entrySet()) {
            new Restore(client, place, BackupTest.PARALLEL)
                .run(kept.getKey(), "/back", true, Progress.NONE);
            ByteBuffer expected = ByteBuffer.allocate(pages * PAGE_BYTES);
            for (int page = 0; page < pages; page++) {
              expected.put(bytes(kept.getValue().get("page " + page), PAGE_BYTES));
            }
            assertThat(Arrays.mismatch(client.readAll("/back/db"), expected.array())).isNegative();
          }
        });
    return Collections.max(ratios);
  }

  private void writePages(SandstoreClient client, int[] pages) throws IOException {
    var flags = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);
    try (SandFile file = client.open("/d/db", flags, 0644)) {
      for (int page : pages) {
        file.write(ByteBuffer.wrap(bytes(++counter, PAGE_BYTES)), (long) page * PAGE_BYTES);
        model.put("page " + page, counter);
      }
    }
  }

  @Test
  void dryRunPredictsThePruneOfAnEncryptedDirectory(@TempDir Path directory) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          place = EncryptedPlace.open(new BackupDirectory(directory), bytes(1, 32));
          history(client);
          Prune.Report predicted = prune(LAST, Prune.Option.DRY_RUN);
          assertThat(Backups.list(place)).hasSize(3);
          assertThat(predicted.freedBytes()).isGreaterThan(5L * FILE_BYTES);
          assertThat(prune(LAST)).isEqualTo(predicted);
          assertThat(prune(LAST).freedBytes()).isZero();
          assertThat(place.list("locks")).isEmpty();
          assertRestores(client, "");
          assertThat(backup(client).bytes()).isEqualTo(FILE_BYTES);
          assertIntact();
        });
  }

  @Test
  void killAtEveryStepLeavesIntactBackupsAndTheNextPruneFinishes() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          Map<String, byte[]> before = Map.copyOf(store.files);
          prune(LAST);
          long pruned = store.size();
          int step = 0;
          for (boolean killed = true; killed; step++) {
            store.reset(before);
            store.after(stride() * step, store::kill);
            try {
              prune(LAST);
            } catch (IOException e) {
              assertThat(e).hasMessageContaining("killed");
            }
            killed = store.disarm();
            assertIntact();
            prune(LAST);
            assertThat(store.size()).isEqualTo(pruned);
            assertIntact();
          }
          assertThat(stride() * step).isGreaterThan(15);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void backupDuringAnyStepOfASleepingPruneIsIntact(boolean mayDelete) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          Map<String, byte[]> before = Map.copyOf(store.files);
          int step = 0;
          do {
            store.reset(before);
            store.after(
                stride() * step++,
                () -> {
                  store.deniesDeletion = !mayDelete;
                  Backup.Done done = backup(client);
                  store.deniesDeletion = false;
                  return done;
                });
            prune(LAST);
            assertIntact();
          } while (store.disarm());
          assertThat(stride() * step).isGreaterThan(15);
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {11, 12})
  void backupThatSleepsAtAnyStepIsIntactOrFails(int hours) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          write(client, 4);
          Map<String, byte[]> before = Map.copyOf(store.files);
          int step = 0;
          int failures = 0;
          do {
            store.reset(before);
            store.after(
                step++,
                () -> {
                  now = now.plus(Duration.ofHours(hours));
                  return prune(LAST);
                });
            try {
              backup(client);
            } catch (PosixException e) {
              assertThat(e).hasMessageContaining("run the backup again");
              failures++;
            }
            assertIntact();
          } while (store.disarm());
          assertThat(failures > 0).isEqualTo(hours == 12);
        });
  }

  /** Without deletion, a backup takes no lock, and reuses and writes what release 0.4.0 does. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void backupWithoutALockSurvivesAPruneBeforeItsFirstWrite(boolean lockedHistory) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          store.deletes = lockedHistory;
          history(client);
          store.deletes = false;
          List<Prune.Report> reports = new ArrayList<>();
          store.after(
              0,
              () -> {
                now = now.plus(Duration.ofDays(400));
                store.deletes = true;
                reports.add(prune(LAST));
                store.deletes = false;
                return true;
              });
          long copied = backup(client).bytes();
          assertIntact();
          assertThat(copied / FILE_BYTES).isEqualTo(lockedHistory ? model.size() : 0);
          assertThat(reports.getFirst().freedBytes() > 0).isEqualTo(lockedHistory);
          assertThat(reports.getFirst().postponed()).isEqualTo(!lockedHistory);

          store.deletes = true;
          assertThat(prune(LAST, Prune.Option.ASSUME_IDLE).freedBytes())
              .isGreaterThan(4L * FILE_BYTES);
          assertThat(prune(LAST).postponed()).isFalse();
          assertThat(backup(client).bytes()).isZero();
          assertRestores(client, "");
        });
  }

  @Test
  void fullRepositoryIsPrunedEvenIfItRejectsLocks() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          Map<String, byte[]> before = Map.copyOf(store.files);
          store.capacity = store.size();
          long freed = prune(LAST).freedBytes();
          assertThat(freed).isGreaterThan(5L * FILE_BYTES);
          store.reset(before);
          store.capacity--;
          assertThatThrownBy(() -> prune(LAST)).hasMessageContaining("--assume-idle");
          assertThat(prune(LAST, Prune.Option.ASSUME_IDLE).freedBytes()).isEqualTo(freed);
          assertRestores(client, "");
        });
  }

  @Test
  void backupWithAMissingPackDoesNotDisplaceIntactOnes() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          store.files.remove(store.list("packs").lastKey());
          String latest = Backups.list(place).getLast().name();
          assertThatThrownBy(() -> prune(LAST)).hasMessageContaining("--forget " + latest);
          assertThat(Backups.list(place)).hasSize(3);
          new Prune(place, () -> now, random).run(LAST, Set.of(latest), Set.of());
          assertRestores(client, "");
        });
  }

  @Test
  void singlePathIsListedAndRestoredFromAPrunedPackWithACorruptIndex() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          prune(LAST);
          store.files.get(store.list("pruned-packs").firstKey())[3] ^= 1;
          assertThat(Backups.check(place, Progress.NONE)).hasSize(1);
          List<String> lines = new ArrayList<>();
          Backups.contents(place, "", "0", item -> lines.add(item.path()), lines::add);
          assertThat(lines).containsExactly("/0", "/0/0", "/0/2", "/0/3");
          client.mkdir("/to", 0700);
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          assertThat(restore.runPath("", "/0/2", "/to", false, Progress.NONE).files()).isOne();
          assertThat(client.readAll("/to/2")).isEqualTo(client.readAll("/d/0/2"));
          assertThat(restore.runPath("", "0", "/to", false, Progress.NONE).files()).isEqualTo(3);
          assertThat(client.readdir("/to")).hasSize(2);
          assertThat(client.stat("/to").mode()).isEqualTo(0700);
          assertThatThrownBy(() -> restore.runPath("", "0", "/to", false, Progress.NONE))
              .hasMessageContaining("--overwrite");
          assertThatThrownBy(() -> restore.runPath("", "0/1", "/to", true, Progress.NONE))
              .isInstanceOf(NoSuchFileException.class);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"backup-v1", "backup-v1-ranges", "backup-v2"})
  void backupOfAnEarlierReleaseRestoresAfterPruning(String fixture) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          BackupPlace old = new BackupDirectory(Path.of("src/test/resources/formats", fixture));
          for (String folder : List.of("packs", "pages", "spare-pages", "trees", "spare-trees")) {
            for (var file : old.list(folder).entrySet()) {
              store.files.put(
                  file.getKey(), old.read(file.getKey(), 0, file.getValue().intValue()));
            }
          }
          String name = Backups.list(place).getLast().name();
          history(client);
          assertThat(prune(LAST).freedBytes()).isPositive();
          assertIntact();
          new Restore(client, place, BackupTest.PARALLEL)
              .runPath(name, "dir", "/old", false, Progress.NONE);
          assertThat(client.readAll("/old/dir/file")).asString().isEqualTo("content");
        });
  }

  @Test
  void backupWithACorruptPackDoesNotDisplaceTheLastIntactOne() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          store.files.get(store.list("packs").lastKey())[0] ^= 1;
          assertThat(Backups.check(place, Progress.NONE)).isNotEmpty();
          List<Prune.Decision> backups = prune(LAST).backups();
          assertThat(backups).extracting(Prune.Decision::isKept).containsExactly(false, true, true);
          assertRestores(client, backups.get(1).name());
        });
  }

  @Test
  void everyCommandWaitsOutOutagesOfTheRepositoryUpToTheLimit() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          List<String> notices = new ArrayList<>();
          place = new WaitingPlace(store, host.clock(), Duration.ofSeconds(10), notices::add);
          // The probe and the repeated request also count, so a stride of 1 fails each request.
          AtomicInteger requests = new AtomicInteger();
          store.losesResponse = () -> requests.incrementAndGet() % (2 + stride()) == 0;
          backup(client);
          assertThat(prune(LAST).freedBytes()).isGreaterThan(4L * FILE_BYTES);
          assertThat(Backups.list(place)).hasSize(1);
          new Restore(client, place, BackupTest.PARALLEL)
              .runPath("", "0/1", "/to", false, Progress.NONE);
          assertThat(client.readAll("/to/1")).isEqualTo(client.readAll("/d/0/1"));
          assertThat(place.list("locks")).isEmpty();
          assertIntact();
          assertThat(notices.getFirst()).contains("repository is not responding");
          assertThat(notices.getLast()).contains("continuing");

          store.losesResponse = () -> true;
          assertThatThrownBy(() -> prune(LAST)).hasMessage("no response");
        });
  }

  @Test
  void prunedBackupOfProfileLargeRestoresAndIsExtended() throws Exception {
    Simulated.cluster(
        Map.of("SANDSTORE_PROFILE", "large", "SANDSTORE_BLOCK_SEGMENT_MB", "8"),
        (host, client) -> {
          history(client);
          assertThat(prune(LAST).freedBytes()).isGreaterThan(5L * FILE_BYTES);
          assertRestores(client, "");
          assertThat(backup(client).bytes()).isEqualTo(FILE_BYTES);
          assertIntact();
          assertRestores(client, "");
        });
  }
}

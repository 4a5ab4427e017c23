package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.PARALLEL;
import static io.sandstore.sim.backup.BackupTest.bytes;
import static io.sandstore.sim.backup.BackupTest.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Prune;
import io.sandstore.backup.Restore;
import io.sandstore.backup.Retention;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.Simulated;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.model.DirectorySource;
import io.sandstore.trees.model.HashedFile;
import io.sandstore.trees.model.Publisher;
import io.sandstore.trees.model.Repository;
import io.sandstore.trees.model.RepositoryName;
import io.sandstore.trees.model.Transfer;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A backup holds the snapshots that were taken to be kept, and a restore recreates them. */
class BackupSnapshotsTest {
  private static final RepositoryName MODEL = RepositoryName.parse("org/model");
  private static final Identity ANN = Identity.of(501, 501);
  private static final int LARGE = 30_000;
  private static final int KILLS = Integer.getInteger("restore.kills", 20);

  private final SteppedPlace place = new SteppedPlace();
  private final AtomicLong seconds = new AtomicLong(1_700_000_000);
  private final InstantSource clock = () -> Instant.ofEpochSecond(seconds.incrementAndGet());
  private final Random random = new Random(1);
  private final Map<String, String> expected = new TreeMap<>();

  private Backup.Report backup(
      SandstoreClient client, String source, Progress progress, Backup.Option... options)
      throws Exception {
    var settings = new Backup.Settings(PARALLEL, 10_000, false, false, clock, random);
    Backup.Report report =
        new Backup(client, place, settings).run(source, Set.of(options), progress);
    report.requireComplete();
    return report;
  }

  private long backup(SandstoreClient client, String source, Backup.Option... options)
      throws Exception {
    return backup(client, source, Progress.NONE, options).done().bytes();
  }

  private Restore.Report tryRestore(
      SandstoreClient client, String target, Restore.Option... options)
      throws IOException, InterruptedException {
    return new Restore(client, place, PARALLEL).run("", target, Set.of(options), Progress.NONE);
  }

  private List<String> restore(SandstoreClient client, String target, Restore.Option... options)
      throws IOException, InterruptedException {
    Restore.Report report = tryRestore(client, target, options);
    report.requireComplete();
    return report.warnings();
  }

  private void restorePath(
      SandstoreClient client, String path, String target, Restore.Option... options)
      throws IOException, InterruptedException {
    new Restore(client, place, PARALLEL)
        .runPath("", path, target, Set.of(options), Progress.NONE)
        .requireComplete();
  }

  private static List<String> names(SandstoreClient client, String directory) throws IOException {
    return new Snapshots(client).list(directory).stream().map(Snapshots.Snapshot::name).toList();
  }

  /** Describes a tree, and each of its snapshots that never expires. */
  private static Map<String, String> state(SandstoreClient client, String top) throws IOException {
    Map<String, String> state = new TreeMap<>();
    describe(client, top, "", state);
    return state;
  }

  private static void describe(
      SandstoreClient client, String top, String below, Map<String, String> state)
      throws IOException {
    Map<Long, String> firstNames = new HashMap<>();
    TreeWalk walk = TreeWalk.of(client.parts(), top + below);
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      String name = entry.path().isEmpty() ? below : below + "/" + entry.path();
      FileStat stat = entry.stat();
      List<Object> facts =
          new ArrayList<>(List.of(stat.type(), stat.mode(), stat.uid(), stat.gid(), stat.mtime()));
      facts.add(firstNames.computeIfAbsent(stat.inode(), _ -> name));
      for (String xattr : client.lxattrs(top + name).list()) {
        facts.add(xattr + Arrays.toString(client.lxattrs(top + name).get(xattr)));
      }
      if (stat.isFile()) {
        facts.add(Arrays.hashCode(client.readAll(top + name)));
      } else if (stat.isDirectory() && below.isEmpty()) {
        for (Snapshots.Snapshot snapshot : new Snapshots(client).list(top + name)) {
          if (snapshot.expires().isEmpty()) {
            facts.add(snapshot.name() + " of " + snapshot.creator());
            describe(client, top, name + "/.snapshots/" + snapshot.name(), state);
          }
        }
      }
      state.put(name, facts.toString());
    }
  }

  /** Returns the size of the distinct blocks that some trees use. */
  private static long storedBytes(SandstoreClient client, String... trees) throws IOException {
    Map<Long, Integer> blocks = new HashMap<>();
    for (String tree : trees) {
      TreeWalk walk = TreeWalk.of(client.parts(), tree).withContents();
      for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
        entry.listed().getExtentsList().forEach(e -> blocks.put(e.getBlock(), e.getBlockLength()));
      }
    }
    return blocks.values().stream().mapToLong(Integer::longValue).sum();
  }

  /** Takes nested snapshots, with every kind of change between them. Returns the bytes written. */
  private long history(SandstoreClient client) throws IOException {
    Snapshots snapshots = new Snapshots(client);
    client.mkdirs("/data/same", 0755);
    client.mkdirs("/data/old/deep", 0755);
    client.mkdirs("/data/plain/home", 0755);
    client.setattr("/data/plain/home", AttributeChange.NONE.withOwner(ANN.uid(), ANN.gid()));
    write(client, "/data/same/large", bytes(1, LARGE));
    write(client, "/data/old/deep/moved", bytes(2, LARGE));
    write(client, "/data/gone", bytes(3, LARGE));
    write(client, "/data/twin", "one");
    client.setattr("/data/twin", AttributeChange.NONE.withMtime(1000));
    write(client, "/data/plain/home/notes", "1");
    client.link("/data/same/large", "/data/old/link");
    client.symlink("gone", "/data/kind");
    client.xattrs("/data/old").set("user.early", new byte[] {1});
    new Snapshots(client.as(ANN)).create("/data/plain/home", "z-first");
    snapshots.create("/data", "monday");

    client.rename("/data/old/deep", "/data/new");
    client.rename("/data/old/link", "/data/new/link");
    client.xattrs("/data/old").remove("user.early");
    client.setattr("/data/old", AttributeChange.NONE.withMode(0500));
    client.unlink("/data/gone");
    client.unlink("/data/kind");
    client.mkdir("/data/kind", 0700);
    write(client, "/data/twin", "two");
    client.setattr("/data/twin", AttributeChange.NONE.withMtime(1000));
    write(client, "/data/plain/home/draft", "2");
    snapshots.create("/data/plain/home", "a-second");
    snapshots.create("/data", "tuesday");
    snapshots.create("/data", "unchanged");

    client.rmdir("/data/kind");
    write(client, "/data/kind", "3");
    client.unlink("/data/plain/home/draft");
    client.link("/data/plain/home/notes", "/data/plain/home/alias");
    new Quotas(client).setForDirectory("/data/plain/home", 1 << 20, 0);
    expected.putAll(state(client, "/data"));
    return 3L * LARGE + 9;
  }

  private static void publish(SandstoreClient client, int version) throws Exception {
    client.mkdirs("/source/extra");
    if (version == 1) {
      write(client, "/source/tokenizer", bytes(0, LARGE));
    }
    write(client, "/source/weights", bytes(version, LARGE));
    write(client, "/source/extra/" + version, "text");
    Transfer transfer = new Transfer(client, 4, Duration.ZERO, _ -> {});
    var source =
        new DirectorySource(
            transfer,
            Copier.Direction.WITHIN,
            "/source",
            List.of(),
            false,
            new EntryFailures(_ -> {}));
    try (Publisher publisher = new Publisher(transfer, MODEL)) {
      publisher.publish(
          source, new Publisher.Labels(Optional.empty(), List.of("v" + version, "main"), ""));
    }
  }

  /** Reads a version as the Hub's routes do. */
  private static void assertResolves(SandstoreClient client, int version) throws IOException {
    Repository repository = new Repository(client, MODEL);
    String id = repository.require(repository.index(), "v" + version).id();
    List<HashedFile> files = repository.listing(id).files();
    assertThat(files).hasSize(2 + version);
    for (HashedFile file : files) {
      assertThat(file.matches(client.readAll(repository.path(id) + "/" + file.path()))).isTrue();
    }
    assertThat(client.readAll(repository.path(id) + "/weights")).isEqualTo(bytes(version, LARGE));
  }

  private static void deleteVersion(SandstoreClient client, String tag) throws Exception {
    try (Publisher publisher =
        new Publisher(new Transfer(client, 4, Duration.ZERO, _ -> {}), MODEL)) {
      publisher.delete(tag);
    }
  }

  @Test
  void everyVersionOfAModelResolvesAfterTheLossOfTheCluster() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs(MODEL.directory(), 0755);
          client.mkdir("/source", 0755);
          for (String path : List.of("/source", MODEL.directory())) {
            client.setattr(path, AttributeChange.NONE.withOwner(ANN.uid(), ANN.gid()));
          }
          for (int version = 1; version <= 3; version++) {
            publish(client.as(ANN), version);
          }
          assertThat(backup(client, "/hub")).isBetween(4L * LARGE, 4L * LARGE + 1000);
        });
    Simulated.cluster(
        (host, client) -> {
          assertThat(restore(client, "/hub")).isEmpty();
          for (int version = 1; version <= 3; version++) {
            assertResolves(client.as(ANN), version);
          }
          deleteVersion(client.as(ANN), "v1");
          assertThat(names(client, MODEL.directory() + "/files")).hasSize(2);
        });
  }

  @Test
  void overwriteBringsBackADeletedVersion() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (int version = 1; version <= 3; version++) {
            publish(client, version);
          }
          backup(client, "/hub");
          deleteVersion(client, "v2");
          publish(client, 4);
          assertThat(restore(client, "/hub", Restore.Option.OVERWRITE)).isEmpty();
          for (int version = 1; version <= 3; version++) {
            assertResolves(client, version);
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void nestedSnapshotsReturnExactlyAndShareTheirData(String profile) throws Exception {
    Map<String, String> settings =
        profile.equals("large")
            ? Map.of("SANDSTORE_PROFILE", profile, "SANDSTORE_BLOCK_SEGMENT_MB", "8")
            : Map.of();
    Simulated.cluster(
        settings,
        (host, client) -> {
          long written = history(client);
          new Snapshots(client).create("/data", "expiring", Duration.ofDays(1));
          assertThat(backup(client, "/data")).isEqualTo(written);
        });
    assertThat(Backups.check(place, Progress.NONE)).isEmpty();
    Simulated.cluster(
        settings,
        (host, client) -> {
          assertThat(restore(client, "/data"))
              .singleElement()
              .asString()
              .contains("omits 1 snapshot", "expiring");
          assertThat(state(client, "/data")).isEqualTo(expected);
          assertThat(names(client, "/data")).containsExactly("monday", "tuesday", "unchanged");
          assertThat(new Quotas(client).at("/data/plain/home")).hasSize(1);
          assertThat(
                  storedBytes(
                      client, "/data", "/data/.snapshots/monday", "/data/.snapshots/tuesday"))
              .isBetween(3L * LARGE, 3L * LARGE + 20);
        });
  }

  /** Counts the files that a backup lists, and runs an action when it reaches a snapshot. */
  private static final class Listed implements Progress {
    final AtomicLong files = new AtomicLong();
    IoTask atSnapshot = () -> {};

    @Override
    public void begins(long bytes, long count) {}

    @Override
    public void grows(long bytes, long count) {
      try {
        atSnapshot.run();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    @Override
    public void bytes(long more) {}

    @Override
    public void file() {
      files.incrementAndGet();
    }
  }

  private long filesRead(SandstoreClient client, Backup.Option... options) throws Exception {
    Listed listed = new Listed();
    backup(client, "/data", listed, options);
    return listed.files.get();
  }

  @Test
  void storedSnapshotIsNotReadAgainAndANewOneOnlyWhereItDiffers() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/many");
          for (int i = 0; i < 1100; i++) {
            write(client, "/data/many/" + i, "text");
          }
          Snapshots snapshots = new Snapshots(client);
          for (int i = 0; i < 3; i++) {
            write(client, "/data/changed", "version " + i);
            snapshots.create("/data", "s" + i);
          }
          assertThat(filesRead(client, Backup.Option.KEEP_SNAPSHOT)).isEqualTo(2 * 1101 + 2);
          assertThat(filesRead(client)).isZero();
          assertThat(filesRead(client)).as("the live files alone").isEqualTo(1101);
          snapshots.delete("/data", "s2");
          write(client, "/data/changed", "another");
          snapshots.create("/data", "s2");
          assertThat(filesRead(client)).isEqualTo(1101 + 1);
          assertThat(filesRead(client, Backup.Option.VERIFY)).isEqualTo(2 * 1101 + 2);
          expected.putAll(state(client, "/data"));
        });
    Simulated.cluster(
        (host, client) -> {
          restore(client, "/data");
          assertThat(state(client, "/data")).isEqualTo(expected);
          assertThat(new Snapshots(client).held().bytes()).as("unchanged files").isLessThan(100);
        });
  }

  private void prune() throws Exception {
    new Prune(place, clock, random)
        .run(new Retention(1, 0, 0, 0, 0, 0, Duration.ZERO), Set.of(), Set.of());
  }

  @Test
  void pruneKeepsTheDataOfSnapshotsUntilNoBackupHasThem() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          for (int i = 0; i < 3; i++) {
            backup(client, "/data");
            prune();
          }
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
          restore(client, "/back");
          assertThat(state(client, "/back")).isEqualTo(expected);
          new Snapshots(client).delete("/data", "monday");
          backup(client, "/data");
          prune();
          assertThat(place.size()).isLessThan(3L * LARGE);
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
        });
  }

  @Test
  void snapshotThatIsDeletedDuringTheBackupIsLeftOut() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          Listed listed = new Listed();
          listed.atSnapshot =
              () ->
                  Attempts.run(
                      () -> new Snapshots(client).delete("/data/plain/home", "z-first"),
                      Errno.ENOENT);
          backup(client, "/data", listed);
          restore(client, "/back");
          assertThat(state(client, "/back")).isEqualTo(state(client, "/data"));
        });
  }

  @Test
  void corruptSnapshotIsReportedAndNotRecreatedUntilABackupRepairsIt() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          backup(client, "/data");
          byte[] start = Arrays.copyOf(bytes(3, LARGE), 64);
          for (byte[] file : place.files.values()) {
            for (int at = 0; at + 64 <= file.length; at++) {
              file[at] ^= (byte) (Arrays.equals(file, at, at + 64, start, 0, 64) ? 1 : 0);
            }
          }
          assertThat(Backups.check(place, Progress.NONE))
              .anyMatch(problem -> problem.endsWith("/.snapshots/monday/gone"));
          assertThat(tryRestore(client, "/back").failures())
              .extracting(Restore.Failure::what)
              .containsExactly("/back/.snapshots/monday", "/back/.snapshots/monday/gone");
          assertThat(names(client, "/back")).containsExactly("tuesday", "unchanged");
          assertThat(state(client, "/back/.snapshots/tuesday"))
              .isEqualTo(state(client, "/data/.snapshots/tuesday"));
          backup(client, "/data");
          restore(client, "/again");
          assertThat(state(client, "/again")).isEqualTo(expected);
        });
  }

  private interface Attempt {
    void run(SandstoreClient client, String target) throws IOException, InterruptedException;
  }

  /** Kills a restore later each time until one completes, and resumes each. */
  private void killAndResume(Attempt restore, String below) throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          backup(client, "/");
          backup(client, "/data");
        });
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            long start = host.clock().millis();
            restore.run(client, "/whole");
            long durationMs = host.clock().millis() - start;
            int kills = 0;
            for (int i = 0; i < KILLS; i++) {
              String target = "/back" + i;
              Host killed = cluster.begin("restore" + i);
              CompletableFuture<Boolean> done = new CompletableFuture<>();
              killed.threads().start("restore", () -> attempt(restore, killed, target, done));
              host.clock().sleep(Duration.ofMillis(durationMs).multipliedBy(i).dividedBy(KILLS));
              cluster.end("restore" + i);
              host.clock().sleep(Duration.ofSeconds(1));
              if (!done.isDone()) {
                kills++;
                try {
                  restore.run(client, target);
                } catch (PosixException e) {
                  assertThat(e.errno()).as("killed after its last step").isEqualTo(Errno.ENOTEMPTY);
                }
              }
              assertThat(state(client, target + below)).as(target).isEqualTo(expected);
            }
            assertThat(kills).isGreaterThan(KILLS / 2);
          }
        });
  }

  private static void attempt(
      Attempt restore, Host host, String target, CompletableFuture<Boolean> done) {
    try {
      restore.run(CalmCluster.client(host), target);
      done.complete(true);
    } catch (IOException | InterruptedException e) {
      done.completeExceptionally(e);
    }
  }

  @Test
  void killedRestoreResumesAtAnyPoint() throws Exception {
    Attempt restore =
        (client, target) ->
            new Restore(client, place, PARALLEL)
                .run(Backups.list(place).getLast().name(), target, false, Progress.NONE);
    killAndResume(restore, "");
  }

  @Test
  void killedRestoreOfOnePathResumesAtAnyPoint() throws Exception {
    Attempt restore =
        (client, target) ->
            new Restore(client, place, PARALLEL)
                .runPath(
                    Backups.list(place).getFirst().name(),
                    "data",
                    target,
                    Set.of(Restore.Option.OVERWRITE, Restore.Option.EXACT_MODES),
                    Progress.NONE)
                .requireComplete();
    killAndResume(restore, "/data");
  }

  @Test
  void directoryInUseIsLeftAloneAndItsSnapshotIsRestoredByPath() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          backup(client, "/data");
          Map<String, String> monday = state(client, "/data/.snapshots/monday");
          new Snapshots(client).delete("/data", "monday");
          write(client, "/data/later", "text");
          assertThat(restore(client, "/data", Restore.Option.OVERWRITE))
              .singleElement()
              .asString()
              .contains("monday", "--path");
          assertThat(client.readAll("/data/later")).hasSize(4);
          restorePath(client, ".snapshots/monday", "/to", Restore.Option.EXACT_MODES);
          assertThat(state(client, "/to/monday")).isEqualTo(monday);
          assertThat(new Quotas(client).list()).hasSize(1);
          assertThatThrownBy(() -> restorePath(client, ".snapshots/sunday", "/to"))
              .hasMessageContaining("not in this backup");
        });
  }

  @Test
  void interruptedRestoreCompletesWithoutTheRemainingSnapshots() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          backup(client, "/data");
          restore(client, "/live", Restore.Option.LIVE_ONLY);
          assertThat(names(client, "/live")).isEmpty();
          AtomicLong requests = new AtomicLong();
          place.losesResponse = () -> requests.incrementAndGet() < 0;
          restore(client, "/whole");
          long total = requests.getAndSet(0);
          for (long last = 0; last < total; last += 2) {
            long limit = requests.get() + last;
            String target = "/back" + last;
            place.losesResponse = () -> requests.incrementAndGet() > limit;
            assertThatThrownBy(() -> restore(client, target)).hasMessageContaining("no response");
            place.losesResponse = () -> false;
            restore(client, target, Restore.Option.LIVE_ONLY);
            for (String directory : List.of(target, target + "/plain/home")) {
              for (String name : names(client, directory)) {
                new Snapshots(client).delete(directory, name);
              }
            }
            assertThat(state(client, target)).as(target).isEqualTo(state(client, "/live"));
          }
        });
  }

  @Test
  void snapshotOfARemovedDirectoryIsStoredAndRestoredByPath() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/source");
          write(client, "/data/source/file", "text");
          Workspaces workspaces = new Workspaces(client);
          workspaces.clone("/data/source", "/data/draft");
          new Snapshots(client).create("/data/draft", "saved");
          workspaces.discard("/data/draft");
          backup(client, "/data");
          assertThat(restore(client, "/back")).anyMatch(w -> w.contains("of a removed directory"));
          assertThat(names(client, "/back")).isEmpty();
          restorePath(client, ".snapshots/saved", "/to");
          assertThat(client.readAll("/to/saved/file")).hasSize(4);
          assertThat(client.stat("/to/saved").mode()).isEqualTo(0700);
        });
  }

  @Test
  void snapshotIsNoMoreOpenThanItsDirectory() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          history(client);
          backup(client, "/data");
          client.mkdir("/closed", 0750);
          client.setattr("/closed", AttributeChange.NONE.withUid(ANN.uid()));
          restore(client, "/closed");
          assertThat(client.stat("/closed").uid()).as("an empty target's owner").isZero();
          assertThat(client.stat("/closed").mode()).isEqualTo(0750);
          assertThat(client.stat("/closed/.snapshots/monday").mode()).isEqualTo(0750);
          restorePath(client, "plain/home", "/to");
          assertThat(client.stat("/to/home/.snapshots/z-first").mode()).isEqualTo(0700);
          assertThat(names(client, "/to/home")).containsExactly("z-first", "a-second");
        });
  }

  @Test
  void userRestoresTheSnapshotsOfItsOwnFiles() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          SandstoreClient ann = client.as(ANN);
          client.mkdir("/home", 0755);
          client.setattr("/home", AttributeChange.NONE.withOwner(ANN.uid(), ANN.gid()));
          ann.mkdirs("/home/work/closed", 0700);
          write(ann, "/home/work/closed/file", "old");
          ann.setattr("/home/work/closed", AttributeChange.NONE.withMode(0500));
          new Snapshots(ann).create("/home/work", "monday");
          write(ann, "/home/work/closed/file", "new");
          backup(client, "/home/work");
          restore(ann, "/home/back");
          assertThat(state(client, "/home/back")).isEqualTo(state(client, "/home/work"));
        });
  }
}

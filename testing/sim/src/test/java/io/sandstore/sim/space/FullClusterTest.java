package io.sandstore.sim.space;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.Progress;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.config.SpaceLimits;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.backup.BackupTest;
import io.sandstore.trees.check.SpaceReport;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Fills a disk, heap or quota, and checks that its space can be recovered. */
class FullClusterTest {
  private static final long MIB = 1 << 20;
  private static final Duration INTERVAL = Duration.ofSeconds(10);
  private static final int DIRECTORIES = 3;
  private static final Duration HOUR = Duration.ofHours(1);
  private static final int SEEDS = Integer.getInteger("full.seeds", 1);
  private static final int ROUNDS_MAX = 40;
  private static final Pattern COMMAND =
      Pattern.compile(
          "sandstore (?:snapshot delete (\\S+) ([\\w.-]+)|discard --no-snapshot ([\\w/]+))");

  enum Resource {
    DISK,
    HEAP,
    QUOTA
  }

  private final List<String> files = new ArrayList<>();
  private SimCluster cluster;
  private SandstoreClient client;
  private Resource resource;
  private int created;

  private void start(long seed, String profile, Resource scarce) {
    cluster = new SimCluster(seed, SimCluster.NAMES, _ -> profile);
    client = cluster.client;
    resource = scarce;
    files.clear();
    if (scarce == Resource.DISK) {
      // The headroom leaves about 8 MiB.
      cluster.space = SpaceLimits.of(Map.of("SANDSTORE_EVICTION", "1Gi"));
      cluster.disks.values().forEach(disk -> disk.capacityBytes = 2056 * MIB * 100 / 99);
    }
    cluster.awaitWhole();
    cluster.limitStates(scarce == Resource.HEAP ? 2 * MIB : Long.MAX_VALUE);
    cluster.inClient(
        () -> {
          for (int i = 0; i < DIRECTORIES; i++) {
            client.mkdirs("/q/" + i, 0755);
          }
          if (scarce == Resource.QUOTA) {
            new Quotas(client).setForDirectory("/q", 6 * MIB, Quotas.UNLIMITED);
          }
        });
  }

  /** Takes a unit of the scarce resource, and returns the path that holds it. */
  private String add() throws IOException {
    created++;
    String path = "/q/" + created % DIRECTORIES + "/f" + created;
    if (resource == Resource.HEAP) {
      client.symlink("t".repeat(4000), path);
    } else {
      write(path, 60_000);
    }
    return path;
  }

  private void write(String path, int bytes) throws IOException {
    try (SandFile file = client.open(path, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  /** Repeats a step, and returns the message of the first rejection for lack of space, or "". */
  private String rejection(int times, SimCluster.Step step) {
    StringBuilder message = new StringBuilder();
    cluster.inClient(
        () -> {
          try {
            for (int i = 0; i < times; i++) {
              step.run();
            }
          } catch (PosixException e) {
            assertThat(e.errno()).as("%s", e).isIn(Errno.ENOSPC, Errno.EDQUOT);
            message.append(e.getMessage());
          }
        });
    return message.toString();
  }

  private void fill() {
    assertThat(rejection(1000, () -> files.add(add()))).isNotEmpty();
    if (resource == Resource.DISK) {
      // Small files continue into the reserve, until commands are rejected too.
      assertThat(rejection(1000, () -> write("/small" + created++, 4000))).isNotEmpty();
    }
  }

  private void deleteFile() throws IOException {
    client.unlink(files.getFirst());
    files.removeFirst();
  }

  private void pass(Duration time) {
    cluster.inClient(() -> cluster.sleep(time));
  }

  @ParameterizedTest
  @CsvSource({"raft, DISK", "large, DISK", "raft, HEAP"})
  void deletedFilesFreeTheirSpaceAfterTheScheduledLifetime(String profile, Resource scarce) {
    start(1, profile, scarce);
    assertThat(rejection(60, () -> files.add(add()))).isEmpty();
    cluster.inClient(() -> new Schedules(client).set("/q", INTERVAL, INTERVAL));
    fill();
    assertThat(rejection(scarce == Resource.HEAP ? 30 : 60, this::deleteFile)).isEmpty();

    pass(Duration.ofSeconds(90));

    assertThat(rejection(10, () -> files.add(add()))).isEmpty();
    cluster.inClient(() -> assertThat(new Snapshots(client).list("/q")).isNotEmpty());
  }

  @ParameterizedTest
  @CsvSource({
    "raft, DISK", "raft, HEAP", "raft, QUOTA",
    "large, DISK", "large, HEAP", "large, QUOTA"
  })
  void followingTheAdviceFreesSpace(String profile, Resource scarce, @TempDir Path backups)
      throws IOException {
    for (long seed = 1; seed <= SEEDS; seed++) {
      start(seed, profile, scarce);
      Random random = new Random(seed * 1_000_003 + (profile + scarce).hashCode());
      assertThat(rejection(6, () -> files.add(add()))).isEmpty();
      Path repository = Files.createDirectory(backups.resolve("seed" + seed));
      cluster.inClient(() -> backUp(repository, random));
      // Reaching the limit early is as good as reaching it below.
      var _ = rejection(12, () -> addFilesAndHolder(random));
      if (scarce == Resource.HEAP && profile.equals("large")) {
        // Files are on disk here. The record of a snapshot is on the heap, with its path.
        String deep = ("/" + "p".repeat(250)).repeat(15);
        cluster.inClient(() -> client.mkdirs(deep));
        assertThat(rejection(900, () -> new Snapshots(client).create(deep, "s" + created++)))
            .isNotEmpty();
      } else {
        fill();
      }
      Collections.shuffle(files, random);

      // More than the files that no snapshot contains can free on a disk.
      int wanted = scarce == Resource.DISK ? 70 : 40;
      List<String> added = new ArrayList<>();
      String error = rejection(wanted, () -> added.add(add()));
      for (int round = 0; round < ROUNDS_MAX && !error.isEmpty(); round++) {
        follow(error);
        pass(Duration.ofSeconds(15));
        error = rejection(wanted - added.size(), () -> added.add(add()));
      }
      assertThat(added).as("seed %d: %s", seed, error).hasSize(wanted);
    }
  }

  private void backUp(Path repository, Random random) throws IOException, InterruptedException {
    InstantSource clock = InstantSource.fixed(Instant.EPOCH);
    var settings = new Backup.Settings(BackupTest.PARALLEL, 1 << 20, false, false, clock, random);
    new Backup(client, new BackupDirectory(repository), settings)
        .run("/q", Set.of(Backup.Option.KEEP_SNAPSHOT), Progress.NONE);
  }

  private void addFilesAndHolder(Random random) throws IOException {
    for (int i = 0; i < 7; i++) {
      files.add(add());
    }
    String child = "/q/" + random.nextInt(DIRECTORIES);
    String directory = random.nextBoolean() ? "/q" : child;
    AutomaticSnapshots automatic = new AutomaticSnapshots(client);
    switch (random.nextInt(5)) {
      case 0 -> new Snapshots(client).create(directory, "s" + created);
      case 1 -> new Workspaces(client).clone(child, "/q/clone" + created);
      case 2 -> new Schedules(client).set(directory, INTERVAL, HOUR);
      case 3 -> automatic.take(directory, SnapshotPurpose.BEFORE_DELETE, HOUR);
      default -> automatic.take(directory, SnapshotPurpose.BACKUP, HOUR); // As after a kill.
    }
    if (random.nextBoolean()) {
      deleteFile();
    }
  }

  /** Acts as a user who knows only its own files and the text of the error. */
  private void follow(String error) {
    assertThat(error).contains("delete files", "'sandstore df'");
    String next =
        rejection(
            1,
            () -> {
              runCommandIn(error);
              if (files.isEmpty() && !COMMAND.matcher(error).find()) {
                for (SpaceReport.Holder holder : SpaceReport.holders(client)) {
                  runCommandIn(holder.command());
                }
              }
              while (!files.isEmpty()) {
                deleteFile();
              }
            });
    if (!next.isEmpty()) {
      assertThat(next).as("a rejected delete names what to delete first").containsPattern(COMMAND);
      var _ = rejection(1, () -> runCommandIn(next));
    }
  }

  private void runCommandIn(String text) throws IOException {
    Matcher command = COMMAND.matcher(text);
    if (!command.find()) {
      return;
    }
    try {
      if (command.group(3) == null) {
        new Snapshots(client).delete(command.group(1), command.group(2));
      } else {
        new Workspaces(client).discard(command.group(3), 0, Undo.Mode.NO_SNAPSHOT);
      }
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) { // The advice can be a second old.
        throw e;
      }
    }
  }

  @Test
  void exhaustedSnapshotAllowanceAdvisesDeletingSnapshots() {
    start(1, "raft", Resource.QUOTA);
    cluster.inClient(
        () -> {
          client.setattr("/q/0", AttributeChange.NONE.withMode(0777));
          new Quotas(client).setForDirectory("/q/0", Quotas.UNLIMITED, 2);
          write("/q/0/f", 1);
        });
    SandstoreClient user = client.as(Identity.of(7, 7));
    SimCluster.Step take = () -> new Snapshots(user).create("/q/0", "s" + created++);
    assertThat(rejection(20, take)).contains("delete users' snapshots", "'sandstore df'");
    cluster.inClient(() -> runCommandIn(SpaceReport.holders(user).getFirst().command()));
    assertThat(rejection(1, take)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void sharedDataIsFreedOnlyByItsLastHolder(String profile) {
    start(1, profile, Resource.QUOTA);
    cluster.inClient(
        () -> {
          Snapshots snapshots = new Snapshots(client);
          write("/q/0/shared", 60_000);
          new Workspaces(client).clone("/q/0", "/c");
          write("/q/0/own", 50_000);
          snapshots.create("/q", "a");
          snapshots.create("/q", "b");
          client.truncate("/q/0/shared", 0);
          client.truncate("/q/0/own", 0);
          assertThat(freedBy("/q/.snapshots/b")).isZero();
          snapshots.delete("/q", "a");
          assertThat(freedBy("/q/.snapshots/b")).isEqualTo(50_000);
          assertThat(freedBy("/c")).isZero();
          snapshots.delete("/q", "b");
          cluster.sleep(INTERVAL);
          assertThat(freedBy("/c")).isEqualTo(60_000);
        });
  }

  @ParameterizedTest
  @CsvSource({"raft, snapshot", "large, snapshot", "raft, clone", "large, clone"})
  void deletionFreesWhatWasPromised(String profile, String kind) {
    start(1, profile, Resource.QUOTA);
    cluster.inClient(
        () -> {
          for (int i = 0; i < 60; i++) {
            files.add(add());
          }
          if (kind.equals("clone")) {
            new Workspaces(client).clone("/q", "/c");
          } else {
            new Snapshots(client).create("/q", "s");
          }
          while (!files.isEmpty()) {
            deleteFile();
          }
          cluster.sleep(Duration.ofSeconds(90));
          SpaceReport.Holder promised = holder(kind);
          long heap = heapWithoutSessions();
          long data = holder("total_with_files").heldBytes();

          runCommandIn(promised.command());
          cluster.sleep(Duration.ofSeconds(90));

          assertThat(promised.freedBytes())
              .isEqualTo(60 * 60_000L)
              .isEqualTo(data - holder("total_with_files").heldBytes());
          long freed = heap - heapWithoutSessions();
          long margin = freed / 10 + 256; // Released block IDs are recorded for a while.
          assertThat(promised.metadataBytes()).isBetween(freed - margin, freed + margin);
        });
  }

  private long heapWithoutSessions() throws IOException {
    long bytes = 0;
    for (SpaceReport.Holder holder : SpaceReport.holders(client)) {
      bytes += holder.kind().equals("total_with_files") ? holder.metadataBytes() : 0;
      bytes -= holder.kind().equals("sessions") ? holder.metadataBytes() : 0;
    }
    return bytes;
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void onlyAdminsSeeCachesUploadsTheLogAndPrivateSnapshots(String profile) {
    start(1, profile, Resource.QUOTA);
    cluster.inClient(
        () -> {
          for (String cache : List.of("/cache", "/cache/nested")) {
            client.mkdirs(cache);
            client.xattrs(cache).set("user.sandstore.cache", "ttl=3600".getBytes(UTF_8));
          }
          write("/cache/nested/f", 60_000);
          client.mkdirs("/s3/.s3-uploads");
          write("/s3/.s3-uploads/part", 50_000);
          new Snapshots(client).create("/q/0", "private");
          client.setattr("/q", AttributeChange.NONE.withMode(0700));

          assertThat(holder("cache_directories").heldBytes()).isEqualTo(60_000);
          assertThat(holder("multipart_uploads").freedBytes()).isEqualTo(50_000);
          assertThat(holder("log_and_metadata").heldBytes()).isPositive();
          assertThat(SpaceReport.holders(client.as(Identity.of(7, 7)))).isEmpty();
        });
  }

  @Test
  void adviceQuotesControlCharactersInNames() {
    start(1, "raft", Resource.DISK);
    cluster.inClient(
        () -> {
          client.mkdirs("/a\n'b");
          write("/a\n'b/f", 60_000);
          new Snapshots(client).create("/a\n'b", "s");
          client.truncate("/a\n'b/f", 0);
        });
    assertThat(rejection(1000, () -> files.add(add())))
        .doesNotContain("\n")
        .contains("sandstore snapshot delete $'/a\\012\\047b' s");
  }

  private long freedBy(String path) throws IOException {
    return holder(path).freedBytes();
  }

  private SpaceReport.Holder holder(String pathOrKind) throws IOException {
    return SpaceReport.holders(client).stream()
        .filter(holder -> holder.path().equals(pathOrKind) || holder.kind().equals(pathOrKind))
        .findFirst()
        .orElseThrow();
  }
}

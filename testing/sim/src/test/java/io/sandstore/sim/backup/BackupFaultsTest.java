package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.all;
import static io.sandstore.sim.backup.BackupTest.bytes;
import static io.sandstore.sim.backup.BackupTest.fill;
import static io.sandstore.sim.backup.BackupTest.write;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Backups;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.FileStat;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HexFormat;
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

/** Backup and restore with a corrupt repository, lost blocks and conflicts in the target. */
class BackupFaultsTest {

  private final BackupTest.Place place = new BackupTest.Place();
  private final AtomicLong now = new AtomicLong(1_700_000_000_000L);

  private Backup backups(SandstoreClient client) {
    InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
    return new Backup(
        client,
        place,
        new Backup.Settings(BackupTest.PARALLEL, 100_000, false, false, clock, new Random(1)));
  }

  private Backup.Done backup(SandstoreClient client) throws Exception {
    return backups(client).run("/data", Progress.NONE);
  }

  private void restore(SandstoreClient client, String path, boolean overwrite) throws Exception {
    new Restore(client, place, BackupTest.PARALLEL).run("", path, overwrite, Progress.NONE);
  }

  private static SandFile open(SandstoreClient client, String path) throws IOException {
    return client.open(path, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644);
  }

  /** Flips a bit of every stored occurrence of a text in the packs. */
  private void corrupt(String text) {
    for (byte[] pack : place.files.subMap("packs/", "packs0").values()) {
      int at = new String(pack, ISO_8859_1).indexOf(text);
      if (at >= 0) {
        pack[at] ^= 1;
      }
    }
  }

  private static List<Extent> extents(SandstoreClient client, String directory) throws IOException {
    try (FrozenTree tree = client.freeze(directory, false)) {
      return tree.list(tree.root().getAttributes().getInode(), "").entries().stream()
          .map(DirectoryEntry::getExtentsList)
          .flatMap(List::stream)
          .toList();
    }
  }

  /** Returns the total size of the blocks that the files of a directory use. */
  static long blockBytes(SandstoreClient client, String directory) throws IOException {
    Map<Long, Integer> blocks = new HashMap<>();
    extents(client, directory).forEach(e -> blocks.put(e.getBlock(), e.getBlockLength()));
    return blocks.values().stream().mapToLong(Integer::longValue).sum();
  }

  @Test
  void corruptPackCostsOnlyTheAffectedFileAndAllItsNames() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          fill(client);
          write(client, "/data/a/b/victim", "THE-VICTIM");
          client.link("/data/a/b/victim", "/data/victim-link");
          NavigableMap<String, String> expected = all(client, "/data");
          backup(client);
          corrupt("THE-VICTIM");
          assertThatThrownBy(() -> restore(client, "/back", false))
              .isInstanceOf(DamagedBackupException.class);
          expected.keySet().removeIf(name -> name.contains("victim"));
          NavigableMap<String, String> restored = all(client, "/back");
          assertThat(client.stat("/back").mode()).isEqualTo(client.stat("/data").mode());
          expected.remove(""); // The target keeps the marker of an incomplete restore.
          restored.remove("");
          assertThat(restored).isEqualTo(expected);

          assertThat(backup(client).bytes()).as("one pack").isBetween(10L, 200_000L);
          restore(client, "/back", true);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void backupThatVerifiesOrFollowsACheckIsCompleteAfterAnyCorruption(boolean verify)
      throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", bytes(1, 20));
          write(client, "/data/b", bytes(2, 20));
          backup(client);
          NavigableMap<String, String> expected = all(client, "/data");
          NavigableMap<String, byte[]> intact = new TreeMap<>(place.files);
          int round = 0;
          for (Map.Entry<String, byte[]> file : intact.entrySet()) {
            int size = file.getValue().length;
            for (int at : new int[] {0, 39, size - 20, size - 16, size - 9, size - 1, size, -1}) {
              place.files.clear();
              place.files.putAll(intact);
              if (at < 0) {
                place.files.remove(file.getKey());
              } else if (at == size) {
                place.files.put(file.getKey(), Arrays.copyOf(file.getValue(), 30));
              } else {
                place.files.put(file.getKey(), file.getValue().clone());
                place.files.get(file.getKey())[at] ^= 4;
              }
              if (verify) {
                backups(client).run("/data", Set.of(Backup.Option.VERIFY), Progress.NONE);
              } else {
                Backups.check(place, Progress.NONE);
                backup(client);
              }
              String target = "/back" + round++;
              restore(client, target, false);
              assertThat(all(client, target)).as("%s at %d", file.getKey(), at).isEqualTo(expected);
            }
          }
        });
  }

  @Test
  void checkOfAReadOnlyRepositoryReportsThatTheNextBackupMustVerify() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", "THE-VICTIM");
          backup(client);
          corrupt("THE-VICTIM");
          place.failsAtPut = 0;
          assertThat(Backups.check(place, Progress.NONE).toString())
              .contains("1 of 1 blocks are corrupt", "--verify");
        });
  }

  @Test
  void unchangedDataIsReadNeitherFromTheClusterNorFromTheRepository() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client = new SandstoreClient(host, ClientConfig.of(CalmCluster.seeds()));
          client.mkdir("/data", 0755);
          write(client, "/data/inline", "text");
          write(client, "/data/chunks", bytes(1, 200_000));
          write(client, "/data/punched", bytes(2, 200_000));
          try (SandFile file = open(client, "/data/punched")) {
            file.punchHole(64 << 10, 100); // leaves one aligned and one unaligned range
          }
          host.clock().sleep(Duration.ofSeconds(1));
          backups(client).run("/data", Set.of(Backup.Option.RELEASE_SNAPSHOT), Progress.NONE);
          List<Boolean> withoutData = new ArrayList<>();
          cluster.observe(
              sent -> {
                if (sent.header().hasReadBlockReply()) {
                  withoutData.add(sent.header().getReadBlockReply().hasRangeCrc());
                }
              });
          int reads = place.reads;
          assertThat(
                  backups(client)
                      .run("/data", Set.of(Backup.Option.KEEP_SNAPSHOT), Progress.NONE)
                      .done()
                      .bytes())
              .isZero();
          assertThat(withoutData).containsExactly(true, true, true, true);
          assertThat(place.reads - reads)
              .as("the manifest, two indexes and their footers")
              .isLessThanOrEqualTo(8);
          withoutData.clear();
          reads = place.reads;
          backup(client);
          assertThat(withoutData).as("requests with the previous snapshot").isEmpty();
          assertThat(place.reads - reads).as("the manifest, its footer and a page").isEqualTo(3);
        });
  }

  @Test
  void compactionChangesNoRunningBackupAndItsBlocksAreBackedUpFileByFile() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          for (int i = 0; i < 4; i++) {
            write(client, "/data/" + i, ("FILE-" + i).repeat(5000));
          }
          for (int i = 0; i < 4; i++) {
            client.truncate("/data/" + i, 6);
          }
          NavigableMap<String, String> expected = all(client, "/data");
          backups(client)
              .run(
                  "/data",
                  BackupIncrementalTest.afterListing(
                      () -> host.clock().sleep(Duration.ofSeconds(40))));
          restore(client, "/during", false);
          assertThat(all(client, "/during")).isEqualTo(expected);

          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(extents(client, "/data")).extracting(Extent::getBlockLength).containsOnly(24);
          backup(client);
          corrupt("FILE-2");
          assertThat(
                  new Restore(client, place, BackupTest.PARALLEL)
                      .run("", "/after", Set.of(), Progress.NONE)
                      .failures())
              .extracting(Restore.Failure::what)
              .containsExactly("/after/2");
        });
  }

  @Test
  void repeatingAnIncompleteRestoreKeepsLaterChangesUnlessItOverwrites() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/directory");
          write(client, "/data/edited", "old");
          client.link("/data/edited", "/data/link");
          write(client, "/data/victim", "THE-VICTIM");
          backup(client);
          corrupt("THE-VICTIM");
          assertThatThrownBy(() -> restore(client, "/back", false))
              .isInstanceOf(DamagedBackupException.class);
          client.rmdir("/back/directory");
          client.unlink("/back/link");
          List<String> changed = List.of("/back/directory", "/back/edited", "/back/link");
          for (String path : changed) {
            write(client, path, "new work");
          }
          corrupt("UHE-VICTIM"); // repairs it
          for (int run = 0; run < 2; run++) {
            assertThatThrownBy(() -> restore(client, "/back", false))
                .hasMessageContainingAll("all but 3", "--overwrite");
          }
          for (String path : changed) {
            assertThat(client.readAll(path)).asString().isEqualTo("new work");
          }
          assertThat(client.readAll("/back/victim")).asString().isEqualTo("THE-VICTIM");
          restore(client, "/back", true);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"heap", "disk"})
  void fullClusterIsBackedUpAndOneWithoutRoomForASnapshotFromItsLiveTree(String resource)
      throws Exception {
    SimCluster cluster = new SimCluster(1, SimCluster.NAMES, name -> "raft");
    cluster.awaitWhole();
    if (resource.equals("heap")) {
      cluster.limitStates(96 << 10);
    } else {
      cluster.disks.values().forEach(disk -> disk.capacityBytes = disk.used() + (2 << 20));
    }
    List<String> warnings = new ArrayList<>();
    List<Integer> written = new ArrayList<>();
    cluster.inClient(
        () -> {
          SandstoreClient client = cluster.client;
          client.mkdir("/data", 0755);
          assertThatThrownBy(
                  () -> {
                    for (int i = 0; ; i++) {
                      write(client, "/data/" + i, bytes(i, resource.equals("heap") ? 1 : 50_000));
                      written.add(i);
                    }
                  })
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOSPC));
          if (resource.equals("heap")) {
            cluster.limitStates(90 << 10); // A snapshot is smaller than the file that did not fit.
          }
          try {
            Backup.Report report = backups(client).run("/data", Set.of(), Progress.NONE);
            report.requireComplete();
            warnings.addAll(report.warnings());
          } catch (InterruptedException e) {
            throw new IllegalStateException(e);
          }
        });
    if (resource.equals("heap")) {
      assertThat(warnings).singleElement().asString().contains("heap", "reads the live tree");
    }
    Simulated.cluster(
        (host, client) -> {
          Restore.Report report =
              new Restore(client, place, BackupTest.PARALLEL)
                  .run("", "/back", Set.of(), Progress.NONE);
          assertThat(report.warnings()).hasSameSizeAs(warnings);
          assertThat(written).isNotEmpty();
          for (int i : written) {
            assertThat(client.readAll("/back/" + i))
                .isEqualTo(bytes(i, resource.equals("heap") ? 1 : 50_000));
          }
        });
  }

  @Test
  void corruptOrMissingManifestIsReadFromItsSpareCopy() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", "old");
          backup(client);
          write(client, "/data/a", "new");
          String manifest = "trees/" + backup(client).name();
          place.files.get(manifest)[10] ^= 1;
          restore(client, "/corrupt", false);
          assertThat(Backups.check(place, Progress.NONE))
              .singleElement()
              .asString()
              .contains(manifest);
          place.files.remove(manifest);
          restore(client, "/missing", false);
          assertThat(Backups.check(place, Progress.NONE))
              .containsExactly(manifest + ": is missing");
          assertThat(client.readAll("/corrupt/a")).asString().isEqualTo("new");
          assertThat(client.readAll("/missing/a")).asString().isEqualTo("new");
          assertThat(Backups.list(place)).hasSize(2);
        });
  }

  @Test
  void unreadableLatestBackupIsAnErrorThatNamesThePreviousOne() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          String previous = backup(client).name();
          String latest = backup(client).name();
          place.files.replaceAll((name, bytes) -> name.endsWith(latest) ? new byte[99] : bytes);
          assertThatThrownBy(() -> restore(client, "/back", false))
              .isInstanceOf(DamagedBackupException.class)
              .hasMessageContaining("--backup " + previous);
          assertThat(client.readdir("/")).hasSize(1);
        });
  }

  /**
   * Two runs of one seed have the same cluster ID and block IDs, like disks that are rolled back.
   */
  @Test
  void blockWithAReusedIdAndOtherContentIsCopiedAgain() throws Exception {
    for (int seed : new int[] {1, 2}) {
      Simulated.cluster(
          (host, client) -> {
            client.mkdir("/data", 0755);
            write(client, "/data/f", bytes(seed, 50_000));
            backup(client);
            restore(client, "/back", false);
            assertThat(Arrays.equals(client.readAll("/back/f"), bytes(seed, 50_000))).isTrue();
          });
    }
  }

  private static void loseBlocks(CalmCluster cluster, SandstoreClient client, String directory)
      throws IOException {
    HexFormat hex = HexFormat.of();
    for (Extent extent : extents(client, directory)) {
      long id = extent.getBlock();
      String path = "blocks/" + hex.toHexDigits((byte) id) + "/" + hex.toHexDigits(id);
      for (String node : cluster.names()) {
        assertThat(cluster.disk(node).lose(path)).isTrue();
      }
    }
  }

  @Test
  void lostBlocksCostOnlyTheFilesThatNoEarlierBackupHas() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          SandstoreClient client =
              new SandstoreClient(
                  host,
                  ClientConfig.of(CalmCluster.seeds())
                      .withBlockBytes(64 << 10)
                      .withInlineBytes(4 << 10)
                      .withTimeout(Duration.ofSeconds(3)));
          client.mkdirs("/data/lost");
          write(client, "/data/lost/saved", bytes(1, 50_000));
          backup(client);
          client.rename("/data/lost/saved", "/data/lost/moved"); // so that it is examined again
          write(client, "/data/lost/new", bytes(2, 250_000));
          write(client, "/data/fine", bytes(3, 50_000));
          host.clock().sleep(Duration.ofSeconds(1));
          loseBlocks(cluster, client, "/data/lost");
          long start = host.clock().nanos();
          assertThatThrownBy(() -> backup(client)).isInstanceOf(PosixException.class);
          assertThat(Duration.ofNanos(host.clock().nanos() - start))
              .as("only the first lost block waits for the client's timeout")
              .isLessThan(Duration.ofSeconds(12));
          assertThatThrownBy(() -> restore(client, "/back", false))
              .isInstanceOf(DamagedBackupException.class)
              .hasMessageContaining("lost/new");
          assertThat(client.readAll("/back/fine")).isEqualTo(bytes(3, 50_000));
          assertThat(client.readAll("/back/lost/moved")).isEqualTo(bytes(1, 50_000));
          assertThat(client.readdir("/back/lost")).hasSize(1);
          assertThat(Backups.check(place, Progress.NONE))
              .singleElement()
              .asString()
              .endsWith("incomplete files: /lost/new");
        });
  }

  @Test
  void truncatedOverwrittenAndPunchedBytesAreNotBackedUp() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          String content = "a".repeat(100) + "SECRET".repeat(5000) + "b".repeat(100);
          for (String name : List.of("truncated", "overwritten", "punched")) {
            write(client, "/data/" + name, content);
          }
          client.truncate("/data/truncated", 100);
          try (SandFile overwritten = open(client, "/data/overwritten");
              SandFile punched = open(client, "/data/punched")) {
            overwritten.write(ByteBuffer.wrap(bytes(1, 30_000)), 100);
            punched.punchHole(100, 30_000);
          }
          assertThat(backup(client).bytes()).isEqualTo(100 + 30_200 + 200);
          assertThat(place.files.values())
              .noneMatch(file -> new String(file, ISO_8859_1).contains("SECRET"));
          client.truncate("/data/overwritten", 10_000);
          assertThat(backup(client).bytes()).as("a part of a stored range").isZero();
          restore(client, "/back", false);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
        });
  }

  @Test
  void copiesShareTheirBlocksAfterARestoreEvenIfItWasInterrupted() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          // One block, so that no file has enough extents for the merger to rewrite it.
          write(client, "/data/a", bytes(1, 60_000));
          try (SandFile source = open(client, "/data/a")) {
            for (int i = 0; i < 6; i++) {
              try (SandFile copy = open(client, "/data/copy" + i)) {
                copy.copyFrom(source, 1000L * i, 0, 60_000);
                copy.write(ByteBuffer.wrap(bytes(i, 5000)), 20_000);
              }
            }
            source.copyFrom(source, 0, 60_000, 60_000);
          }
          long used = blockBytes(client, "/data");
          backup(client);
          int reads = place.reads;
          restore(client, "/back", false);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
          assertThat(blockBytes(client, "/back")).isLessThanOrEqualTo(used);

          place.failsAtRead = place.reads + (place.reads - reads) - 2;
          assertThatThrownBy(() -> restore(client, "/resumed", false)).hasMessage("killed");
          assertThat(client.readdir("/resumed")).hasSizeBetween(1, 6);
          place.failsAtRead = Integer.MAX_VALUE;
          restore(client, "/resumed", false);
          assertThat(all(client, "/resumed")).isEqualTo(all(client, "/data"));
          assertThat(blockBytes(client, "/resumed")).isLessThanOrEqualTo(used);
        });
  }

  private static void create(SandstoreClient client, String kind, String path, String text)
      throws IOException {
    switch (kind) {
      case "file" -> write(client, path, text);
      case "large" -> write(client, path, text.repeat(12_000));
      case "link" -> client.link(path.substring(0, path.lastIndexOf('/')) + "/base", path);
      case "symlink" -> client.symlink("/outside/" + text, path);
      case "fifo" -> client.makeNode(path, FileStat.Type.FIFO, 0644, 0);
      case "empty" -> client.mkdir(path, 0500);
      default -> {
        client.mkdir(path, 0755);
        write(client, path + "/inner", text);
      }
    }
  }

  @Test
  void overwriteReplacesEveryFileTypeWithEveryOtherAndDeletesNoDirectoryContents()
      throws Exception {
    List<String> kinds = List.of("file", "large", "link", "symlink", "fifo", "empty", "tree");
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/outside/old");
          for (String directory : List.of("/data", "/back")) {
            client.mkdir(directory, 0755);
            write(client, directory + "/base", directory);
          }
          for (String wanted : kinds) {
            for (String existing : kinds) {
              String name = "/" + wanted + "-over-" + existing;
              create(client, wanted, "/data" + name, "new");
              create(client, existing, "/back" + name, "old");
            }
          }
          create(client, "file", "/data/" + "\u00e4".repeat(127), "new");
          create(client, "tree", "/back/" + "\u00e4".repeat(127), "old");
          backup(client);
          Set<Restore.Option> exact = Set.of(Restore.Option.OVERWRITE, Restore.Option.EXACT_MODES);
          new Restore(client, place, BackupTest.PARALLEL)
              .run("", "/back", exact, Progress.NONE)
              .requireComplete();
          NavigableMap<String, String> restored = all(client, "/back");
          List<String> kept =
              restored.keySet().stream().filter(n -> n.matches(".*\\.displaced-.*/inner")).toList();
          assertThat(kept).hasSize(6);
          for (String name : kept) {
            assertThat(client.readAll("/back" + name)).asString().isEqualTo("old");
          }
          NavigableMap<String, String> expected = all(client, "/data");
          for (Map<String, String> tree : List.of(restored, expected)) {
            tree.keySet()
                .removeIf(
                    n ->
                        n.isEmpty()
                            || n.contains(".displaced-")
                            || n.startsWith("/empty-over-tree/"));
          }
          assertThat(restored).isEqualTo(expected);
          assertThat(client.readAll("/back/empty-over-tree/inner")).asString().isEqualTo("old");
          assertThat(client.readdir("/outside/old")).isEmpty();
        });
  }

  @Test
  void permissionErrorCostsOnlyTheAffectedEntry() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          SandstoreClient ann = client.as(Identity.of(1001, 1001));
          client.setattr("/", AttributeChange.NONE.withMode(0777));
          for (String top : List.of("/data", "/back")) {
            ann.mkdirs(top + "/foreign");
            ann.mkdirs(top + "/read-only");
            write(ann, top + "/foreign/f", top);
            write(ann, top + "/read-only/f", top);
            ann.link(top + "/foreign/f", top + "/read-only/link");
            ann.setattr(top + "/read-only", AttributeChange.NONE.withMode(0555));
          }
          client.setattr("/back/foreign", AttributeChange.NONE.withOwner(0, 0));
          backup(client);
          Restore.Report report =
              new Restore(ann, place, BackupTest.PARALLEL)
                  .run("", "/back", Set.of(Restore.Option.OVERWRITE), Progress.NONE);
          assertThat(report.failures())
              .extracting(Restore.Failure::what)
              .containsExactly("/back/foreign", "/back/foreign/f");
          assertThatThrownBy(report::requireComplete).isInstanceOf(PosixException.class);
          assertThat(client.readAll("/back/foreign/f")).asString().isEqualTo("/back");
          assertThat(client.readAll("/back/read-only/f")).asString().isEqualTo("/data");
          assertThat(client.readAll("/back/read-only/link")).asString().isEqualTo("/data");
          assertThat(client.stat("/back/read-only").mode()).isEqualTo(0555);
        });
  }
}

package io.sandstore.sim.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileSystemStats;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Trees go to a place of backups as they were at one moment, and come back as they were. */
public class BackupTest {

  /** The default of {@code --parallel}. */
  public static final int PARALLEL = 16;

  private static final int PACK_BYTES = 100_000;

  /** A place in memory that counts, and fails where that is wanted. */
  public static final class Place implements BackupPlace {
    final NavigableMap<String, byte[]> files = new TreeMap<>();
    long written;
    int puts;
    int reads;
    int failsAtPut = Integer.MAX_VALUE;
    int failsAtRead = Integer.MAX_VALUE;

    /** What others do here once something was listed. */
    Runnable meanwhile = () -> {};

    /** Runs before each read from a pack. */
    IoTask beforeReadingData = () -> {};

    /** Runs once before a folder is listed. */
    final Map<String, IoTask> beforeListing = new TreeMap<>();

    @Override
    public NavigableMap<String, Long> list(String folder) throws IOException {
      if (beforeListing.containsKey(folder)) {
        beforeListing.remove(folder).run();
      }
      NavigableMap<String, Long> found = new TreeMap<>();
      files
          .subMap(folder + "/", folder + "0")
          .forEach((name, bytes) -> found.put(name, (long) bytes.length));
      Runnable now = meanwhile;
      meanwhile = () -> {};
      now.run();
      return found;
    }

    @Override
    public void put(String name, byte[] bytes, int length) throws IOException {
      if (++puts >= failsAtPut) {
        throw new IOException("killed");
      }
      assertThat(files.put(name, Arrays.copyOf(bytes, length))).isNull();
      written += length;
    }

    @Override
    public byte[] read(String name, long offset, int length) throws IOException {
      if (++reads >= failsAtRead) {
        throw new IOException("killed");
      }
      if (name.startsWith("packs/")) {
        beforeReadingData.run();
      }
      byte[] file = files.get(name);
      if (file == null || offset + length > file.length) {
        throw new DamagedBackupException(name, "is truncated");
      }
      return Arrays.copyOfRange(file, (int) offset, (int) offset + length);
    }
  }

  private final Place place = new Place();

  /** Names of files are of this time, which passes with each. */
  private final AtomicLong now = new AtomicLong(1_700_000_000_000L);

  private Backup.Done backup(SandstoreClient client, String path) throws Exception {
    InstantSource clock = () -> Instant.ofEpochMilli(now.incrementAndGet());
    Backup.Settings settings =
        new Backup.Settings(PARALLEL, PACK_BYTES, false, false, clock, new Random(1));
    return new Backup(client, place, settings).run(path, Progress.NONE);
  }

  private void restore(SandstoreClient client, String path) throws Exception {
    new Restore(client, place, PARALLEL).run("", path, false, Progress.NONE);
  }

  /** Its disk is not mounted, for instance. */
  @Test
  void aPlaceWithoutAnyBackupIsNotSaidToBeWhole() {
    assertThatThrownBy(() -> Backups.check(place, Progress.NONE))
        .isInstanceOf(NoSuchFileException.class)
        .hasMessageContaining("contains no backups");
  }

  static void write(SandstoreClient client, String path, byte[] bytes) throws IOException {
    try (SandFile file =
        client.open(path, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT, OpenFlag.O_TRUNC), 0644)) {
      file.write(ByteBuffer.wrap(bytes));
    }
  }

  static void write(SandstoreClient client, String path, String text) throws IOException {
    write(client, path, text.getBytes(StandardCharsets.UTF_8));
  }

  static byte[] bytes(int seed, int count) {
    byte[] bytes = new byte[count];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  /** All that the store keeps of what is in a directory, but for numbers and times of change. */
  static NavigableMap<String, String> all(SandstoreClient client, String path) throws IOException {
    NavigableMap<String, String> all = new TreeMap<>();
    try (FrozenTree tree = client.freeze(path, false)) {
      DirectoryEntry root = tree.root();
      all.put("", plain(root));
      add(tree, root.getAttributes().getInode(), "", all, new TreeMap<>());
    }
    return all;
  }

  private static void add(
      FrozenTree tree,
      long directory,
      String path,
      Map<String, String> all,
      Map<Long, String> first)
      throws IOException {
    for (DirectoryEntry entry : tree.list(directory, "").entries()) {
      String name = path + "/" + entry.getName();
      long inode = entry.getAttributes().getInode();
      String same = first.putIfAbsent(inode, name);
      all.put(name, plain(entry) + (same == null ? content(tree, entry) : " is " + same));
      if (entry.getAttributes().getType() == FileType.DIRECTORY) {
        add(tree, inode, name, all, first);
      }
    }
  }

  private static String plain(DirectoryEntry entry) {
    DirectoryEntry.Builder plain = entry.toBuilder().clearExtents().clearName();
    plain.getAttributesBuilder().clearInode().clearCtimeMs().clearOverwrites();
    return plain.toString();
  }

  /**
   * With its holes: where there are bytes, and which. Small holes may be written when small pieces
   * are merged.
   */
  private static String content(FrozenTree tree, DirectoryEntry entry) throws IOException {
    NavigableMap<Long, Integer> runs = new TreeMap<>();
    byte[] bytes = new byte[(int) entry.getAttributes().getSize()];
    for (Extent extent : entry.getExtentsList()) {
      byte[] block = tree.block(extent);
      int at = (int) extent.getOffset();
      System.arraycopy(block, extent.getBlockOffset(), bytes, at, extent.getLength());
      Map.Entry<Long, Integer> before = runs.lastEntry();
      if (before != null && at - before.getKey() - before.getValue() < 1000) {
        runs.put(before.getKey(), (int) (at + extent.getLength() - before.getKey()));
      } else {
        runs.put((long) at, extent.getLength());
      }
    }
    return runs + " " + Arrays.hashCode(bytes);
  }

  /** Something of each kind, with what can be said of it. */
  static void fill(SandstoreClient client) throws IOException {
    client.mkdirs("/data/a/b");
    client.mkdir("/data/empty", 0);
    write(client, "/data/a/small", "some bytes");
    write(client, "/data/a/nothing", "");
    write(client, "/data/a/large", bytes(1, 300_000));
    write(client, "/data/\n '\"\\*?\u00e4\uD83D\uDE00" + "x".repeat(200), "a name");
    client.link("/data/a/large", "/data/a/b/again");
    client.symlink("../a/small", "/data/link");
    client.makeNode("/data/fifo", FileStat.Type.FIFO, 0640, 0);
    client.makeNode("/data/socket", FileStat.Type.SOCKET, 0600, 0);
    client.makeNode("/data/null", FileStat.Type.CHARACTER_DEVICE, 0666, 259);
    client.makeNode("/data/disk", FileStat.Type.BLOCK_DEVICE, 0660, 2048);
    try (SandFile file =
        client.open("/data/holes", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.wrap(bytes(2, 1000)), 70_000);
      file.write(ByteBuffer.wrap(bytes(3, 1000)), 200_000);
      file.truncate(1_000_000);
    }
    for (int i = 0; i < 150; i++) { // more extents than come with a name
      try (SandFile file =
          client.open("/data/pieces", EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644)) {
        file.write(ByteBuffer.wrap(bytes(i, 10)), 20L * i);
      }
    }
    client.xattrs("/data/a/small").set("user.a", bytes(4, 300));
    client.xattrs("/data/a/small").set("security.capability", bytes(5, 20));
    client.xattrs("/data/a/b").set("trusted.b", new byte[0]);
    client.xattrs("/data/a/b").set("user.sandstore.cache", "pin".getBytes(StandardCharsets.UTF_8));
    client.lxattrs("/data/link").set("trusted.c", bytes(6, 3));
    Instant time = Instant.parse("1969-07-20T20:17:40.123456789Z");
    int owner = 1;
    for (String path : List.of("a/b", "a/small", "a/large", "fifo", "null", "holes", "a", "")) {
      AttributeChange change =
          AttributeChange.NONE
              .withOwner(owner, -2 - owner)
              .withMode(path.contains("small") ? 07755 : 03711 + owner)
              .withMtime(time.plusNanos(owner))
              .withAtime(time.minusNanos(owner++));
      client.setattr("/data/" + path, change);
    }
    client.xattrs("/data/a/small").set("security.capability", bytes(5, 20));
    client.lsetattr("/data/link", AttributeChange.NONE.withOwner(7, 8).withMtime(time));
  }

  @Test
  void allThatIsKeptOfFilesComesBackIntoAClusterOfAnotherProfile() throws Exception {
    NavigableMap<String, String> before = new TreeMap<>();
    Simulated.cluster(
        (host, client) -> {
          fill(client);
          before.putAll(all(client, "/data"));
          backup(client, "/data");
          restore(client, "/deep/back");
          assertThat(all(client, "/deep/back")).isEqualTo(before);
        });
    assertThat(before).hasSize(16);
    SimCluster chain = new SimCluster(1, SimCluster.NAMES, name -> "chain");
    chain.awaitWhole();
    chain.inClient(
        () -> {
          try {
            new Restore(chain.client, place, PARALLEL)
                .run("", "/", Set.of(Restore.Option.EXACT_MODES), Progress.NONE)
                .requireComplete();
            assertThat(all(chain.client, "/")).isEqualTo(before);
            assertThatThrownBy(() -> restore(chain.client, "/")).hasMessageContaining("not empty");
          } catch (IOException e) {
            throw e;
          } catch (Exception e) {
            throw new IOException(e);
          }
        });
  }

  /** Each token is in one place at every moment, and the second number follows the first. */
  @Test
  void aBackupShowsOneMomentWhileOthersChangeTheTree() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (int i = 0; i < 10; i++) {
            client.mkdirs("/bank/" + i);
            write(client, "/bank/0/token-" + i, "token");
          }
          write(client, "/bank/first", "0");
          write(client, "/bank/second", "0");
          AtomicBoolean over = new AtomicBoolean();
          CompletableFuture<Integer> moves = new CompletableFuture<>();
          host.threads()
              .start(
                  "mover",
                  () -> {
                    int[] at = new int[10];
                    int count = 0;
                    try {
                      while (!over.get()) {
                        int token = count++ % 10;
                        int to = (at[token] + 1 + count % 7) % 10;
                        client.rename(
                            "/bank/%d/token-%d".formatted(at[token], token),
                            "/bank/%d/token-%d".formatted(to, token));
                        at[token] = to;
                        number(client, "/bank/first", count);
                        number(client, "/bank/second", count);
                      }
                      moves.complete(count);
                    } catch (IOException | RuntimeException e) {
                      moves.completeExceptionally(e);
                    }
                  });
          for (int round = 0; round < 8; round++) {
            backup(client, "/bank");
            String back = "/back-" + round;
            restore(client, back);
            long tokens = 0;
            for (int i = 0; i < 10; i++) {
              tokens += client.readdir(back + "/" + i).size();
            }
            assertThat(tokens).isEqualTo(10);
            int first = number(client, back + "/first");
            assertThat(number(client, back + "/second")).isBetween(first - 1, first);
          }
          over.set(true);
          assertThat(host.clock().await(moves, Duration.ofMinutes(1))).isGreaterThan(20);
        });
  }

  /** In one command, of the same length. */
  private static void number(SandstoreClient client, String path, int number) throws IOException {
    try (SandFile file = client.open(path, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap("%08d".formatted(number).getBytes(StandardCharsets.UTF_8)), 0);
    }
  }

  private static int number(SandstoreClient client, String path) throws IOException {
    return Integer.parseInt(new String(client.readAll(path), StandardCharsets.UTF_8));
  }

  @Test
  void theNextBackupBringsOnlyWhatIsNew() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          fill(client);
          Backup.Done first = backup(client, "/");
          assertThat(first.bytes())
              .isBetween(300_000L, first.totalBytes() - 300_000); // a hard link
          assertThat(backup(client, "/").bytes()).isZero();
          write(client, "/data/new", bytes(9, 12_345));
          client.rename("/data/a", "/data/moved");
          long written = place.written;
          assertThat(backup(client, "/").bytes()).isEqualTo(12_345);
          assertThat(place.written - written).isLessThan(12_345 + 60_000); // with all the names
          restore(client, "/back");
          NavigableMap<String, String> back = all(client, "/back/data");
          assertThat(back).isEqualTo(all(client, "/data"));
          assertThat(Backups.list(place)).hasSize(3);
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
        });
  }

  @Test
  void whatBrokeOffGoesOn() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          fill(client);
          client.mkdir("/data/many", 0755);
          for (int i = 0; i < 100; i++) {
            write(client, "/data/many/" + i, "file " + i);
          }
          final NavigableMap<String, String> before = all(client, "/data");
          place.failsAtPut = 3;
          assertThatThrownBy(() -> backup(client, "/data")).hasMessage("killed");
          place.failsAtPut = Integer.MAX_VALUE;
          Backup.Done done = backup(client, "/data");
          assertThat(done.bytes()).isLessThanOrEqualTo(310_000 - 2 * PACK_BYTES);

          int start = place.reads;
          restore(client, "/whole");
          int allReads = place.reads - start;
          place.failsAtRead = place.reads + allReads;
          assertThatThrownBy(() -> restore(client, "/back")).hasMessage("killed");
          place.failsAtRead = Integer.MAX_VALUE;
          client.unlink("/data/many/1");
          backup(client, "/data"); // which is not the one that was begun to come back
          int reads = place.reads;
          restore(client, "/back");
          assertThat(all(client, "/back")).isEqualTo(before);
          assertThat(place.reads - reads).as("not all is read again").isLessThan(allReads);
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void repeatedRestoreKeepsAndListsEditsMadeAfterItsInterruption(boolean overwrite)
      throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/data/sub");
          write(client, "/data/private", "old");
          client.setattr("/data/private", AttributeChange.NONE.withMode(0600));
          write(client, "/data/sub/large", bytes(1, 300_000));
          backup(client, "/data");
          Restore restore = new Restore(client, place, PARALLEL);
          Set<Restore.Option> options = overwrite ? Set.of(Restore.Option.OVERWRITE) : Set.of();
          place.beforeReadingData =
              () -> {
                if (Attempts.run(() -> client.stat("/back/private"), Errno.ENOENT)) {
                  throw new IOException("killed");
                }
              };
          assertThatThrownBy(() -> restore.run("", "/back", options, Progress.NONE))
              .hasMessageContaining("killed");
          place.beforeReadingData = () -> {};
          host.clock().sleep(Duration.ofSeconds(1));
          write(client, "/back/private", "new");

          assertThat(restore.run("", "/back", options, Progress.NONE).failures())
              .extracting(Restore.Failure::what)
              .containsExactly("/back/private");
          assertThat(client.readAll("/back/private")).asString().isEqualTo("new");
          assertThat(client.readAll("/back/sub/large")).hasSize(300_000);
          assertThat(client.stat("/back/sub").mode()).isEqualTo(client.stat("/data/sub").mode());
        });
  }

  @Test
  void everyDamageIsFoundAndNamed() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          fill(client);
          backup(client, "/data");
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
          Random random = new Random(1);
          for (String name : List.copyOf(place.files.keySet())) {
            byte[] whole = place.files.get(name);
            for (int i = 0; i < 20; i++) {
              byte[] damaged = whole.clone();
              int at = i < 16 ? whole.length - 1 - i : random.nextInt(whole.length);
              damaged[at] ^= (byte) (1 << random.nextInt(8));
              place.files.put(name, damaged);
              String found;
              try {
                found = Backups.check(place, Progress.NONE).toString();
              } catch (IOException e) {
                found = e.getMessage(); // of another version
              }
              assertThat(found).as("byte %d of %d", at, whole.length).contains(name);
            }
            place.files.put(name, Arrays.copyOf(whole, whole.length - 1));
            assertThat(Backups.check(place, Progress.NONE).toString()).contains(name);
            place.files.put(name, whole);
          }
          String pack = place.files.firstKey();
          byte[] whole = place.files.get(pack);
          place.files.put(pack, whole.clone());
          place.files.get(pack)[5] ^= 1;
          assertThatThrownBy(() -> restore(client, "/back"))
              .isInstanceOf(DamagedBackupException.class)
              .hasMessageContaining(pack);
          place.files.put(pack, whole);
          restore(client, "/back"); // goes on
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
        });
  }

  @Test
  void aRestoreRemovesNothingThatItCannotBringBack() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/large", bytes(1, 300_000));
          write(client, "/data/small", "old");
          backup(client, "/data");
          write(client, "/data/large", "new and large");
          write(client, "/data/small", "new");
          for (String name : List.copyOf(place.files.keySet())) {
            if (name.startsWith("packs/")) {
              place.files.remove(name);
            }
          }
          assertThatThrownBy(
                  () -> new Restore(client, place, PARALLEL).run("", "/data", true, Progress.NONE))
              .isInstanceOf(DamagedBackupException.class);
          assertThat(client.readAll("/data/large")).asString().isEqualTo("new and large");
          assertThat(client.readAll("/data/small")).asString().isEqualTo("new");
        });
  }

  /** A file of the place as docs/internals/formats.md says. */
  static byte[] file(BackupTree tree) {
    byte[] message = tree.toByteArray();
    CRC32C crc = new CRC32C();
    crc.update(message);
    return ByteBuffer.allocate(message.length + 16)
        .put(message)
        .putInt(message.length)
        .putInt((int) crc.getValue())
        .put("SANDBAK\1".getBytes(StandardCharsets.ISO_8859_1))
        .array();
  }

  @Test
  void aBackupThatEndsDuringACheckIsNoDamage() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", "a");
          backup(client, "/data");
          NavigableMap<String, byte[]> before = new TreeMap<>(place.files);
          write(client, "/data/b", "b");
          backup(client, "/data");
          NavigableMap<String, byte[]> after = new TreeMap<>(place.files);
          place.files.keySet().retainAll(before.keySet());
          place.meanwhile = () -> place.files.putAll(after);
          assertThat(Backups.check(place, Progress.NONE)).isEmpty();
        });
  }

  @Test
  void theLatestBackupIsThatOfTheLatestMoment() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/f", "first");
          place.meanwhile = // the first one has its moment, and takes long
              () -> {
                try {
                  write(client, "/data/f", "second");
                  backup(client, "/data");
                } catch (Exception e) {
                  throw new IllegalStateException(e);
                }
              };
          backup(client, "/data");
          restore(client, "/back");
          assertThat(client.readAll("/back/f")).asString().isEqualTo("second");
          assertThat(backup(client, "/data").bytes()).as("all is there").isZero();
        });
  }

  @Test
  void backupsOfPartsInTurnBringOnlyWhatIsNew() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdirs("/a");
          client.mkdirs("/b");
          write(client, "/a/f", bytes(1, 50_000));
          write(client, "/b/f", bytes(2, 190_000)); // Too few blocks for a background merge.
          backup(client, "/a");
          place.failsAtPut = place.puts + 2;
          assertThatThrownBy(() -> backup(client, "/b")).hasMessage("killed");
          place.failsAtPut = Integer.MAX_VALUE;
          assertThat(backup(client, "/a").bytes()).isZero();
          assertThat(backup(client, "/b").bytes()).as("what broke off").isLessThan(190_000);
          assertThat(backup(client, "/a").bytes()).isZero();
          assertThat(backup(client, "/b").bytes()).isZero();
        });
  }

  @Test
  void theMomentOfAKilledBackupGoesWithAllThatItKept() throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          SandstoreClient client = CalmCluster.client(host);
          client.mkdirs("/data/a/b");
          write(client, "/data/a/b/f", bytes(1, 100_000));
          final FileSystemStats before = client.statfs();
          Host killed = cluster.begin("backup");
          CompletableFuture<Long> frozen = new CompletableFuture<>();
          killed
              .threads()
              .start(
                  "backup",
                  () -> {
                    try {
                      FrozenTree tree = CalmCluster.client(killed).freeze("/data", false);
                      frozen.complete(tree.root().getAttributes().getInode());
                    } catch (IOException e) {
                      frozen.completeExceptionally(e);
                    }
                  });
          host.clock().await(frozen, Duration.ofMinutes(1));
          client.unlink("/data/a/b/f");
          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(client.statfs().getBlocks()).as("in use").isEqualTo(before.getBlocks());
          assertThat(client.statfs().getDirectories()).isEqualTo(before.getDirectories() + 3);
          cluster.end("backup");
          host.clock().sleep(Duration.ofMinutes(1));
          assertThat(client.statfs().getBlocks()).isZero();
          assertThat(client.statfs().getFiles()).isZero();
          assertThat(client.statfs().getDirectories()).isEqualTo(before.getDirectories());
        });
  }
}

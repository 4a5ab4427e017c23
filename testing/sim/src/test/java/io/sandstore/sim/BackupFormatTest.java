package io.sandstore.sim;

import static io.sandstore.sim.BackupTest.all;
import static io.sandstore.sim.BackupTest.bytes;
import static io.sandstore.sim.BackupTest.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.BackupDirectory;
import io.sandstore.backup.BackupPlace;
import io.sandstore.backup.Backups;
import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AccountBook;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.wire.Account;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** The stored format of backups, and its compatibility with release 0.2.0. */
class BackupFormatTest {

  private final BackupTest.Place place = new BackupTest.Place();

  private static BackupPlace fixture(String name) {
    return new BackupDirectory(Path.of("src/test/resources/formats", name));
  }

  private Backup.Done backup(SandstoreClient client, Backup.Option... options) throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(place.puts));
    return new Backup(
            client, place, new Backup.Settings(1, 1000, false, false, clock, new Random(1)))
        .run("/data", Set.of(options), Progress.NONE)
        .done();
  }

  private BackupTree latestManifest() throws IOException {
    byte[] file = place.files.lastEntry().getValue();
    return BackupTree.parseFrom(Arrays.copyOf(file, file.length - 16));
  }

  /** Both fixtures have the same files. The first has whole blocks only, as 0.2.0 writes them. */
  @Test
  void fixturesRestore() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          for (String name : List.of("backup-v1", "backup-v1-ranges")) {
            String top = "/" + name;
            assertThat(Backups.check(fixture(name), Progress.NONE)).isEmpty();
            new Restore(client, fixture(name), 1).run("", top, false, Progress.NONE);
            assertThat(client.readAll(top + "/symlink")).asString().isEqualTo("content");
            assertThat(client.readAll(top + "/truncated")).asString().isEqualTo("kept");
            assertThat(client.readAll(top + "/copy")).asString().isEqualTo("\0\0tent");
            assertThat(client.xattrs(top + "/dir/file").get("user.a")).containsExactly(1);
            FileStat link = client.stat(top + "/link");
            assertThat(List.of(link.links(), link.uid(), link.gid(), link.mode()))
                .containsExactly(2, 7, 8, 0640);
          }
          new Restore(client, fixture("backup-v1-ranges"), 1)
              .run("", "/accounts", Set.of(Restore.Option.ACCOUNTS), Progress.NONE);
          Account ann = new AccountBook(client).list(Account.KindCase.USER).getFirst();
          assertThat(ann.getUser().getTrees(0).getPath()).isEqualTo("/accounts/dir");
        });
  }

  @Test
  void backupOfWholeBlocksWithoutASpareManifestIsABaseForIncrementalOnes() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", bytes(1, 20_000));
          write(client, "/data/b", bytes(2, 20_000));
          backup(client);
          place.files.keySet().removeIf(name -> name.startsWith("spare-trees/"));
          assertThat(latestManifest().getBlocksList())
              .as("only the fields that 0.2.0 writes")
              .allMatch(block -> block.getSourceBlock() == 0 && block.getBlock() > 0);
          client.truncate("/data/b", 100);
          assertThat(backup(client).bytes()).isZero();

          int reads = place.reads;
          assertThat(backup(client).bytes()).isZero();
          assertThat(place.reads - reads).as("only the manifest and its footer").isEqualTo(2);
          new Restore(client, place, 1).run("", "/back", false, Progress.NONE);
          assertThat(all(client, "/back")).isEqualTo(all(client, "/data"));
          assertThat(latestManifest().getBlocksList())
              .as("0.2.0 must not take a range for the whole block")
              .filteredOn(block -> block.getLength() == 100)
              .singleElement()
              .matches(block -> block.getBlock() < 0);
        });
  }

  @Test
  void inconsistentManifestIsRejectedBeforeAnythingIsCreated() throws Exception {
    List<Consumer<BackupTree.Builder>> defects =
        List.of(
            tree -> tree.getBlocksBuilder(0).setPack(1),
            tree -> tree.getBlocksBuilder(0).setLength((4 << 20) + 1),
            tree -> tree.getBlocksBuilder(0).setLength(3),
            tree -> tree.getEntriesBuilder(0).setDirectory(12_345));
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          write(client, "/data/a", "text");
          backup(client);
          BackupTree intact = latestManifest();
          for (Consumer<BackupTree.Builder> defect : defects) {
            BackupTree.Builder tree = intact.toBuilder();
            defect.accept(tree);
            place.files.put(place.files.lastKey(), BackupTest.file(tree.build()));
            assertThatThrownBy(
                    () -> new Restore(client, place, 1).run("", "/b", false, Progress.NONE))
                .isInstanceOf(DamagedBackupException.class);
            assertThat(Backups.check(place, Progress.NONE)).hasSize(1);
          }
          assertThat(client.readdir("/")).hasSize(1);
        });
  }
}

package io.sandstore.sim.backup;

import static io.sandstore.sim.backup.BackupTest.write;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/** Backups that include users, groups and keys. */
class BackupAccountsTest {

  private final BackupTest.Place place = new BackupTest.Place();

  private Backup.Report backup(SandstoreClient client, Backup.Option... options) throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(place.puts));
    return new Backup(
            client,
            place,
            new Backup.Settings(BackupTest.PARALLEL, 1000, false, false, clock, new Random(1)))
        .run("/data", Set.of(options), Progress.NONE);
  }

  private Restore.Report restore(SandstoreClient client, Restore.Option... options)
      throws Exception {
    return new Restore(client, place, BackupTest.PARALLEL)
        .run("", "/back", Set.of(options), Progress.NONE);
  }

  private static Account.User.Builder user() {
    return Account.User.newBuilder().setRole("user");
  }

  private static Account.User user(AccountBook book, String name) throws IOException {
    return book.find(KindCase.USER, name).orElseThrow().getUser();
  }

  @Test
  void accountsReturnWithTheirIdsAndAccessButWithoutSecrets() throws Exception {
    List<Account.User> original = new ArrayList<>();
    Simulated.cluster(
        (host, client) -> {
          AccountBook book = new AccountBook(client);
          client.mkdir("/data", 0755);
          for (String directory : List.of("/data/old/read-only", "/data/other", "/outside")) {
            client.mkdirs(directory);
            write(client, directory + "/f", "text");
            client.setattr(directory, AttributeChange.NONE.withMode(0777));
          }
          client.setattr("/data/old", AttributeChange.NONE.withMode(0777));
          book.addGroup("lab", 0);
          book.addUser(
              "ann",
              user()
                  .addGroups("lab")
                  .addTrees(book.tree("/data/old", true))
                  .addTrees(book.tree("/data/old/read-only", false)));
          book.addUser("bob", user().addTrees(book.tree("/outside", true)));
          book.addKey("annkey", "ann", "gateway");
          book.addToken("ann", Instant.parse("2100-01-01T00:00:00Z"));
          client.rename("/data/old", "/data/home");
          client.mkdir("/data/old", 0777);
          original.addAll(List.of(user(book, "ann"), user(book, "bob")));
          Backup.Report report = backup(client, Backup.Option.ACCOUNTS);
          assertThat(report.accounts()).isEqualTo(4);
          assertThat(report.warnings()).isEmpty();
        });
    byte[] file = place.files.lastEntry().getValue();
    BackupTree tree = BackupTree.parseFrom(Arrays.copyOf(file, file.length - 16));
    assertThat(tree.getAccounts().getAccountsList())
        .hasSize(4)
        .noneMatch(
            account -> account.hasToken() || !account.getUser().getCapabilityKey().isEmpty());

    Simulated.cluster(
        (host, client) -> {
          AccountBook book = new AccountBook(client);
          assertThat(restore(client).warnings()).singleElement().asString().contains("--accounts");
          assertThat(book.list(KindCase.USER)).isEmpty();
          Restore.Report report =
              restore(client, Restore.Option.ACCOUNTS, Restore.Option.OVERWRITE);
          assertThat(report.failures()).isEmpty();
          assertThat(report.warnings())
              .hasSize(3)
              .anyMatch(text -> text.startsWith("user bob: the grant on /outside"));
          assertThat(user(book, "ann").toBuilder().clearTrees().build())
              .isEqualTo(original.getFirst().toBuilder().clearTrees().build());
          assertThat(book.list(KindCase.GROUP)).extracting(Account::getName).containsExactly("lab");
          assertThat(book.list(KindCase.KEY)).extracting(Account::getOwner).containsExactly("ann");

          SandstoreClient ann = book.as("ann", 0);
          write(ann, "/back/home/new", "text");
          assertThat(ann.readAll("/back/home/read-only/f")).isNotEmpty();
          for (String denied : List.of("/back/home/read-only/new", "/back/old/new")) {
            assertThatThrownBy(() -> write(ann, denied, "text")).isInstanceOf(PosixException.class);
          }
          assertThatThrownBy(() -> book.as("bob", 0).readAll("/back/other/f"))
              .isInstanceOf(PosixException.class);

          book.addUser("new", user());
          assertThat(user(book, "new").getUid()).isGreaterThan(original.getLast().getUid());
        });
  }

  @Test
  void quotasGrantsAndBucketSettingsFollowTheirDirectories() throws Exception {
    byte[] policy = {'{', '}'};
    Simulated.cluster(
        (host, client) -> {
          Quotas quotas = new Quotas(client);
          AccountBook book = new AccountBook(client);
          client.mkdirs("/data/team/old");
          client.mkdirs("/outside");
          write(client, "/data/team/old/f", "more than the limit");
          quotas.setForDirectory("/data/team/old", 5, 0);
          quotas.setForDirectory("/data", 0, 100);
          quotas.setForDirectory("/outside", 1, 1);
          client.rename("/data/team/old", "/data/team/new");
          client.xattrs("/data").set("trusted.s3.policy", policy);
          client.xattrs("/data/team").set("trusted.s3.policy", policy);
          backup(client);
          // The subtree is unchanged from here on.
          quotas.setForDirectory("/data/team/new", 6, 7);
          book.addUser("ann", user().setUid(501).addTrees(book.tree("/data/team/new", true)));
          quotas.setForUser(501, 8, 9);
          backup(client, Backup.Option.ACCOUNTS);
        });
    Simulated.cluster(
        (host, client) -> {
          assertThat(restore(client, Restore.Option.ACCOUNTS).failures()).isEmpty();
          Quotas quotas = new Quotas(client);
          assertThat(quotas.list())
              .map(q -> "%s %d %d %d".formatted(q.path(), q.uid(), q.bytesMax(), q.filesMax()))
              .map(text -> text.replaceFirst("^/", ""))
              .containsExactlyInAnyOrder("back 0 0 100", "back/team/new 0 6 7", " 501 8 9");
          assertThat(quotas.at("/back/team/new").getFirst().bytes()).isEqualTo(19);
          assertThat(user(new AccountBook(client), "ann").getTrees(0).getDirectory())
              .isEqualTo(client.stat("/back/team/new").inode());
          assertThat(client.xattrs("/back").get("trusted.s3.policy")).isEqualTo(policy);
          assertThat(client.xattrs("/back/team").get("trusted.s3.policy")).isEqualTo(policy);

          quotas.setForDirectory("/back/team/new", 1000, 0);
          assertThat(restore(client, Restore.Option.OVERWRITE).warnings())
              .anyMatch(warning -> warning.startsWith("/back/team/new: kept its quota"));
          assertThat(quotas.at("/back/team/new").getFirst().bytesMax()).isEqualTo(1000);
        });
  }

  private static String access(SandstoreClient client, String path) throws IOException {
    FileStat stat = client.stat(path);
    return "%d:%d %o".formatted(stat.uid(), stat.gid(), stat.mode());
  }

  private static void store(SandstoreClient client, String path, int uid, int gid, int mode)
      throws IOException {
    write(client, path, "text");
    client.setattr(path, AttributeChange.NONE.withOwner(uid, gid).withMode(mode));
  }

  @Test
  void ownersFollowTheirNamesAndNeverGoToAStranger() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          AccountBook book = new AccountBook(client);
          client.mkdir("/data", 0755);
          book.addGroup("lab", 50);
          book.addUser("ann", user().setUid(501).setGid(501));
          book.addUser("bob", user().setUid(502).setGid(502));
          store(client, "/data/ann", 501, 50, 0640);
          store(client, "/data/own", 501, 501, 0640);
          store(client, "/data/bob", 502, 502, 06750);
          store(client, "/data/nameless", 7, 8, 0640);
          backup(client);

          book.revoke(KindCase.USER, "ann");
          book.revoke(KindCase.USER, "bob");
          book.revoke(KindCase.GROUP, "lab");
          book.addGroup("lab", 60);
          book.addUser("ann", user().setUid(502).setGid(502));
          assertThat(restore(client).failures())
              .extracting(Restore.Failure::what)
              .containsExactly("gid 502", "uid 502");
          assertThat(access(client, "/back/ann")).isEqualTo("502:60 640");
          assertThat(access(client, "/back/own")).isEqualTo("502:502 640");
          assertThat(access(client, "/back/bob")).isEqualTo("0:0 700");
          assertThat(access(client, "/back/nameless")).isEqualTo("7:8 640");

          book.addUser("bob", user().setUid(503).setGid(503));
          restore(client, Restore.Option.OVERWRITE, Restore.Option.EXACT_MODES).requireComplete();
          assertThat(access(client, "/back/bob")).isEqualTo("503:503 6750");
        });
  }

  @Test
  void backupWithoutAccountsGivesNoFileToAnAccountOfAnotherCluster() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0755);
          store(client, "/data/f", 501, 0, 0600);
          backup(client);
        });
    place.files.replaceAll(
        (name, bytes) -> name.contains("trees/") ? ofAnotherCluster(bytes) : bytes);
    Simulated.cluster(
        (host, client) -> {
          new AccountBook(client).addUser("eve", user().setUid(501).setGid(501));
          assertThat(restore(client).failures())
              .singleElement()
              .asString()
              .contains("uid 501", "user eve", "--numeric-owners");
          assertThat(access(client, "/back/f")).isEqualTo("0:0 600");
          restore(client, Restore.Option.OVERWRITE, Restore.Option.NUMERIC_OWNERS)
              .requireComplete();
          assertThat(access(client, "/back/f")).isEqualTo("501:0 600");
        });
  }

  @Test
  void keptSnapshotLeavesNoFileReadableAfterAChmod() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          AccountBook book = new AccountBook(client);
          book.addUser("eve", user());
          client.mkdir("/data", 0755);
          store(client, "/data/f", 0, 0, 0644);
          String name = backup(client, Backup.Option.KEEP_SNAPSHOT).done().name();
          client.setattr("/data/f", AttributeChange.NONE.withMode(0600));
          String kept = "/data/.snapshots/" + Backup.snapshotName(name) + "/f";
          assertThat(client.readAll(kept)).isNotEmpty();
          assertThatThrownBy(() -> book.as("eve", 0).readAll(kept))
              .isInstanceOf(PosixException.class);
        });
  }

  /** Simulated clusters may have the same ID. */
  private static byte[] ofAnotherCluster(byte[] file) {
    try {
      byte[] tree =
          BackupTree.parseFrom(Arrays.copyOf(file, file.length - 16)).toBuilder()
              .setClusterId("another")
              .build()
              .toByteArray();
      CRC32C crc = new CRC32C();
      crc.update(tree);
      return ByteBuffer.allocate(tree.length + 16)
          .put(tree)
          .putInt(tree.length)
          .putInt((int) crc.getValue())
          .put(file, file.length - 8, 8)
          .array();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void restoreOpensNoPathWithoutExactModesAndACopyIsNoCache() throws Exception {
    String mark = "user.sandstore.cache";
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/data", 0700);
          client.mkdir("/data/sub", 0755);
          client.xattrs("/data/sub").set(mark, "ttl=86400".getBytes(UTF_8));
          store(client, "/data/sub/f", 0, 0, 0644);
          backup(client);
          Restore restore = new Restore(client, place, BackupTest.PARALLEL);
          client.mkdir("/public", 0755);
          restore.runPath("", "sub", "/public", false, Progress.NONE).requireComplete();
          assertThat(access(client, "/public/sub")).isEqualTo("0:0 700");
          assertThat(client.xattrs("/public/sub").list()).isEmpty();

          client.xattrs("/data/sub").remove(mark);
          client.setattr("/data/sub", AttributeChange.NONE.withMode(0750));
          client.setattr("/data/sub/f", AttributeChange.NONE.withMode(0600));
          write(client, "/data/sub/f", "newer");
          restore.run("", "/data", true, Progress.NONE);
          String undo = client.readdir("/data/" + Snapshots.DIRECTORY).getFirst().name();
          assertThat(client.readAll("/data/.snapshots/" + undo + "/sub/f"))
              .asString()
              .isEqualTo("newer");
          assertThat(access(client, "/data/sub")).isEqualTo("0:0 750");
          assertThat(access(client, "/data/sub/f")).isEqualTo("0:0 600");
          assertThat(client.xattrs("/data/sub").list()).containsExactly(mark);
          Set<Restore.Option> exact = Set.of(Restore.Option.OVERWRITE, Restore.Option.EXACT_MODES);
          restore.run("", "/data", exact, Progress.NONE).requireComplete();
          assertThat(access(client, "/data/sub/f")).isEqualTo("0:0 644");
        });
  }

  @Test
  void conflictingAccountsAreReportedAndKeptUnlessOverwritten() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          AccountBook book = new AccountBook(client);
          client.mkdir("/data", 0755);
          backup(client);
          assertThatThrownBy(() -> restore(client, Restore.Option.ACCOUNTS))
              .hasMessageContaining("has no accounts");
          book.addUser("ann", user().setUid(501));
          book.addUser("bob", user().setUid(502));
          book.addKey("annkey", "ann", "gateway");
          backup(client, Backup.Option.ACCOUNTS);
          book.revoke(KindCase.USER, "ann");
          book.revoke(KindCase.USER, "bob");
          book.addUser("ann", user().setUid(601));
          book.addUser("eve", user().setUid(502));

          assertThat(restore(client, Restore.Option.ACCOUNTS).failures())
              .extracting(Restore.Failure::what)
              .containsExactly("key annkey", "user ann", "user bob");
          assertThat(user(book, "ann").getUid()).isEqualTo(601);
          assertThat(book.list(KindCase.KEY)).isEmpty();

          assertThat(restore(client, Restore.Option.ACCOUNTS, Restore.Option.OVERWRITE).failures())
              .map(Object::toString)
              .containsExactly("user bob: uid 502 belongs to user eve");
          assertThat(user(book, "ann").getUid()).isEqualTo(501);
        });
  }
}

package io.sandstore.sim;

import static io.sandstore.sim.BackupTest.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.backup.Progress;
import io.sandstore.backup.Restore;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Account;
import io.sandstore.wire.Account.KindCase;
import io.sandstore.wire.BackupTree;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Backups that include users, groups and keys. */
class BackupAccountsTest {

  private final BackupTest.Place place = new BackupTest.Place();

  private Backup.Report backup(SandstoreClient client, Backup.Option... options) throws Exception {
    InstantSource clock = InstantSource.fixed(Instant.ofEpochSecond(place.puts));
    return new Backup(
            client, place, new Backup.Settings(1, 1000, false, false, clock, new Random(1)))
        .run("/data", Set.of(options), Progress.NONE);
  }

  private Restore.Report restore(SandstoreClient client, Restore.Option... options)
      throws Exception {
    return new Restore(client, place, 1).run("", "/back", Set.of(options), Progress.NONE);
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
          assertThat(report.warnings()).singleElement().asString().contains("tokens");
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
          assertThat(report.warnings()).singleElement().asString().contains("bob", "/outside");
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

package io.sandstore.sim.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.DefaultMode;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Sharing;
import io.sandstore.client.WholeFiles;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.s3.internal.store.TestBucket;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** New entries are private, and one call shares a directory. */
class SharingTest {

  private static final List<String> USERS = List.of("ann", "bob", "eve");

  private record World(SandstoreClient admin, AccountBook book, Sharing sharing) {
    SandstoreClient as(String user) {
      return book.as(user, 0);
    }

    void chmod(String path, int mode) throws IOException {
      admin.setattr(path, AttributeChange.NONE.withMode(mode));
    }

    String access(String path) throws IOException {
      FileStat stat = admin.stat(path);
      return "%o %d".formatted(stat.mode(), stat.uid());
    }

    String readers(String file) throws IOException {
      return who(file, SandstoreClient.READ);
    }

    String writers(String path) throws IOException {
      return who(path, SandstoreClient.WRITE);
    }

    private String who(String path, int mask) throws IOException {
      List<String> allowed = new ArrayList<>();
      for (String user : USERS) {
        if (Attempts.run(() -> as(user).access(path, mask), Errno.EACCES)) {
          allowed.add(user);
        }
      }
      return String.join(" ", allowed);
    }
  }

  private interface Use {
    void run(World world) throws Exception;
  }

  private static void run(FeatureLevel level, Use use) throws Exception {
    TestBucket.run(
        level,
        bucket -> {
          AccountBook book = new AccountBook(bucket.client());
          for (String user : USERS) {
            int uid = 501 + USERS.indexOf(user);
            book.addUser(user, Account.User.newBuilder().setRole("user").setUid(uid));
          }
          use.run(new World(bucket.client(), book, new Sharing(bucket.client())));
        });
  }

  private static void put(SandstoreClient client, String path) throws IOException {
    new WholeFiles(client)
        .publish(path, new byte[1], DefaultMode.FILE, Map.of(), WholeFiles.ANYTHING);
  }

  @Test
  void entryIsPrivateWhereItsDirectorySharesNothing() throws Exception {
    run(
        FeatureLevel.newest(),
        w -> {
          w.admin.mkdirs("/a/b", DefaultMode.DIRECTORY);
          put(w.admin, "/a/b/f");
          put(w.admin, "/f");
          w.admin.mkdir("/tmp", 01777);
          put(w.as("ann"), "/tmp/f");
          w.as("ann").mkdirs("/tmp/d", DefaultMode.DIRECTORY);
          w.admin.mkdir("/named", 0755);
          assertThat(w.access("/a")).isEqualTo("700 0");
          assertThat(w.access("/f")).isEqualTo("600 0");
          assertThat(w.access("/tmp/f")).isEqualTo("600 501");
          assertThat(w.access("/tmp/d")).isEqualTo("700 501");
          assertThat(w.access("/named")).isEqualTo("755 0");
          assertThat(w.readers("/a/b/f")).isEmpty();
          put(w.admin, "/a/b/moved");
          w.admin.rename("/a/b/moved", "/tmp/moved");
          assertThat(w.readers("/tmp/moved")).isEmpty();
          w.chmod("/a", 0755);
          assertThat(w.readers("/a/b/f")).isEqualTo("ann bob eve");

          w.admin.setattr("/", AttributeChange.NONE.withUid(1000));
          w.admin.mkdirs("/of-local-user", DefaultMode.DIRECTORY);
          w.admin.setattr("/", AttributeChange.NONE.withUid(501));
          w.admin.mkdirs("/not-anns", DefaultMode.DIRECTORY);
          assertThat(w.access("/of-local-user")).isEqualTo("700 1000");
          assertThat(w.access("/not-anns")).isEqualTo("700 0");
        });
  }

  @Test
  void olderFeatureLevelIgnoresTheFlag() throws Exception {
    run(
        FeatureLevel.RELEASE_0_5,
        w -> {
          w.admin.mkdirs("/a", DefaultMode.DIRECTORY);
          put(w.admin, "/f");
          assertThat(w.access("/a")).isEqualTo("755 0");
          assertThat(w.access("/f")).isEqualTo("644 0");
        });
  }

  @Test
  void readersAndWritersShareOneDirectoryInEitherOrder() throws Exception {
    run(
        FeatureLevel.newest(),
        w -> {
          for (String top : List.of("/reader-first", "/writer-first")) {
            w.admin.mkdirs(top + "/old", DefaultMode.DIRECTORY);
            put(w.admin, top + "/old/f");
            put(w.admin, top + "/secret");
            w.chmod(top + "/secret", 0600);
            boolean readerFirst = top.equals("/reader-first");
            w.sharing.withUser(top, readerFirst ? "bob" : "ann", !readerFirst);
            w.sharing.withUser(top, readerFirst ? "ann" : "bob", readerFirst);
            w.admin.mkdirs(top + "/new", DefaultMode.DIRECTORY);
            put(w.as("ann"), top + "/new/f");

            assertThat(w.readers(top + "/old/f")).isEqualTo("ann bob");
            assertThat(w.readers(top + "/new/f")).isEqualTo("ann bob");
            assertThat(w.readers(top + "/secret")).isEmpty();
            for (String path : List.of("", "/old", "/old/f", "/new")) {
              assertThat(w.writers(top + path)).as(top + path).isEqualTo("ann");
            }
            w.sharing.endForUser(top, "ann");
            assertThat(w.readers(top + "/new/f")).isEqualTo("bob");
          }
        });
  }

  @Test
  void wayThroughPrivateParentsExposesNothingElse() throws Exception {
    run(
        FeatureLevel.newest(),
        w -> {
          List<String> others = List.of("/home/f", "/home/lab/f", "/home/lab/bob/f");
          w.admin.mkdirs("/home/lab/ann", DefaultMode.DIRECTORY);
          w.admin.mkdirs("/home/lab/bob", DefaultMode.DIRECTORY);
          for (String file : others) {
            put(w.admin, file);
          }
          assertThat(w.sharing.admit("/home/lab/ann", "ann", true)).isTrue();
          w.sharing.withUser("/home/lab/ann", "ann", true);
          put(w.as("ann"), "/home/lab/ann/f");
          put(w.admin, "/home/lab/later");

          assertThat(w.readers("/home/lab/ann/f")).isEqualTo("ann");
          assertThat(w.readers("/home/lab/later")).isEmpty();
          for (String file : others) {
            assertThat(w.readers(file)).as(file).isEmpty();
          }
        });
  }

  @Test
  void groupKeepsItsDirectoryUntilItsShareEnds() throws Exception {
    run(
        FeatureLevel.newest(),
        w -> {
          w.book.addGroup("lab", 900);
          w.book.addUser("ann", Account.User.newBuilder().setRole("user").addGroups("lab"));
          w.admin.mkdirs("/team/sub", DefaultMode.DIRECTORY);
          w.sharing.withGroup("/team", "lab", true);
          assertThat(w.writers("/team/sub")).isEqualTo("ann");
          assertThatThrownBy(() -> w.sharing.withUser("/team", "bob", false))
              .hasMessageContaining("shared with the group lab");
          assertThatThrownBy(() -> w.sharing.withUser("/team/sub", "bob", false))
              .hasMessageContaining("share /team too");

          w.sharing.withGroup("/team", "lab", false);
          assertThat(w.writers("/team/sub")).isEmpty();
          assertThat(w.readers("/team/sub")).isEqualTo("ann");
          w.sharing.endForGroup("/team", "lab");
          assertThat(w.readers("/team/sub")).isEmpty();
        });
  }
}

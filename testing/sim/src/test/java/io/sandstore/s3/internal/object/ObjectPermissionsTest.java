package io.sandstore.s3.internal.object;

import static io.sandstore.s3.internal.store.TestBucket.ALWAYS;
import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandFile;
import io.sandstore.s3.internal.bucket.Buckets;
import io.sandstore.s3.internal.protocol.Documents;
import io.sandstore.s3.internal.protocol.Xml;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.PrivateCopies;
import io.sandstore.s3.internal.store.TestBucket;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** S3 requests widen no permissions and remove no directory that another client set up. */
class ObjectPermissionsTest {

  private static void copy(TestBucket bucket, String from, String to) throws IOException {
    List<FileStat> sources =
        PrivateCopies.sources(bucket.store(), bucket.store().require(NAME, from), NAME, to);
    try (SandFile file = bucket.store().unnamed()) {
      bucket.store().put(NAME, to, file, Attributes.NONE, ALWAYS, sources);
    }
  }

  @Test
  void overwriteKeepsOwnerAndMode() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("small", "large", "program", "moved", "public");
          bucket.own("small", 0640, 7, 8);
          bucket.own("large", 0600, 7, 8);
          bucket.own("program", 04755, 7, 8);
          bucket.own("moved", 0600, 7, 8);
          bucket.put("moved/below");
          bucket.delete("moved/below");

          bucket.put("small", "program", "moved");
          copy(bucket, "public", "large");

          assertThat(bucket.access("small")).isEqualTo("640 7:8");
          assertThat(bucket.access("large")).isEqualTo("600 7:8");
          assertThat(bucket.access("program")).isEqualTo("755 7:8");
          assertThat(bucket.access("moved")).isEqualTo("600 7:8");
          assertThat(bucket.access("public")).isEqualTo("644 0:0");
        });
  }

  @Test
  void userWhoMayNotWriteAFileOwnsItsReplacementAndNoGroupGainsAccess() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.own("", 0777, 0, 0);
          bucket.put("other-group", "same-group", "writable");
          bucket.own("other-group", 0640, 7, 8);
          bucket.own("same-group", 0640, 7, 9);
          bucket.own("writable", 0660, 7, 9);
          bucket.as(5, 9).put("other-group", "same-group", "writable");
          assertThat(bucket.access("other-group")).isEqualTo("600 5:9");
          assertThat(bucket.access("same-group")).isEqualTo("640 5:9");
          assertThat(bucket.access("writable")).isEqualTo("660 7:9");
        });
  }

  @Test
  void copyOfAPrivateFileIsPrivate() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.own("", 0777, 0, 0);
          bucket.client().mkdir(bucket.store().scratch(), 0777);
          bucket.put("secret", "public");
          bucket.own("secret", 0640, 7, 8);
          for (String target : List.of("secret", "new", "public")) {
            copy(bucket, "secret", target);
          }
          copy(bucket.as(5, 8), "secret", "by-reader");
          assertThat(bucket.access("secret")).isEqualTo("640 7:8");
          assertThat(bucket.access("new")).isEqualTo("640 7:8");
          assertThat(bucket.access("public")).isEqualTo("600 0:0");
          assertThat(bucket.access("by-reader")).isEqualTo("600 5:8");
        });
  }

  @Test
  void objectThatReplacesALinkIsNoMoreOpenThanItsTarget() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.own("", 0777, 0, 0);
          bucket.put("secret", "writable", "closed/x");
          bucket.own("secret", 0640, 7, 8);
          bucket.own("writable", 0666, 7, 8);
          bucket.own("closed", 0700, 0, 0);
          for (String target : List.of("secret", "writable", "closed/x", "missing")) {
            bucket.client().symlink("../" + NAME + "/" + target, path("to-" + target.charAt(0)));
          }
          bucket.put("to-s", "to-m");
          bucket.as(5, 9).put("to-w", "to-c");
          assertThat(bucket.access("to-s")).isEqualTo("640 7:8");
          assertThat(bucket.access("to-m")).isEqualTo("644 0:0");
          assertThat(bucket.access("to-w")).isEqualTo("666 5:9");
          assertThat(bucket.access("to-c")).isEqualTo("600 5:9");
        });
  }

  @Test
  void privateFileIsNotCopiedOverAFileWhoseOwnerMayNotReadIt() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("secret", "others");
          bucket.own("secret", 0600, 7, 8);
          bucket.own("others", 0664, 9, 8);
          assertThatThrownBy(() -> copy(bucket, "secret", "others"))
              .hasMessageContaining("may not read the source");
          assertThat(bucket.read("others")).isEqualTo("others");
        });
  }

  @Test
  void copyOutOfAPrivateDirectoryIsPrivate() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("hr/pay", "team/a/x", "team/b/x");
          bucket.own("hr", 0700, 7, 8);
          bucket.own("team/a", 02770, 5, 8);
          bucket.own("team/b", 02770, 6, 8);
          copy(bucket, "hr/pay", "archive/pay");
          copy(bucket, "hr/pay", "hr/old/pay");
          copy(bucket, "team/a/x", "team/b/y");
          copy(bucket, "team/a/x", "team/y");
          bucket.put("tmp/x");
          bucket.own("tmp", 01777, 0, 0);
          copy(bucket, "tmp/x", "tmp/y");
          assertThat(bucket.access("tmp/y")).isEqualTo("600 0:0");
          assertThat(bucket.access("archive/pay")).isEqualTo("600 7:8");
          assertThat(bucket.access("hr/old/pay")).isEqualTo("644 0:0");
          assertThat(bucket.access("team/b/y")).startsWith("644");
          assertThat(bucket.access("team/y")).isEqualTo("640 5:8");
        });
  }

  @Test
  void deletingADirectoryKeyLeavesItsContentsAndAMarkedPrivateDirectory() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().mkdir(path("private"), 0700);
          bucket.client().mkdir(path("old"), 0755);
          bucket.put("private/", "old/", "new/", "full/x", "emptied/x");
          bucket.client().unlink(path("emptied/x"));
          for (String key : List.of("private/", "old/", "new/", "full/", "emptied/")) {
            bucket.delete(key);
          }
          assertThat(bucket.list("", "/", 1000)).containsExactly("full/", "private/");
          assertThat(bucket.access("private")).isEqualTo("700 0:0");
        });
  }

  @Test
  void bucketIsDeletedWithPlainDirectoriesButNotWithAPrivateOne() throws Exception {
    TestBucket.run(
        bucket -> {
          for (int i = 0; i < 40; i++) { // more than one page
            bucket.client().mkdir(path("old" + i), 0755);
          }
          bucket.client().mkdir(path("old9/private"), 0700);
          Buckets removal = new Buckets(bucket.store());
          assertThatThrownBy(() -> removal.remove(NAME))
              .hasMessageContaining("contains bucket/old9/private/;");
          assertThat(bucket.client().readdir(path(""))).hasSize(40);
          bucket.client().rmdir(path("old9/private"));
          removal.remove(NAME);
          assertThat(bucket.store().files().find(path(""))).isEmpty();
        });
  }

  @Test
  void bulkDeleteReportsEachKeysOwnOutcome() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("locked/x", "open/a", "open/b", "open/c");
          bucket.own("open", 0777, 0, 0);
          List<BulkDelete.Item> items =
              List.of(
                  new BulkDelete.Item("locked/x", "", "", "", ""),
                  new BulkDelete.Item("open/a", "null", "", "6", ""),
                  new BulkDelete.Item("open/b", "", "", "7", ""),
                  new BulkDelete.Item("open/b", "", "", "", "Thu, 01 Jan 2015 00:00:00 GMT"),
                  new BulkDelete.Item("open/b", "v2", "", "", ""),
                  new BulkDelete.Item("", "", "", "", ""),
                  new BulkDelete.Item("open/missing", "", "", "", ""),
                  new BulkDelete.Item("open/c", "", "", "", ""));
          Documents unused = new Documents(0, Duration.ZERO);
          Xml result = new BulkDelete(bucket.as(7, 7).store(), unused).delete(NAME, items, false);
          assertThat(new String(result.bytes(), UTF_8))
              .containsSubsequence(
                  "<Error><Key>locked/x</Key><Code>AccessDenied",
                  "<Deleted><Key>open/a</Key><VersionId>null",
                  "<Error><Key>open/b</Key><Code>PreconditionFailed",
                  "<Error><Key>open/b</Key><Code>PreconditionFailed",
                  "<Code>NotImplemented",
                  "<Code>InvalidArgument",
                  "<Deleted><Key>open/missing",
                  "<Deleted><Key>open/c");
          assertThat(bucket.keys("")).containsExactly("locked/x", "open/b");
        });
  }
}

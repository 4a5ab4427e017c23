package io.sandstore.s3.internal.store;

import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.wire.Errno;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Lists of buckets that other clients change, or that contain more than readable files. */
class ListingTest {

  @Test
  void listDuringDeletesAndRenamesHasEveryUntouchedKeyAndNoDirectory() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("t/a/keep", "t/z/keep", "t/left/part");
          AtomicBoolean stop = new AtomicBoolean();
          var deleter =
              bucket.start(
                  other -> {
                    while (!stop.get()) {
                      other.put("t/task/0/part");
                      other.delete("t/task/0/part");
                    }
                  });
          var renamer =
              bucket.start(
                  other -> {
                    while (!stop.get()) {
                      other.client().rename(path("t/left"), path("t/right"));
                      other.client().rename(path("t/right"), path("t/left"));
                    }
                  });
          for (int i = 0; i < 30; i++) {
            assertThat(bucket.list("t/", "", i % 2 == 0 ? 1000 : 1))
                .contains("t/a/keep", "t/z/keep")
                .noneMatch(key -> key.endsWith("/"));
          }
          stop.set(true);
          deleter.run(bucket);
          renamer.run(bucket);
        });
  }

  @Test
  void listingThatWouldOmitAnUnreadableDirectoryFailsAfterTheKeysBeforeIt() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("a/x", "closed/x", "names-only/x", "passage/mine/x", "z");
          bucket.own("closed", 0700, 0, 0);
          bucket.own("names-only", 0744, 0, 0);
          bucket.own("passage", 0711, 0, 0);
          TestBucket user = bucket.as(7, 7);
          Listing first = Listing.of(user.store(), NAME, new Listing.Query("", "", "", 9));
          assertThat(first.last()).isEqualTo("a/x");
          assertThat(first.next()).isPresent();
          assertThatThrownBy(() -> user.keys("")).hasMessageContaining("closed/");
          assertThatThrownBy(() -> user.list("", "", 1)).hasMessageContaining("closed/");
          assertThatThrownBy(() -> user.keys("n")).hasMessageContaining("names-only/");
          assertThatThrownBy(() -> user.keys("p")).hasMessageContaining("passage/");
          Listing.Query all = new Listing.Query("", "", "", 9);
          assertThat(Listing.ofReadable(user.store(), NAME, all).objects()).hasSize(2);
          assertThat(user.keys("a")).containsExactly("a/x");
          bucket.client().symlink("closed/x", path("link"));
          assertThat(user.keys("l")).containsExactly("link");
          assertThat(user.list("", "/", 2)).contains("closed/", "z");
          assertThat(user.keys("passage/mine/")).containsExactly("passage/mine/x");
          for (String prefix :
              List.of("closed/", "closed/x", "closed/deeper/", "names-only/", "names-only/x")) {
            assertThatThrownBy(() -> user.keys(prefix))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
          }
        });
  }

  @Test
  void everyPrefixAndPageSizeShowsTheSameLinksAndEmptyDirectories() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("d/file");
          bucket.client().mkdirs(path("e/empty"));
          bucket.client().symlink("d/file", path("link"));
          bucket.client().symlink("d", path("link-dir"));
          bucket.client().symlink("e/empty", path("link-empty"));
          bucket.client().symlink("missing", path("link-gone"));
          bucket.client().symlink("link-loop", path("link-loop"));
          bucket.client().symlink("..", path("d/up"));
          List<String> all = List.of("d/file", "e/empty/", "link");
          for (String prefix :
              List.of(
                  "",
                  "d",
                  "d/",
                  "d/up/",
                  "e/",
                  "e/empty",
                  "e/empty/",
                  "e/empty/x",
                  "l",
                  "link",
                  "link-dir",
                  "link-dir/",
                  "link-dir/file",
                  "link-empty/",
                  "link-loop/")) {
            for (int pageSize : new int[] {1, 1000}) {
              assertThat(bucket.list(prefix, "", pageSize))
                  .as("prefix '%s', pages of %d", prefix, pageSize)
                  .isEqualTo(all.stream().filter(key -> key.startsWith(prefix)).toList());
            }
          }
          Listing links = Listing.of(bucket.store(), NAME, new Listing.Query("link", "", "/", 9));
          assertThat(links.prefixes()).isEmpty();
          assertThat(links.objects().getFirst().file().stat())
              .isEqualTo(bucket.store().require(NAME, "link").file());
          assertThat(bucket.store().find(NAME, "link-loop")).isEmpty();
          assertThat(bucket.store().find(NAME, "link-empty/")).isEmpty();
        });
  }

  @Test
  void conditionalWriteReplacesALinkAndNotItsTarget() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("file");
          bucket.client().symlink("file", path("link"));
          Conditions exists = new Conditions("*", "", "", "");
          bucket.store().put(NAME, "link", new byte[1], Attributes.NONE, exists);
          assertThat(bucket.client().lstat(path("link")).isFile()).isTrue();
          assertThat(bucket.client().readAll(path("file"))).hasSize(4);
        });
  }

  @Test
  void markerInsideACommonPrefixSkipsThatPrefix() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("a/1", "a/2", "b/1");
          Listing.Query query = new Listing.Query("", "", "/", 10).behind("a/1");
          assertThat(Listing.of(bucket.store(), NAME, query).prefixes()).containsExactly("b/");
        });
  }

  @Test
  void missingBucketIsReportedUnderEveryPrefix() throws Exception {
    TestBucket.run(
        bucket -> {
          for (String prefix : List.of("", "a", "a/b/")) {
            Listing.Query query = new Listing.Query(prefix, "", "", 10);
            assertThatThrownBy(() -> Listing.of(bucket.store(), "missing", query))
                .isInstanceOfSatisfying(
                    S3Exception.class,
                    e -> assertThat(e.error()).isEqualTo(S3Error.NO_SUCH_BUCKET));
          }
        });
  }
}

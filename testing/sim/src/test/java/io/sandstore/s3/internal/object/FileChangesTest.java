package io.sandstore.s3.internal.object;

import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.s3.internal.protocol.Exchange;
import io.sandstore.s3.internal.server.SimRequest;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.TestBucket;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The gateway reports changes that other clients make to its files. */
class FileChangesTest {

  private static final Duration OVER_A_SECOND = Duration.ofMillis(1100);

  /** The ways in which older contents get to the key {@code live/d/f}. */
  private enum Change {
    RENAME,
    RENAME_PARENT,
    RENAME_ANCESTOR,
    EXCHANGE_FIRST,
    EXCHANGE_SECOND,
    LINK,
    SYMLINK,
    SYMLINKED_ANCESTOR,
    CLONE,
    PROMOTE,
    RESTORE,
    BACKDATED_EDIT,
    BACKDATED_BATCH
  }

  private static void apply(Change change, SandstoreClient client) throws IOException {
    String top = path(change.name());
    String live = top + "/live";
    String old = top + "/old";
    String file = live + "/d/f";
    switch (change) {
      case LINK, SYMLINK -> client.unlink(file);
      case RENAME_PARENT -> client.rename(live + "/d", top + "/gone");
      case RENAME_ANCESTOR, SYMLINKED_ANCESTOR, CLONE -> client.rename(live, top + "/gone");
      default -> {}
    }
    switch (change) {
      case RENAME -> client.rename(old + "/d/f", file);
      case RENAME_PARENT -> client.rename(old + "/d", live + "/d");
      case RENAME_ANCESTOR -> client.rename(old, live);
      case EXCHANGE_FIRST -> client.exchange(old, live);
      case EXCHANGE_SECOND -> client.exchange(file, old + "/d/f");
      case LINK -> client.link(old + "/d/f", file);
      case SYMLINK -> client.symlink(old + "/d/f", file);
      case SYMLINKED_ANCESTOR -> client.symlink("old", live);
      case CLONE -> new Workspaces(client).clone(old, live);
      case PROMOTE -> new Workspaces(client).promote(old, live, true, Optional.empty());
      case RESTORE -> new Snapshots(client).restore(live, "before");
      case BACKDATED_EDIT -> {
        Instant mtime = client.stat(file).mtime();
        write(client, file, "old", OpenFlag.O_TRUNC);
        client.setattr(file, AttributeChange.NONE.withMtime(mtime));
      }
      case BACKDATED_BATCH -> {
        BatchWriter batch = new BatchWriter(client);
        batch.add(NewFile.of(file, "old".getBytes(UTF_8)).withMtime(Instant.EPOCH));
        batch.commit();
      }
    }
  }

  private static void write(SandstoreClient client, String path, String text, OpenFlag flag)
      throws IOException {
    try (SandFile file = client.open(path, Set.of(OpenFlag.O_WRONLY, flag), 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  private static SimRequest request(TestBucket bucket, String method, String target) {
    return new SimRequest(bucket.store(), method, target);
  }

  @Test
  void olderContentsThatArriveUnderAKeyAreModified() throws Exception {
    TestBucket.run(
        bucket -> {
          SandstoreClient client = bucket.client();
          SimRequest.Reply seen = null;
          for (Change change : Change.values()) {
            request(bucket, "PUT", change + "/live/d/f").body("old").ok();
            new Snapshots(client).create(path(change + "/live"), "before");
            new Workspaces(client).clone(path(change + "/live"), path(change + "/old"));
            request(bucket, "PUT", change + "/live/d/f").body("new").ok();
            seen = request(bucket, "HEAD", change + "/live/d/f").ok();
          }
          String since = seen.header("Last-Modified");
          bucket.host().clock().sleep(OVER_A_SECOND);
          for (Change change : Change.values()) {
            String key = change + "/live/d/f";
            SimRequest get = request(bucket, "GET", key).with("if-modified-since", since);
            assertThat(get.outcome()).as(key).isEqualTo("NotModified");
            apply(change, client);
            assertThat(get.send().body()).as(key).isEqualTo("old");
            assertThat(request(bucket, "HEAD", key).with("if-unmodified-since", since).outcome())
                .as(key)
                .isEqualTo("PreconditionFailed");
            String now =
                request(bucket, "GET", key)
                    .with("if-none-match", seen.etag())
                    .ok()
                    .header("Last-Modified");
            assertThat(request(bucket, "GET", key).with("if-modified-since", now).outcome())
                .as(key)
                .isEqualTo("NotModified");
            if (change != Change.SYMLINKED_ANCESTOR) {
              assertListed(bucket.store(), change + "/live/", now);
              assertListed(bucket.store(), key, now);
            }
            if (change != Change.SYMLINKED_ANCESTOR && change != Change.SYMLINK) {
              ObjectStore publicView =
                  bucket.store().confinedTo(NAME, client.stat(path("")).inode());
              assertThat(Exchange.date(publicView.require(NAME, key).modified())).isEqualTo(now);
            }
          }
        });
  }

  private static void assertListed(ObjectStore store, String prefix, String modified)
      throws IOException {
    assertThat(new SimRequest(store, "GET", "?prefix=" + prefix).ok().all("LastModified"))
        .as(prefix)
        .map(time -> Exchange.date(Instant.parse(time)))
        .containsExactly(modified);
  }

  @Test
  void tagsModesAndNeighborsDoNotModifyAnObject() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("d/put");
          request(bucket, "PUT", "d/copy").with("x-amz-copy-source", NAME + "/d/put").ok();
          write(bucket.client(), path("d/file"), "x", OpenFlag.O_CREAT);
          String listing = request(bucket, "GET", "").ok().body();
          bucket.host().clock().sleep(OVER_A_SECOND);
          for (String key : List.of("d/put", "d/copy", "d/file")) {
            request(bucket, "DELETE", key + "?tagging").ok();
            bucket.own(key, 0600, 1, 1);
          }
          bucket.put("d/neighbor");
          bucket.delete("d/neighbor");
          bucket.client().setattr(path("d"), AttributeChange.NONE.withMode(0700).withMtime(7));
          assertThat(request(bucket, "GET", "").ok().body()).isEqualTo(listing);
        });
  }

  @Test
  void editHidesOnlyTheMetadataThatDescribedTheOldBytes() throws Exception {
    List<String> stale =
        List.of(
            "mtime",
            "md5chksum",
            "s3cmd-attrs",
            "sha256",
            "content-hash",
            "src_last_modified_millis");
    List<String> lasting = List.of("author", "shard", "mode", "modified-by", "hashtags");
    TestBucket.run(
        bucket -> {
          SimRequest put = request(bucket, "PUT", "a").with("content-type", "text/csv").body("1");
          stale.forEach(name -> put.with(Attributes.META + name, "v"));
          lasting.forEach(name -> put.with(Attributes.META + name, "v"));
          put.ok();
          bucket.client().rename(path("a"), path("b"));
          assertThat(metadata(bucket, "b")).containsAll(stale).containsAll(lasting);

          write(bucket.client(), path("b"), "2", OpenFlag.O_APPEND);
          request(bucket, "PUT", "copy").with("x-amz-copy-source", NAME + "/b").ok();
          for (String key : List.of("b", "copy")) {
            assertThat(metadata(bucket, key)).containsExactlyInAnyOrderElementsOf(lasting);
            assertThat(request(bucket, "GET", key).ok().header("Content-Type"))
                .isEqualTo("text/csv");
          }

          request(bucket, "PUT", "b")
              .with("x-amz-copy-source", NAME + "/b")
              .with("x-amz-metadata-directive", "REPLACE")
              .with("x-amz-meta-mtime", "2")
              .ok();
          assertThat(metadata(bucket, "b")).containsExactly("mtime");
        });
  }

  private static List<String> metadata(TestBucket bucket, String key) throws IOException {
    return request(bucket, "HEAD", key).ok().headers().getFieldNamesCollection().stream()
        .filter(name -> name.startsWith(Attributes.META))
        .map(name -> name.substring(Attributes.META.length()))
        .toList();
  }
}

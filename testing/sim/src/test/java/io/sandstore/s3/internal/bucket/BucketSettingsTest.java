package io.sandstore.s3.internal.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.bucket.BucketSettings.Document;
import io.sandstore.s3.internal.bucket.BucketSettings.Kind;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class BucketSettingsTest {

  private static final byte[] TEXT = "text".getBytes(UTF_8);

  private static Account.User.Builder user(String role, int uid) {
    return Account.User.newBuilder().setRole(role).setUid(uid).setGid(uid);
  }

  /** Creates a bucket that uid 501 owns and everyone can write. */
  private static BucketSettings settings(SandstoreClient client) throws IOException {
    client.mkdir("/bucket", 0777);
    client.setattr("/bucket", AttributeChange.NONE.withOwner(501, 501).withMode(0777));
    return new BucketSettings(new ObjectStore(client, "/"));
  }

  @Test
  void onlyTheOwnerOrAnAdminChangesADocument() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          BucketSettings settings = settings(client);
          AccountBook book = new AccountBook(client);
          book.addUser("owner", user("user", 501));
          book.addUser("writer", user("user", 502));
          book.addUser("boss", user("admin", 503));
          for (String author : new String[] {"", "boss", "owner"}) {
            settings.put("bucket", Kind.POLICY, author, TEXT);
            assertThat(settings.get("bucket", Kind.POLICY, author).map(Document::author))
                .hasValue(author);
          }
          assertThatThrownBy(() -> settings.put("bucket", Kind.POLICY, "writer", TEXT))
              .hasMessageContaining("owner or an admin");
          assertThatThrownBy(() -> settings.delete("bucket", Kind.POLICY, "writer"))
              .hasMessageContaining("owner or an admin");
          assertThatThrownBy(
                  () -> book.as("owner", 0).xattrs("/bucket").set(Kind.POLICY.attribute(), TEXT))
              .hasMessageContaining("only root");

          Document stored = settings.read("bucket", Kind.POLICY).orElseThrow();
          assertThat(settings.asAuthor(stored)).isPresent();
          book.addUser("owner", user("reader", 501));
          assertThatThrownBy(() -> settings.delete("bucket", Kind.POLICY, "owner"))
              .isInstanceOf(PosixException.class);
          book.revoke(Account.KindCase.USER, "owner");
          book.addUser("owner", user("admin", 601));
          assertThat(settings.asAuthor(stored)).isEmpty();
        });
  }

  @Test
  void linkDoesNotReviveTheSettingsOfAMovedBucket() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          BucketSettings settings = settings(client);
          settings.put("bucket", Kind.POLICY, "", TEXT);
          client.rename("/bucket", "/archive");
          client.symlink("/archive", "/bucket");
          assertThat(settings.read("bucket", Kind.POLICY)).isEmpty();
        });
  }

  @Test
  void allDocumentsFitAtTheirLimitsAndVersionOneStaysReadable() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          BucketSettings settings = settings(client);
          for (Kind kind : Kind.values()) {
            settings.put("bucket", kind, "", new byte[kind.bytesMax]);
            assertThatThrownBy(() -> settings.put("bucket", kind, "", new byte[kind.bytesMax + 1]))
                .hasMessageContaining("the limit is " + kind.bytesMax);
          }
          client.xattrs("/bucket").set("trusted.s3.tags", "1 501 ann\ntext".getBytes(UTF_8));
          Document stored = settings.read("bucket", Kind.TAGS).orElseThrow();
          assertThat(stored.bytes()).isEqualTo(TEXT);
          assertThat(stored.uid() + stored.author()).isEqualTo("501ann");
          client.xattrs("/bucket").set("trusted.s3.tags", "2 501 ann\ntext".getBytes(UTF_8));
          assertThatThrownBy(() -> settings.read("bucket", Kind.TAGS))
              .hasMessageContaining("unknown format");
        });
  }

  @Test
  void cachedValueExpiresByAgeByAChangeAndAtTheBound() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir("/bucket", 0755);
          AtomicLong now = new AtomicLong();
          AtomicInteger loads = new AtomicInteger();
          BucketSettings settings = new BucketSettings(new ObjectStore(client, "/"), now::get);
          BucketSettings.Loader<Integer> cache = settings.cached(_ -> loads.incrementAndGet());
          assertThat(cache.load("bucket")).isEqualTo(1);
          now.set(BucketSettings.CACHED_FOR.toNanos() - 1);
          assertThat(cache.load("bucket")).isEqualTo(1);
          now.incrementAndGet();
          assertThat(cache.load("bucket")).isEqualTo(2);
          settings.put("bucket", Kind.CORS, "", TEXT);
          assertThat(cache.load("bucket")).isEqualTo(3);
          for (int i = 0; i < BucketSettings.CACHED_BUCKETS_MAX; i++) {
            cache.load("other" + i);
          }
          assertThat(cache.load("bucket")).isGreaterThan(3);
        });
  }
}

package io.sandstore.s3.internal.lifecycle;

import static io.sandstore.s3.internal.store.TestBucket.ALWAYS;
import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.s3.internal.bucket.BucketSettings;
import io.sandstore.s3.internal.multipart.Uploads;
import io.sandstore.s3.internal.store.Attributes;
import io.sandstore.s3.internal.store.ObjectStore;
import io.sandstore.s3.internal.store.TestBucket;
import io.sandstore.s3.internal.store.UserStores;
import io.sandstore.sim.Simulated;
import io.sandstore.wire.Account;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Lifecycle rules delete what is due and nothing else. */
class ExpiryTest {

  private static final String PAST = "<Expiration><Date>1970-01-01T00:00:00Z</Date></Expiration>";
  private static final String ON = "<Status>Enabled</Status>";
  private static final Instant FAR_AHEAD = Instant.parse("2999-01-01T00:00:00Z");

  private static void setRules(TestBucket bucket, String user, String... rules) throws IOException {
    String xml = "<Rule>" + String.join("</Rule><Rule>", rules) + "</Rule>";
    new Lifecycles(new BucketSettings(bucket.store()))
        .put(
            NAME,
            user,
            ("<LifecycleConfiguration>" + xml + "</LifecycleConfiguration>").getBytes(UTF_8),
            "");
  }

  private static void sweep(TestBucket bucket) throws IOException {
    Expiry.run(bucket.store(), new BucketSettings(bucket.store()), NAME, FAR_AHEAD);
  }

  private static AccountBook addOwner(TestBucket bucket) throws IOException {
    AccountBook accounts = new AccountBook(bucket.client());
    accounts.addUser("ann", Account.User.newBuilder().setRole("user").setUid(501).setGid(501));
    bucket.own("", 0755, 501, 501);
    return accounts;
  }

  @Test
  void onlyDueObjectsOfEnabledRulesAreDeletedDespiteAWrongGatewayClock() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put(
              "old/a", "old/deep/b", "old/a/beside", "older", "off/x", "young/x", "untagged");
          Attributes tagged = new Attributes(Map.of(), Map.of(), Map.of("k", "v"));
          bucket.store().put(NAME, "tagged", new byte[1], tagged, ALWAYS);
          bucket.client().mkdir(path("old/empty"), 0700);
          bucket.store().put(NAME, "old/deep/", new byte[0], Attributes.NONE, ALWAYS);
          bucket.client().symlink("../older", path("old/link"));
          bucket.client().symlink("../young", path("old/directory-link"));
          setRules(
              bucket,
              "",
              ON + "<Prefix>old/</Prefix>" + PAST,
              ON + "<Prefix>old/directory-link/</Prefix>" + PAST,
              ON + "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>" + PAST,
              "<Status>Disabled</Status><Prefix>off/</Prefix>" + PAST,
              ON + "<Filter/><Expiration><Days>1</Days></Expiration>",
              ON + "<Filter/><Expiration><Date>2500-01-01T00:00:00Z</Date></Expiration>");
          sweep(bucket);
          assertThat(bucket.keys(""))
              .containsExactly("off/x", "old/empty/", "old/link", "older", "untagged", "young/x");
        });
  }

  @Test
  void ageCountsFromTheArrivalUnderTheKeyAndNotFromChangesOfNeighbors() throws Exception {
    Simulated.cluster(
        (host, client) -> {
          client.mkdir(path(""), 0755);
          new TestBucket(host, client, new ObjectStore(client, "/"))
              .put(
                  "moved/deep/f",
                  "swapped/f",
                  "cloned/f",
                  "trash/slot/x",
                  "trash/old/f",
                  "trash/f");
        },
        Duration.ofDays(30),
        (host, client) -> {
          TestBucket bucket = new TestBucket(host, client, new ObjectStore(client, "/"));
          client.rename(path("moved"), path("trash/moved"));
          client.exchange(path("swapped"), path("trash/slot"));
          new Workspaces(client).clone(path("cloned"), path("trash/cloned"));
          bucket.put("trash/old/new", "trash/moved/new");
          setRules(
              bucket, "", ON + "<Prefix>trash/</Prefix><Expiration><Days>7</Days></Expiration>");
          sweep(bucket);
          assertThat(bucket.keys("trash/"))
              .containsExactly(
                  "trash/cloned/f",
                  "trash/moved/deep/f",
                  "trash/moved/new",
                  "trash/old/new",
                  "trash/slot/f");
        });
  }

  @Test
  void ruleWhosePrefixLeadsIntoASnapshotLeavesItAndLaterRulesRun() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("d/a", "e/.snapshots/ordinary");
          new Snapshots(bucket.client()).create(path("d"), "s");
          setRules(
              bucket, "", ON + "<Prefix>d/.snapshots/</Prefix>" + PAST, ON + "<Filter/>" + PAST);
          sweep(bucket);
          assertThat(bucket.keys("")).isEmpty();
          assertThat(bucket.store().find(NAME, "d/.snapshots/s/a")).isPresent();
        });
  }

  @Test
  void objectRewrittenDuringTheSweepsOfTwoGatewaysSurvives() throws Exception {
    TestBucket.run(
        bucket -> {
          setRules(
              bucket,
              "",
              ON + "<Filter><ObjectSizeLessThan>9</ObjectSizeLessThan></Filter>" + PAST);
          for (int round = 0; round < 14; round++) {
            String key = "k" + round;
            bucket.put(key, "stale");
            boolean moves = round % 2 == 0;
            Duration delay = Duration.ofMillis(2L * round);
            List<TestBucket.Use> running =
                List.of(
                    bucket.start(ExpiryTest::sweep),
                    bucket.start(ExpiryTest::sweep),
                    bucket.start(
                        writer -> {
                          writer.host().clock().sleep(delay);
                          if (moves) {
                            writer.put(key + "/a directory of the same name");
                          }
                          writer.store().put(NAME, key, new byte[9], Attributes.NONE, ALWAYS);
                        }));
            for (TestBucket.Use task : running) {
              task.run(bucket);
            }
            assertThat(bucket.store().require(NAME, key).file().size()).isEqualTo(9);
            assertThat(bucket.store().find(NAME, "stale")).isEmpty();
          }
        });
  }

  @Test
  void rulesDeleteOnlyWhatTheirAuthorMayAndStopWhenItIsRevoked() throws Exception {
    TestBucket.run(
        bucket -> {
          AccountBook accounts = addOwner(bucket);
          bucket.put("closed/x", "read-only/x", "top");
          bucket.own("closed", 0700, 0, 0);
          bucket.own("read-only", 0755, 0, 0);
          setRules(bucket, "ann", ON + "<Prefix>closed/</Prefix>" + PAST, ON + "<Filter/>" + PAST);
          sweep(bucket);
          assertThat(bucket.keys("")).containsExactly("closed/x", "read-only/x");

          accounts.revoke(Account.KindCase.USER, "ann");
          bucket.put("top");
          sweep(bucket);
          assertThat(bucket.keys("")).contains("top");
        });
  }

  /** Starts an upload that is three days old, and returns the path of its directory. */
  private static String oldUpload(TestBucket bucket, ObjectStore view, String key)
      throws IOException {
    String id = new Uploads(view).begin(NAME, key, Attributes.NONE, "");
    String directory = view.scratch() + "/" + NAME + "/" + id;
    long started = bucket.client().stat(directory).mtimeMs() - Duration.ofDays(3).toMillis();
    bucket.client().setattr(directory + "/upload", AttributeChange.NONE.withMtime(started));
    return directory;
  }

  private static boolean exists(TestBucket bucket, String path) throws IOException {
    return bucket.store().files().find(path).isPresent();
  }

  @Test
  void usersRuleAbortsItsOwnOldUploadsAndAnAdminsRuleEveryones() throws Exception {
    String abort =
        "<AbortIncompleteMultipartUpload><DaysAfterInitiation>%d</DaysAfterInitiation>"
            + "</AbortIncompleteMultipartUpload>";
    TestBucket.run(
        bucket -> {
          addOwner(bucket).addKey("KEY", "ann", "gateway");
          ObjectStore ann = new UserStores(bucket.store()).forUploads("ann");
          String due = oldUpload(bucket, ann, "tmp/x");
          String notYet = oldUpload(bucket, ann, "other");
          String roots = oldUpload(bucket, bucket.store(), "tmp/y");
          setRules(
              bucket,
              "ann",
              ON + "<Prefix>tmp/</Prefix>" + abort.formatted(2),
              ON + "<Filter/>" + abort.formatted(4));
          sweep(bucket);
          assertThat(exists(bucket, due)).isFalse();
          assertThat(exists(bucket, notYet)).isTrue();
          assertThat(exists(bucket, roots)).isTrue();

          setRules(bucket, "", ON + "<Filter/>" + abort.formatted(2));
          sweep(bucket);
          assertThat(exists(bucket, notYet)).isFalse();
          assertThat(exists(bucket, roots)).isFalse();
        });
  }

  @Test
  void sweeperSkipsBrokenRulesAndThoseOfARenamedBucket() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("x");
          setRules(bucket, "", ON + "<Filter/>" + PAST);
          bucket.client().rename(path(""), "/saved");
          bucket.client().mkdir("/a-broken", 0755);
          bucket.client().xattrs("/a-broken").set("trusted.s3.lifecycle", new byte[1]);
          bucket.client().mkdir(path(""), 0755);
          bucket.put("due");
          setRules(bucket, "", ON + "<Filter/>" + PAST);
          Lifecycles lifecycles = new Lifecycles(new BucketSettings(bucket.store()));
          try (Sweeper sweeper = new Sweeper(bucket.store(), lifecycles, Duration.ofDays(7))) {
            sweeper.expireAll();
          }
          assertThat(bucket.keys("")).isEmpty();
          assertThat(bucket.store().find("saved", "x")).isPresent();
        });
  }

  @Test
  void replacingTheRulesStopsARunningSweep() throws Exception {
    TestBucket.run(
        bucket -> {
          for (int i = 10; i < 30; i++) {
            bucket.put("k" + i);
          }
          setRules(bucket, "", ON + "<Filter/>" + PAST);
          TestBucket.Use sweeping = bucket.start(ExpiryTest::sweep);
          while (bucket.store().find(NAME, "k10").isPresent()) {
            bucket.host().clock().sleep(Duration.ofMillis(1));
          }
          setRules(bucket, "", ON + "<Prefix>other/</Prefix>" + PAST);
          sweeping.run(bucket);
          assertThat(bucket.keys("")).hasSizeGreaterThan(10);
        });
  }
}

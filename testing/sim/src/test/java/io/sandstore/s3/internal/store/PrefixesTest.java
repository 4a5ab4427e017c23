package io.sandstore.s3.internal.store;

import static io.sandstore.s3.internal.store.TestBucket.ALWAYS;
import static io.sandstore.s3.internal.store.TestBucket.NAME;
import static io.sandstore.s3.internal.store.TestBucket.path;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.NewFile;
import io.sandstore.client.Quotas;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Sharing, removal, folder markers and second names of directories. */
class PrefixesTest {

  private static final int ANN = 501;
  private static final int BOB = 502;
  private static final int LAB = 900;

  private static StoredObject mark(TestBucket bucket, String key, Attributes attributes)
      throws IOException {
    return bucket.store().put(NAME, key, new byte[0], attributes, ALWAYS);
  }

  private static void mkdir(TestBucket bucket, String name, int mode, int uid, int gid)
      throws IOException {
    bucket.client().mkdir(path(name), 0755);
    bucket.own(name, mode, uid, gid);
  }

  private static void deleteAll(TestBucket bucket, String prefix) throws IOException {
    for (String key : bucket.keys(prefix)) {
      bucket.delete(key);
    }
  }

  @Test
  void newPrefixIsWritableByExactlyThoseWhoMayWriteItsParentUnlessThatIsSticky() throws Exception {
    TestBucket.run(
        bucket -> {
          AccountBook accounts = new AccountBook(bucket.client());
          accounts.addGroup("lab", LAB);
          accounts.addUser(
              "ann",
              Account.User.newBuilder().setRole("user").setUid(ANN).setGid(ANN).addGroups("lab"));
          mkdir(bucket, "team", 02770, ANN, LAB);
          mkdir(bucket, "no-setgid", 0775, 0, LAB);
          mkdir(bucket, "outside-owner", 0770, 777, LAB);
          mkdir(bucket, "sticky", 01777, 0, 0);
          mkdir(bucket, "own", 0700, ANN, ANN);
          TestBucket ann = bucket.as(ANN, ANN, LAB);
          TestBucket bob = bucket.as(BOB, BOB, LAB);

          bob.put("team/p/q/x", "no-setgid/p/x", "outside-owner/p/x", "sticky/p/x");
          bucket.put("own/p/x");

          assertThat(bucket.access("team/p/q")).isEqualTo("2770 502:900");
          assertThat(bucket.access("no-setgid/p")).isEqualTo("775 502:900");
          assertThat(bucket.access("outside-owner/p")).isEqualTo("770 777:900");
          assertThat(bucket.access("sticky/p")).isEqualTo("700 502:502");
          assertThat(bucket.access("own/p")).isEqualTo("755 501:501");
          assertThat(bucket.access("team/p/q/x")).isEqualTo("644 502:900");
          ann.put("team/p/q/y", "no-setgid/p/y", "own/p/y");
          mark(ann, "sticky/", Attributes.NONE);
          ann.delete("team/p/q/x");
          assertThatThrownBy(() -> ann.delete("sticky/p/x")).isInstanceOf(PosixException.class);
          assertThatThrownBy(() -> bucket.as(503, BOB).put("no-setgid/p/z"))
              .isInstanceOf(PosixException.class);
        });
  }

  @Test
  void recursiveDeleteKeepsOnlyDirectoriesWithSettings() throws Exception {
    TestBucket.run(
        bucket -> {
          mkdir(bucket, "t", 0755, ANN, LAB);
          List<String> kept = new ArrayList<>(List.of("grant", "quota", "snapshot", "source"));
          for (String name : kept) {
            mkdir(bucket, "t/" + name, 0755, ANN, LAB);
          }
          mkdir(bucket, "t/private", 0750, ANN, LAB);
          mkdir(bucket, "t/read-only", 0555, ANN, LAB);
          mkdir(bucket, "t/home", 0755, BOB, LAB);
          mkdir(bucket, "t/group", 0775, ANN, LAB);
          mkdir(bucket, "t/setgid", 02755, ANN, LAB);
          mkdir(bucket, "t/world", 0777, ANN, ANN);
          kept.addAll(
              List.of(
                  "private/inner",
                  "of-root/closed",
                  "read-only",
                  "home",
                  "by-root",
                  "group",
                  "setgid",
                  "world"));
          mkdir(bucket, "t/plain", 0755, ANN, LAB);
          mkdir(bucket, "t/umask-002", 0775, ANN, ANN);
          mkdir(bucket, "t/by-root", 0755, 0, 0);
          mkdir(bucket, "t/private/inner", 0750, ANN, LAB);
          mkdir(bucket, "t/of-root", 0700, ANN, LAB);
          mkdir(bucket, "t/of-root/closed", 0700, 0, 0);
          AccountBook accounts = new AccountBook(bucket.client());
          Account.User.Builder user = Account.User.newBuilder().setRole("user").setUid(600);
          accounts.addUser("reader", user.addTrees(accounts.tree(path("t/grant"), false)));
          new Quotas(bucket.client()).setForDirectory(path("t/quota"), 1000, 1000);
          new Snapshots(bucket.client()).create(path("t/snapshot"), "s");
          new Workspaces(bucket.client()).clone(path("t/source"), path("t/clone"));
          kept.add("clone");
          for (String key : bucket.keys("")) {
            bucket.put(key + "x");
          }

          deleteAll(bucket, "t/");

          assertThat(bucket.keys(""))
              .containsExactlyInAnyOrderElementsOf(kept.stream().map(n -> "t/" + n + "/").toList());
        });
  }

  @Test
  void emptyingAPrefixTwiceChangesNobodysAccess() throws Exception {
    TestBucket.run(
        bucket -> {
          mkdir(bucket, "t", 02775, ANN, LAB);
          mkdir(bucket, "t/private", 0700, BOB, BOB);
          mkdir(bucket, "t/not-writable", 02755, ANN, LAB);
          mkdir(bucket, "t/other-group", 0775, BOB, BOB);
          mkdir(bucket, "t/inherited", 02775, BOB, LAB);
          mkdir(bucket, "tmp", 01777, 0, 0);
          mkdir(bucket, "tmp/not-sticky", 0777, ANN, 0);
          mkdir(bucket, "tmp/inherited", 01777, ANN, 0);

          deleteAll(bucket, "t");
          deleteAll(bucket, "t");

          assertThat(bucket.keys(""))
              .containsExactly(
                  "t/not-writable/", "t/other-group/", "t/private/", "tmp/not-sticky/");
        });
  }

  @Test
  void grantAndQuotaSurviveARecursiveDeleteThatNamesTheirEmptyDirectories() throws Exception {
    TestBucket.run(
        bucket -> {
          for (String name : List.of("t/grant", "t/quota", "t/plain")) {
            bucket.client().mkdirs(path(name));
          }
          AccountBook accounts = new AccountBook(bucket.client());
          Account.User.Builder user = Account.User.newBuilder().setRole("user").setUid(600);
          accounts.addUser("reader", user.addTrees(accounts.tree(path("t/grant"), false)));
          new Quotas(bucket.client()).setForDirectory(path("t/quota"), 1000, 1000);

          deleteAll(bucket, "t/");

          assertThat(bucket.keys("")).containsExactly("t/grant/", "t/quota/");
        });
  }

  @Test
  void quotaSurvivesADeleteInACloneAndAfterAMountEmptiedItsPrefix() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().mkdirs(path("src/limited"));
          bucket.put("src/limited/x", "prefix/x");
          Quotas quotas = new Quotas(bucket.client());
          quotas.setForDirectory(path("src/limited"), 1000, 1000);
          quotas.setForDirectory(path("prefix"), 1000, 1000);
          Workspaces workspaces = new Workspaces(bucket.client());
          workspaces.clone(path("src"), path("ws"));

          deleteAll(bucket, "ws/");
          workspaces.promote(path("ws"));
          bucket.client().unlink(path("prefix/x"));
          deleteAll(bucket, "prefix/");

          assertThat(bucket.tree()).containsExactly("prefix/", "src/", "src/limited/");
          assertThat(quotas.list()).hasSize(2);
        });
  }

  @Test
  void prefixThatAMountOrAMergeEmptiedIsAKey() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("src/merged/x", "src/unlinked/x");
          Workspaces workspaces = new Workspaces(bucket.client());
          workspaces.clone(path("src"), path("ws"));
          bucket.client().unlink(path("ws/merged/x"));
          bucket.client().unlink(path("src/unlinked/x"));
          workspaces.merge(path("ws"), path("src"), Optional.empty());
          assertThat(bucket.keys("src/")).containsExactly("src/merged/", "src/unlinked/");
        });
  }

  @Test
  void batchMemberIsRejectedWhileItsPlainNameHasAFile() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.put("a", "b/x");
          BatchWriter hidden = new BatchWriter(bucket.client());
          hidden.add(NewFile.of(path("c"), ByteBuffer.allocate(1)));
          hidden.add(NewFile.of(path(".s3o-a"), ByteBuffer.allocate(1)).unlessFileAt(path("a")));
          assertThatThrownBy(hidden::commit)
              .isInstanceOfSatisfying(
                  BatchWriter.RejectedException.class,
                  e -> assertThat(e.reason().errno()).isEqualTo(Errno.EEXIST));
          BatchWriter beside = new BatchWriter(bucket.client());
          beside.add(NewFile.of(path(".s3o-b"), ByteBuffer.allocate(1)).unlessFileAt(path("b")));
          beside.commit();
          assertThat(bucket.keys("")).containsExactly("a", "b", "b/x");
        });
  }

  @Test
  void rejectedPutRemovesNoDirectoryOfAMount() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.client().mkdir(path("out"), 0755);
          new Quotas(bucket.client()).setForDirectory(path(""), 1, Quotas.UNLIMITED);
          assertThatThrownBy(() -> bucket.put("out/new/x")).isInstanceOf(PosixException.class);
          assertThat(bucket.tree()).containsExactly("out/");
        });
  }

  @Test
  void markerKeepsItsMetadataAndOutlivesItsContents() throws Exception {
    TestBucket.run(
        bucket -> {
          Map<String, String> headers = Map.of("x-amz-meta-mtime", "1", "content-type", "a/b");
          mark(bucket, "d/", new Attributes(headers, Map.of(), Map.of("old", "tag")));
          bucket.put("d/x");
          ObjectStore store = bucket.store();
          store.setAttribute(store.require(NAME, "d/"), Attributes.TAGS, Map.of("k", "v"));
          assertThat(bucket.tree()).containsExactly("d/", "d/x");
          assertThat(bucket.keys("")).containsExactly("d/", "d/x");

          bucket.delete("d/x");
          assertThat(store.require(NAME, "d/").attributes().headers()).isEqualTo(headers);
          assertThat(store.require(NAME, "d/").attributes().tags()).isEqualTo(Map.of("k", "v"));

          bucket.put("d/"); // With contents, it needs a file.
          assertThat(bucket.read("d/")).isEqualTo("d/");
          assertThat(bucket.keys("")).containsExactly("d/");
          bucket.delete("d/");
          assertThat(bucket.tree()).isEmpty();
        });
  }

  @Test
  void markerIsPromotedAndRestoredWithItsDirectory() throws Exception {
    TestBucket.run(
        bucket -> {
          mark(bucket, "src/", Attributes.NONE);
          bucket.put("src/d/x");
          Workspaces workspaces = new Workspaces(bucket.client());
          workspaces.clone(path("src"), path("ws"));
          mark(bucket, "ws/d/", Attributes.NONE);
          workspaces.promote(path("ws"));
          assertThat(bucket.keys("")).containsExactly("src/", "src/d/", "src/d/x");

          Snapshots snapshots = new Snapshots(bucket.client());
          snapshots.create(path("src"), "s");
          deleteAll(bucket, "src/");
          snapshots.restore(path("src"), "s");
          assertThat(bucket.keys("")).containsExactly("src/", "src/d/", "src/d/x");
        });
  }

  @Test
  void oneExclusivePutOfAMarkerWins() throws Exception {
    TestBucket.run(
        bucket -> {
          AtomicInteger winners = new AtomicInteger();
          Conditions isNew = new Conditions("", "*", "", "");
          TestBucket.Use put =
              other -> {
                if (Errnos.of(S3Error.PRECONDITION_FAILED)
                    .tolerate(
                        () ->
                            other.store().put(NAME, "a/b/", new byte[0], Attributes.NONE, isNew))) {
                  winners.incrementAndGet();
                }
              };
          for (var end : List.of(bucket.start(put), bucket.start(put), bucket.start(put))) {
            end.run(bucket);
          }
          assertThat(winners).hasValue(1);
        });
  }

  @Test
  void objectIsAlwaysReadableWhileADirectoryTakesAndFreesItsName() throws Exception {
    TestBucket.run(
        bucket -> {
          bucket.store().put(NAME, "a", new byte[0], Attributes.NONE, ALWAYS);
          AtomicBoolean stop = new AtomicBoolean();
          List<TestBucket.Use> ends = new ArrayList<>();
          for (String key : List.of("a/1", "a/2/3")) {
            ends.add(
                bucket.start(
                    other -> {
                      while (!stop.get()) {
                        other.put(key);
                        other.delete(key);
                      }
                    }));
          }
          ends.add(
              bucket.start(
                  other -> {
                    while (!stop.get()) {
                      other.read("a");
                    }
                  }));
          for (int size = 1; size <= 100; size++) {
            bucket.store().put(NAME, "a", new byte[size], Attributes.NONE, ALWAYS);
            for (int read = 0; read < 3; read++) {
              assertThat(bucket.store().require(NAME, "a").file().size()).isEqualTo(size);
            }
          }
          stop.set(true);
          for (var end : ends) {
            end.run(bucket);
          }
          assertThat(bucket.tree()).containsExactly("a");
        });
  }

  @Test
  void namesThatEarlierReleasesLeftAreTidiedByTheNextWrite() throws Exception {
    TestBucket.run(
        bucket -> {
          String longName = "n".repeat(255);
          bucket.put("alone", "hidden", "linked", longName, longName + "/x");
          bucket.client().rename(path("alone"), path(".s3o-alone"));
          bucket.client().link(path("hidden"), path(".s3o-hidden"));
          bucket.client().unlink(path("hidden"));
          bucket.put("newer");
          bucket.client().rename(path("newer"), path("hidden"));
          bucket.client().link(path("linked"), path(".s3o-linked")); // An interrupted move.
          assertThat(bucket.read("alone")).isEqualTo("alone");
          assertThat(bucket.read("hidden")).isEqualTo("newer");

          bucket.put("alone", "hidden", "linked/x");
          bucket.delete("linked/x");
          bucket.delete(longName + "/x");

          assertThat(bucket.tree()).containsExactly("alone", "hidden", "linked", longName);
          assertThat(bucket.client().stat(path("linked")).links()).isEqualTo(1);
        });
  }
}

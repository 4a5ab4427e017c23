package io.sandstore.sim.trees;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.backup.Backup;
import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.BatchWriter;
import io.sandstore.client.ChangeFeed;
import io.sandstore.client.FileChange;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.namespace.FeatureLevel;
import io.sandstore.node.Build;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.AuditEvents;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.sim.backup.BackupIncrementalTest;
import io.sandstore.sim.backup.BackupTest;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Recursive deletes on both metadata engines and at the previous release's feature level. */
class TreeDeleteTest extends WriteBackFixture {
  private static final Duration DAY = Duration.ofDays(1);

  private int queries;
  private int mutations;

  /** Takes a profile or a feature level. */
  private void runOn(String kind, Action action) throws Exception {
    cluster =
        Character.isDigit(kind.charAt(0))
            ? new CalmCluster(
                Map.of(),
                new Build(
                    FeatureLevel.numbered(Integer.parseInt(kind)).orElseThrow(),
                    Duration.ofHours(1)))
            : new CalmCluster(Map.of("SANDSTORE_PROFILE", kind));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          other.mkdir("/d", 0777);
          action.run();
        });
  }

  /** Returns a confined user who has a session, and whose requests are counted. */
  private SandstoreClient user() throws Exception {
    new AccountBook(other).addUser("ann", Account.User.newBuilder().setRole("user").setUid(501));
    SandstoreClient ann =
        CalmCluster.client(
            cluster.begin(
                "ann", new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"))));
    ann.mkdirs("/d/t");
    cluster.observe(
        sent -> {
          if (sent.from().name.equals("ann")) {
            queries += sent.header().hasAsk() ? 1 : 0;
            mutations += sent.header().hasMutate() ? 1 : 0;
          }
        });
    return ann;
  }

  private List<String> fill(SandstoreClient owner, int directories, int files) throws IOException {
    List<String> paths = new ArrayList<>();
    for (int directory = 0; directory < directories; directory++) {
      owner.mkdirs("/d/t/" + directory);
      BatchWriter batch = new BatchWriter(owner);
      for (int file = 0; file < files; file++) {
        paths.add("/d/t/" + directory + "/" + file);
        batch.add(NewFile.of(paths.getLast(), new byte[1]));
      }
      batch.commit();
    }
    queries = 0;
    mutations = 0;
    return paths;
  }

  private void assertRejected(SandstoreClient caller, Errno errno) throws IOException {
    String before = new Workspaces(other).version("/d");
    assertThatThrownBy(() -> TreeRemoval.remove(caller, "/d/t"))
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
    assertThat(new Workspaces(other).version("/d")).isEqualTo(before);
  }

  private void assertRemoved(SandstoreClient caller) throws IOException {
    new TreeDelete(caller).remove("/d/t");
    assertThat(other.readdir("/d")).isEmpty();
  }

  private void chmod(String path, int mode) throws IOException {
    other.setattr(path, AttributeChange.NONE.withMode(mode));
  }

  @ParameterizedTest
  @CsvSource({"raft, 4, 2", "large, 4, 2", "12, 5, 1"})
  void usersTreeTakesFewRequestsAndFreesItsQuota(String kind, int queriesMax, int commits)
      throws Exception {
    runOn(
        kind,
        () -> {
          new Quotas(other).setForDirectory("/d", 600, Quotas.UNLIMITED);
          SandstoreClient ann = user();
          fill(ann, 20, 30);
          assertRemoved(ann);
          assertThat(queries).isLessThanOrEqualTo(queriesMax);
          assertThat(mutations).isEqualTo(commits);
          overwrite("/d/new", "x".repeat(600));
        });
  }

  @Test
  void treeAboveTheWalkLimitLeavesItsQuotaInSteps() throws Exception {
    runOn(
        "chain",
        () -> {
          new Quotas(other).setForDirectory("/d", 10_000, Quotas.UNLIMITED);
          SandstoreClient ann = user();
          fill(ann, 20, 500);
          assertRemoved(ann);
          assertThat(mutations).isBetween(20, 25);
          overwrite("/d/new", "x".repeat(10_000));
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "12"})
  void obstacleAtTheEndOfTheTreeLeavesEverything(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          SandstoreClient ann = user();
          fill(ann, 2, 2);
          for (int mode : List.of(0555, 0333, 0666)) {
            chmod("/d/t/1", mode);
            assertRejected(ann, Errno.EACCES);
          }
          chmod("/d/t/1", 0755);
          chmod("/d", 0755);
          assertRejected(ann, Errno.EACCES);
          chmod("/d", 0777);
          other.mkdirs("/d/t/z/theirs", 0755);
          chmod("/d/t/z", 01777);
          assertRejected(ann, Errno.EPERM);
          chmod("/d/t/z", 0777);
          new Snapshots(ann).create("/d/t/1", "s");
          assertRejected(ann, Errno.ENOTEMPTY);
          new Snapshots(ann).delete("/d/t/1", "s");
          String admins =
              new AutomaticSnapshots(other).take("/d/t/1", SnapshotPurpose.BEFORE_TOOL_CALL, DAY);
          if (!kind.equals("raft")) { // From feature level 13 it outlives the tree.
            assertRejected(ann, Errno.EPERM);
            new Snapshots(other).delete("/d/t/1", admins);
          }
          new AutomaticSnapshots(ann).take("/d/t/1", SnapshotPurpose.BEFORE_TOOL_CALL, DAY);
          assertRemoved(ann);
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"large", "raft"})
  void onlyAnAdminDeletesAnAdminsScheduleAndTheParentSavesTheTree(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          SandstoreClient ann = user();
          new Schedules(other).set("/d/t", DAY, DAY);
          overwrite("/d/t/late", "abc");
          assertRejected(ann, Errno.EPERM);
          assertThat(new Snapshots(other).list("/d")).isEmpty();
          assertRemoved(other);
          String saved = new Snapshots(other).list("/d").getLast().name();
          String late = "/late";
          assertThat(other.readAll(Snapshots.path("/d", saved) + late)).hasSize(3);
          assertThat(new Snapshots(other).list("/d")).hasSize(2);
          assertThat(new Schedules(other).list()).isEmpty();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"12", "raft"})
  void rootIsEmptiedAtAnyLevel(String kind) throws Exception {
    runOn(
        kind,
        () -> {
          other.mkdirs("/d/t/u");
          overwrite("/d/t/f", "x");
          overwrite("/f", "x");
          TreeRemoval.remove(other, "/");
          assertThat(other.readdir("/")).isEmpty();
        });
  }

  @Test
  void deleteDiscardAndRestoreEachReturnTheirWayBack() throws Exception {
    runOn(
        "raft",
        () -> {
          SandstoreClient ann = user();
          Snapshots snapshots = new Snapshots(ann);
          String file = fill(ann, 1, 1).getFirst();
          new Workspaces(ann).clone("/d/t", "/d/w");
          Undo discard = new Workspaces(ann).discard("/d/w", 0, Undo.Mode.SNAPSHOT).orElseThrow();
          Undo delete = TreeRemoval.remove(ann, "/d/t", Undo.Mode.SNAPSHOT).getFirst();
          assertThat(snapshots.restore("/d", delete.snapshot(), Undo.Mode.SNAPSHOT)).isEmpty();
          assertThat(other.readdir("/d")).hasSize(1);
          snapshots.restore(discard.directory(), discard.snapshot());
          assertThat(other.readAll("/d/w/0/0")).hasSize(1);

          overwrite(file, "later");
          Undo restore =
              snapshots.restore("/d", delete.snapshot(), Undo.Mode.SNAPSHOT).orElseThrow();
          assertThat(other.readAll(file)).hasSize(1);
          snapshots.restore(restore.directory(), restore.snapshot());
          assertThat(other.readAll(file)).hasSize(5);

          assertThat(TreeRemoval.remove(ann, "/d/t", Undo.Mode.NO_SNAPSHOT)).isEmpty();
          assertThat(snapshots.list("/d")).hasSize(2);
        });
  }

  @Test
  void fullAllowanceStopsADeleteAndNamesTheWayOut() throws Exception {
    runOn(
        "raft",
        () -> {
          new Quotas(other).setForDirectory("/d", Quotas.UNLIMITED, 4);
          SandstoreClient ann = user();
          assertThatThrownBy(
                  () -> {
                    for (int round = 0; round < 40; round++) {
                      fill(ann, 1, 1);
                      TreeRemoval.remove(ann, "/d/t");
                    }
                  })
              .hasMessageContainingAll("was not changed", "--no-snapshot");
          TreeRemoval.remove(ann, "/d/t", Undo.Mode.NO_SNAPSHOT);
          assertThat(other.readdir("/d")).isEmpty();
        });
  }

  @Test
  void namedFilesShareCommandsAndEachErrorIsReported() throws Exception {
    runOn(
        "raft",
        () -> {
          SandstoreClient ann = user();
          List<String> paths = fill(ann, 2, 300);
          paths.addAll(100, List.of("/d/missing", "/d/t"));
          List<Errno> errors = new ArrayList<>();
          new TreeDelete(ann).removeAll(paths, false, error -> errors.add(error.errno()));
          assertThat(errors).containsExactly(Errno.ENOENT, Errno.EISDIR);
          assertThat(mutations).isEqualTo(2);
          assertThat(other.readdir("/d/t/1")).isEmpty();
        });
  }

  @Test
  void runningBackupPreventsTheDeleteAndACompleteOneDoesNot() throws Exception {
    runOn(
        "raft",
        () -> {
          SandstoreClient ann = user();
          fill(ann, 1, 1);
          var settings =
              new Backup.Settings(
                  BackupTest.PARALLEL,
                  1 << 20,
                  false,
                  false,
                  InstantSource.fixed(Instant.ofEpochSecond(1_700_000_000)),
                  new Random(1));
          new Backup(other, new BackupTest.Place(), settings)
              .run(
                  "/d/t",
                  Set.of(Backup.Option.KEEP_SNAPSHOT),
                  BackupIncrementalTest.afterListing(() -> assertRejected(other, Errno.ENOTEMPTY)));
          assertThat(new Snapshots(other).list("/d/t")).hasSize(1);
          assertRemoved(ann);
        });
  }

  @Test
  void watchersAndTheAuditLogSeeTheTopGoAndOpenFilesSurvive() throws Exception {
    runOn(
        "raft",
        () -> {
          SandstoreClient ann = user();
          String path = fill(ann, 1, 1).getFirst();
          ChangeFeed above = other.watch("/d", true);
          ChangeFeed inside = other.watch("/d/t/0", false);
          try (AuditEvents audit = new AuditEvents("ann");
              SandFile open = other.open(path, Set.of(OpenFlag.O_RDONLY), 0)) {
            assertRemoved(ann);
            assertThat(audit.all()).hasSize(2).last().asString().startsWith("delete_tree [/d/t,");
            assertThat(above.next(LEASE)).extracting(FileChange::path).containsExactly("t");
            assertThatThrownBy(() -> inside.next(LEASE)).isInstanceOf(PosixException.class);
            sleep(90);
            assertThat(open.read(ByteBuffer.allocate(1), 0)).isOne();
          }
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void pendingWriteBackIsSavedAndTheCacheSeesTheDelete(boolean byTheWriter) throws Exception {
    run(
        () -> {
          new Schedules(other).set("/d", DAY, DAY);
          mount.mkdir("t", 0755);
          mount.mkdir("t/u", 0755);
          sync();
          mount.create("t/u/f", 0644, "abc");
          assertRemoved(byTheWriter ? client : other);
          assertThat(mount.list("")).isEmpty();
          sync();
          assertThat(warnings).isEmpty();
          String saved = new Snapshots(other).list("/d").getLast().name();
          assertThat(other.readAll(Snapshots.path("/d", saved) + "/u/f")).hasSize(3);
        });
  }

  @Test
  void snapshotsThatUndoAnEarlierDeleteGoOnlyOnRequest() throws Exception {
    runOn(
        "12",
        () -> {
          String file = fill(other, 1, 1).getFirst();
          new Schedules(other).set("/d/t/0", DAY, DAY);
          other.unlink(file);
          assertRejected(other, Errno.ENOTEMPTY);
          overwrite(file, "again");
          new Schedules(other).set("/d", DAY, DAY);
          TreeRemoval.remove(other, "/d/t/0");
          assertThat(new Snapshots(other).list("/d")).hasSize(2);
          assertRejected(other, Errno.ENOTEMPTY);
          other.mkdirs("/d/t/u");
          List<Errno> errors = new ArrayList<>();
          new TreeDelete(other, Protection.none(other))
              .removeAll(List.of("/d/t", "/d/t/u"), true, error -> errors.add(error.errno()));
          assertThat(errors).containsExactly(Errno.ENOENT);
          assertThat(other.readdir("/d")).isEmpty();
        });
  }
}

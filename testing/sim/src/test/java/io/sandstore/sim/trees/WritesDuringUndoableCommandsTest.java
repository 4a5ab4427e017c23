package io.sandstore.sim.trees;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.NamedEntry;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.namespace.WalkLimits;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimNetwork;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.trees.copy.Copier;
import io.sandstore.trees.copy.CopyOptions;
import io.sandstore.trees.copy.CopyPlan;
import io.sandstore.trees.copy.EntryFailures;
import io.sandstore.trees.history.Version;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Another client writes after a command has taken its undo snapshot. */
class WritesDuringUndoableCommandsTest extends WriteBackFixture {
  private static final int PART = 10;
  private static final int FILES = 6 * PART;

  private SimNetwork.Sent request;
  private boolean interrupted;

  /** Runs with files in /t/d that contain "old". */
  private void runWithTree(String profile, Action action) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          ClientConfig config =
              ClientConfig.of(CalmCluster.seeds()).withTimeout(Duration.ofSeconds(30));
          client = new SandstoreClient(host, config);
          other = new SandstoreClient(cluster.begin("other"), config);
          fill("/t/d", "old");
          sleep(1); // Every node has applied the earlier commands.
          cluster.inspections().forEach(node -> WalkLimits.set(node.namespace(), 4 * PART));
          action.run();
        });
  }

  private void fill(String directory, String text) throws IOException {
    other.mkdirs(directory);
    BatchWriter batch = new BatchWriter(other);
    for (int i = 0; i < FILES; i++) {
      batch.add(NewFile.of("%s/%02d".formatted(directory, i), text.getBytes(UTF_8)));
    }
    batch.commit();
  }

  private void append(String path, String text) throws IOException {
    try (SandFile file = other.open(path, Set.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)), other.stat(path).size());
    }
  }

  private List<String> names(String directory) throws IOException {
    return other.readdir(directory).stream().map(entry -> entry.name()).toList();
  }

  /** Runs an action between the response to the client's first such request and its next one. */
  private void after(Predicate<Header> selected, Action meanwhile) {
    request = null;
    interrupted = false;
    cluster.observe(
        sent -> {
          if (request == null) {
            request =
                sent.from().name.equals("client") && selected.test(sent.header()) ? sent : null;
          } else if (!interrupted
              && sent.to().name.equals("client")
              && sent.connection().equals(request.connection())
              && sent.header().getId() == request.header().getId()) {
            interrupted = true;
            cluster.cutOff("client", cluster.names());
            host.threads().start("writer", () -> healAfter(meanwhile));
          }
        });
  }

  private void healAfter(Action action) {
    try {
      action.run();
    } catch (Exception e) {
      throw new AssertionError(e);
    }
    cluster.heal();
  }

  private void afterFirstPart(Action meanwhile) throws InterruptedException {
    sleep(120); // Until deleted files are reaped, a part is postponed.
    after(header -> header.getMutate().getCommand().getRestoreSnapshot().hasAfter(), meanwhile);
  }

  private void restore() throws IOException {
    new Snapshots(client).restore("/t", "s");
  }

  private static void assertKeeps(Action command, String paths) {
    assertThatThrownBy(command::run)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EEXIST))
        .hasMessageContaining("kept " + paths + ";");
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void restoreInPartsKeepsAndListsLaterWritesAndARerunSavesThem(String profile) throws Exception {
    runWithTree(
        profile,
        () -> {
          new Snapshots(client).create("/t", "s");
          fill("/t/d", "bad");
          other.mkdirs("/t/x/y");
          overwrite("/t/x/y/log", "one");
          overwrite("/t/z", "surplus");
          overwrite("/outside", "moved in");
          afterFirstPart(
              () -> {
                overwrite("/t/d/50", "new");
                append("/t/d/51", "+");
                other.xattrs("/t/d/52").set("user.note", new byte[] {1});
                overwrite("/t/d/created", "new");
                other.rename("/outside", "/t/d/moved");
                append("/t/x/y/log", "two");
              });
          assertKeeps(this::restore, "d/50, d/51, d/52, d/created, d/moved, x");
          assertThat(text("/t/d/50")).isEqualTo("new");
          assertThat(text("/t/d/51")).isEqualTo("bad+");
          assertThat(text("/t/x/y/log")).isEqualTo("onetwo");
          assertThat(text("/t/d/59")).isEqualTo("old");
          assertThat(names("/t")).containsExactly("d", "x");
          assertThat(new Snapshots(client).list("/t")).hasSize(2);

          Undo undo = new Snapshots(client).restore("/t", "s", Undo.Mode.SNAPSHOT).orElseThrow();
          assertThat(text("/t/d/50")).isEqualTo("old");
          assertThat(text(Snapshots.path("/t", undo.snapshot()) + "/d/50")).isEqualTo("new");
        });
  }

  @Test
  void restoreOfARemovedDirectoryKeepsLaterWritesWithoutAnUndoSnapshot() throws Exception {
    runWithTree(
        "raft",
        () -> {
          Undo removal = TreeRemoval.remove(client, "/t/d", Undo.Mode.SNAPSHOT).getFirst();
          afterFirstPart(() -> overwrite("/t/d/50", "new"));
          assertKeeps(() -> new Snapshots(client).restore("/t", removal.snapshot()), "d/50");
          assertThat(text("/t/d/50")).isEqualTo("new");
          assertThat(names("/t/d")).hasSize(FILES);
        });
  }

  /** More directories are kept than a part has entries, so a part ends at one of them. */
  @Test
  void partThatEndsAtAKeptDirectoryLeavesItsContents() throws Exception {
    runWithTree(
        "raft",
        () -> {
          for (int i = 10; i < 35; i++) {
            other.mkdirs("/t/e" + i);
            overwrite("/t/e" + i + "/f", "old");
          }
          new Snapshots(client).create("/t", "s");
          fill("/t/d", "bad");
          for (int i = 10; i < 35; i++) {
            overwrite("/t/e" + i + "/f", "bad");
          }
          afterFirstPart(
              () -> {
                for (int i = 10; i < 35; i++) {
                  other.xattrs("/t/e" + i).set("user.note", new byte[] {1});
                }
              });
          assertThatThrownBy(this::restore).hasMessageContaining("e29 and 5 more;");
          for (int i = 10; i < 35; i++) {
            assertThat(text("/t/e" + i + "/f")).isEqualTo("bad");
          }
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void earlierPartsOfARestoreDoNotCountAsWrites(String profile) throws Exception {
    runWithTree(
        profile,
        () -> {
          other.mkdirs("/t/b");
          overwrite("/t/b/f", "renamed");
          other.link("/t/b/f", "/t/w");
          new Snapshots(client).create("/t", "s");
          fill("/t/d", "bad");
          other.rename("/t/b", "/t/y");
          other.mkdirs("/t/a");
          other.mkdirs("/t/z/deep");
          other.link("/t/d/00", "/t/z/deep/link");
          other.link("/t/d/59", "/t/a/link");
          afterFirstPart(() -> {});
          restore();
          assertThat(interrupted).isTrue();
          assertThat(names("/t")).containsExactly("b", "d", "w");
          assertThat(text("/t/d/59")).isEqualTo("old");
          assertThat(other.stat("/t/w").inode()).isEqualTo(other.stat("/t/b/f").inode());
        });
  }

  private void afterSnapshot(Action meanwhile) {
    after(header -> header.getMutate().getCommand().hasCreateSnapshot(), meanwhile);
  }

  private void writeInto(String directory) throws IOException {
    overwrite(directory + "/07", "new");
    overwrite(directory + "/created", "new");
  }

  /** Also checks the printed command, which finds the snapshot by its time. */
  private void assertBringsBackTheWrites(Undo undo) throws Exception {
    assertThat(names("/t")).doesNotContain(undo.path().substring("/t/".length()));
    assertThat(Version.all(client, undo.path()))
        .extracting(Version::time)
        .containsExactly(undo.time());
    sleep(120);
    new Snapshots(client).restore(undo.directory(), undo.snapshot());
    assertThat(text(undo.path() + "/07")).isEqualTo("new");
    assertThat(text(undo.path() + "/created")).isEqualTo("new");
    assertThat(text(undo.path() + "/08")).isEqualTo("old");
  }

  /** The tree is detached under the low limit, and removed entry by entry under the high one. */
  @ParameterizedTest
  @CsvSource({"raft, 40", "large, 40", "raft, 100000", "large, 100000"})
  void deleteInOneCommandSavesLaterWrites(String profile, int walkLimit) throws Exception {
    runWithTree(
        profile,
        () -> {
          cluster.inspections().forEach(node -> WalkLimits.set(node.namespace(), walkLimit));
          afterSnapshot(() -> writeInto("/t/d"));
          assertBringsBackTheWrites(
              TreeRemoval.remove(client, "/t/d", Undo.Mode.SNAPSHOT).getFirst());
        });
  }

  @Test
  void discardSavesLaterWrites() throws Exception {
    runWithTree(
        "raft",
        () -> {
          new Workspaces(client).clone("/t/d", "/t/w");
          afterSnapshot(() -> writeInto("/t/w"));
          assertBringsBackTheWrites(
              new Workspaces(client).discard("/t/w", 0, Undo.Mode.SNAPSHOT).orElseThrow());
        });
  }

  @Test
  void deleteSavesADirectoryThatWasEmptyAtItsCheck() throws Exception {
    runWithTree(
        "raft",
        () -> {
          client.mkdirs("/t/e");
          after(
              header -> header.getAsk().getQuery().hasCheckDeletion(),
              () -> overwrite("/t/e/f", "new"));
          List<Undo> undos = TreeRemoval.remove(client, "/t/e", Undo.Mode.SNAPSHOT);
          assertThat(undos).hasSize(1);
          assertThat(text(Snapshots.path("/t", undos.getFirst().snapshot()) + "/f"))
              .isEqualTo("new");
          assertThat(names("/t")).containsExactly("d");
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void deleteInStepsKeepsAndListsLaterWrites(String profile) throws Exception {
    runWithTree(
        profile,
        () -> {
          new Quotas(other).setForDirectory("/t", 1 << 20, Quotas.UNLIMITED);
          other.link("/t/d/00", "/t/d/link");
          afterSnapshot(() -> writeInto("/t/d"));
          assertKeeps(() -> TreeRemoval.remove(client, "/t/d"), "/t/d/07, /t/d/created");
          assertThat(names("/t/d")).containsExactly("07", "created");
          TreeRemoval.remove(client, "/t/d");
          assertThat(names("/t")).isEmpty();
        });
  }

  @Test
  void deleteUnderASnapshotOfTheParentKeepsWrittenAndReplacedFiles() throws Exception {
    runWithTree(
        "raft",
        () -> {
          List<String> paths = List.of("/t/a", "/t/b", "/t/c", "/t/d");
          for (String file : paths.subList(0, 3)) {
            overwrite(file, "old");
          }
          afterSnapshot(
              () -> {
                overwrite("/t/a", "new");
                overwrite("/next", "new");
                other.rename("/next", "/t/b");
                writeInto("/t/d");
              });
          List<Errno> errors = new ArrayList<>();
          new TreeDelete(client).removeAll(paths, true, error -> errors.add(error.errno()));
          assertThat(errors).containsExactly(Errno.EEXIST, Errno.EEXIST, Errno.EEXIST);
          assertThat(names("/t")).containsExactly("a", "b", "d");
          assertThat(names("/t/d")).containsExactly("07", "created");
        });
  }

  @Test
  void earlierRemovalsOfADeleteDoNotCountAsWrites() throws Exception {
    runWithTree(
        "raft",
        () -> {
          other.mkdirs("/t/d/inner");
          other.link("/t/d/00", "/t/d/inner/link");
          Protection protection = new Protection(client);
          List<PosixException> errors = new ArrayList<>();
          new TreeDelete(client, protection)
              .removeAll(List.of("/t/d/inner", "/t/d"), true, errors::add);
          assertThat(errors).isEmpty();
          String outer = Snapshots.path("/t", protection.undos().getLast().snapshot());
          assertThat(text(outer + "/inner/link")).isEqualTo("old");
        });
  }

  @Test
  void syncKeepsTheSurplusFilesThatAreWrittenAfterItsSnapshot() throws Exception {
    runWithTree(
        "raft",
        () -> {
          other.mkdirs("/source");
          overwrite("/source/copied", "new");
          overwrite("/t/a", "old");
          other.link("/t/d/00", "/t/b");
          afterSnapshot(
              () -> {
                overwrite("/t/a", "new");
                writeInto("/t/d");
              });
          EntryFailures failures = new EntryFailures(_ -> {});
          CopyOptions options = new CopyOptions(CopyOptions.Way.SYNC).delete(true);
          Copier copier = new Copier(client, Copier.Direction.WITHIN, options, _ -> {}, failures);
          try (CopyPlan plan = new CopyPlan()) {
            copier.plan(plan, "/source", "/t", true);
            copier.run(plan);
          }
          assertThat(names("/t")).containsExactly("a", "copied", "d");
          assertThat(names("/t/d")).containsExactly("07", "created");
          assertThat(failures.count()).isEqualTo(2);
        });
  }

  /** A client that writes back would otherwise complete the unlinks in its cache. */
  @Test
  void deleteByAClientThatWritesBackKeepsLaterWrites() throws Exception {
    run(
        () -> {
          mount.create("a", 0644, "old");
          mount.create("b", 0644, "old");
          sync();
          long savedIn = new Protection(client).before("/d", "/d");
          overwrite("/d/a", "new");
          mount.list("");
          StepBatch steps = new StepBatch(client.parts());
          List<Errno> errors = new ArrayList<>();
          for (String path : List.of("/d/a", "/d/b")) {
            NamedEntry file = NamedEntry.find(client.parts(), path);
            new TreeDelete(client).remove(file, savedIn, steps, e -> errors.add(e.errno()));
          }
          steps.flush();
          sync();
          assertThat(errors).containsExactly(Errno.EEXIST);
          assertThat(names("/d")).containsExactly("a");
        });
  }
}

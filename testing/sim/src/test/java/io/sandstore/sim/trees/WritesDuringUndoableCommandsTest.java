package io.sandstore.sim.trees;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.BatchWriter;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.NewFile;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import io.sandstore.namespace.WalkLimits;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimNetwork;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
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
}

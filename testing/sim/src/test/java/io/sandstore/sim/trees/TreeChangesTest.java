package io.sandstore.sim.trees;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.AtomicFile;
import io.sandstore.client.internal.tree.StepBatch;
import io.sandstore.client.internal.tree.StepBatch.Target;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.SimNetwork;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Batches of steps and atomic file writes, on both metadata engines and at old feature levels. */
class TreeChangesTest {
  private static final StepBatch.Result REQUIRED = StepBatch.orFail("step");
  private static final byte[] BYTES = {1, 2, 3};

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient client;
  private SandstoreClient other;
  private StepBatch batch;
  private Target top;
  private int commands;
  private int steps;
  private boolean losesNextOutcome;

  private interface Action {
    void run() throws Exception;
  }

  private void run(String kind, Action action) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", kind));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          client = CalmCluster.client(cluster.begin("writer"));
          client.mkdir("/d", 0777);
          top = StepBatch.existing(client.stat("/d").inode());
          batch = new StepBatch(client.parts());
          cluster.observe(this::observe);
          action.run();
        });
  }

  private void observe(SimNetwork.Sent sent) {
    commands += sent.from().name.equals("writer") && sent.header().hasMutate() ? 1 : 0;
    if (sent.from().name.equals("writer")) {
      steps += sent.header().getMutate().getCommand().getCompound().getStepsCount();
    }
    if (losesNextOutcome && sent.header().getMutate().getCommand().hasCompound()) {
      losesNextOutcome = false;
      cluster.cutOff("writer", cluster.names());
    }
  }

  private List<String> names() throws IOException {
    return other.readdir("/d").stream().map(DirectoryPage.Entry::name).toList();
  }

  private void removeContents() throws IOException {
    TreeWalk walk = TreeWalk.of(client.parts(), "/d").revisitDirectories();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (entry.depth() > 0 && entry.leaving() == entry.stat().isDirectory()) {
        batch.remove(entry, 0, REQUIRED);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void nestedStepsTakeOneCommandPer512(String kind) throws Exception {
    run(
        kind,
        () -> {
          Target inner = top;
          for (int i = 0; i < 768; i++) {
            inner = batch.mkdir(batch.mkdir(top, "a" + i, 0755, REQUIRED), "b", 0755, REQUIRED);
            batch.setattr(
                batch.symlink(inner, "link", "..", REQUIRED),
                AttributeChange.NONE.withUid(i),
                REQUIRED);
          }
          batch.flush();
          assertThat(commands).as("six batches and two reservations").isEqualTo(8);
          assertThat(other.directory(inner.inode()).lstat("link").uid()).isEqualTo(767);

          removeContents();
          batch.flush();
          assertThat(commands).isEqualTo(8 + 5);
          assertThat(names()).isEmpty();
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void rejectedStepsFailOnlyThoseThatDependOnThem(String kind) throws Exception {
    run(
        kind,
        () -> {
          other.symlink("/", "/d/link");
          other.mkdir("/d/old", 0755);
          List<Errno> errors = new ArrayList<>();
          StepBatch.Result record = cause -> errors.add(cause.errno());
          for (String name : List.of("a", "link", "x".repeat(300), "old", "z")) {
            batch.mkdir(batch.mkdir(top, name, 0755, record), "inner", 0755, record);
          }
          batch.symlink(top, "link", "/", record);
          batch.symlink(top, "link", "/elsewhere", record);
          batch.unlink(top.inode(), "gone", 999, 0, record);
          batch.flush();

          assertThat(errors)
              .containsExactly(
                  Errno.EEXIST, Errno.ENOENT, Errno.ENAMETOOLONG, Errno.ENOENT, Errno.EEXIST);
          for (String name : List.of("a", "old", "z")) {
            assertThat(other.readdir("/d/" + name)).hasSize(1);
          }
        });
  }

  @Test
  void stepsThatAreInPlaceDoNotEachResendTheWholeBatch() throws Exception {
    run(
        "raft",
        () -> {
          for (int i = 0; i < 200; i++) {
            batch.mkdir(top, "same", 0755, REQUIRED);
          }
          batch.flush();
          assertThat(steps).isLessThan(10 * 200);
        });
  }

  @Test
  void longStepsAreSplitAndAReplacedNameIsNotRemoved() throws Exception {
    run(
        "raft",
        () -> {
          for (int i = 0; i < 100; i++) {
            batch.symlink(top, "l" + i, "x".repeat(4000), REQUIRED);
          }
          batch.flush();
          assertThat(commands).isEqualTo(4);

          removeContents();
          new AtomicFile(other, "/d/l50").write(BYTES);
          assertThatThrownBy(batch::flush).hasMessageContaining("changed by another client");
          batch.flush();
          assertThat(names()).containsExactly("l50");
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 200})
  void flushIsRepeatableAfterALostOutcome(int outageSeconds) throws Exception {
    run(
        "raft",
        () -> {
          Target inner = batch.mkdir(batch.mkdir(top, "a", 0755, REQUIRED), "b", 0755, REQUIRED);
          batch.symlink(inner, "link", "target", REQUIRED);
          loseOutcome(outageSeconds);
          assertThat(names()).containsExactly("a");
          batch.mkdir(batch.mkdir(inner, "c", 0755, REQUIRED), "d", 0755, REQUIRED);
          batch.flush();
          assertThat(inner.inode()).isEqualTo(other.stat("/d/a/b").inode());
          assertThat(other.readdir("/d/a/b/c")).hasSize(1);

          removeContents();
          loseOutcome(outageSeconds);
          batch.flush();
          assertThat(names()).isEmpty();
        });
  }

  private void loseOutcome(int outageSeconds) throws InterruptedException {
    losesNextOutcome = true;
    assertThatThrownBy(batch::flush)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ETIMEDOUT));
    host.clock().sleep(Duration.ofSeconds(outageSeconds));
    cluster.heal();
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "large"})
  void fileIsReplacedAtomicallyAndKeepsItsPermissions(String kind) throws Exception {
    run(
        kind,
        () -> {
          new AtomicFile(client, "/d/f").exclusive().write(BYTES);
          assertThat(commands).isEqualTo(1);
          FileStat old = other.setattr("/d/f", AttributeChange.NONE.withOwner(7, 8).withMode(0640));
          AtomicFile.Content broken =
              file -> {
                file.write(ByteBuffer.allocate(9));
                file.fsync();
                assertThat(names()).hasSize(1);
                throw new IOException("source failed");
              };
          assertThatThrownBy(() -> new AtomicFile(client, "/d/f").write(broken))
              .hasMessage("source failed");
          assertThatThrownBy(() -> new AtomicFile(client, "/d/f").exclusive().write(new byte[9]))
              .isInstanceOfSatisfying(
                  PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EEXIST));
          assertThat(other.readAll("/d/f")).isEqualTo(BYTES);

          for (int size : List.of(5, 200_000)) {
            new AtomicFile(client, "/d/f").replacing(old).write(new byte[size]);
            assertThat(other.stat("/d/f"))
                .extracting(FileStat::uid, FileStat::gid, FileStat::mode, FileStat::size)
                .containsExactly(7, 8, 0640, (long) size);
          }
          AttributeChange exact = AttributeChange.NONE.withMode(0444).withMtime(1000);
          assertThat(new AtomicFile(client, "/d/f").replacing(old).attributes(exact).write(BYTES))
              .extracting(FileStat::uid, FileStat::mode, FileStat::mtimeMs)
              .containsExactly(7, 0444, 1000L);
          assertThat(names()).containsExactly("f");
        });
  }
}

package io.sandstore.sim.blocks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;

import io.sandstore.client.AccountBook;
import io.sandstore.client.Identity;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.node.Inspection;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.component.FaultyCodec;
import io.sandstore.trees.check.CheckReport;
import io.sandstore.trees.check.CheckReport.Finding;
import io.sandstore.trees.check.CheckReport.Severity;
import io.sandstore.trees.check.Diagnostics;
import io.sandstore.wire.Account;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Location;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.UserGrant;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks of a whole cluster. {@code MetadataScanTest} has the kinds of wrong metadata. */
@Tag("slow")
class FsckTest {
  /** Two blocks, the first of 65,536 bytes. */
  private static final int LARGE = 100_000;

  private static final String LAST = "sandstore-2";

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient admin;

  private interface Action {
    void run() throws Exception;
  }

  /** Without a scrubber, only fsck finds the damage. */
  private void run(Action action) throws Exception {
    run(Map.of("SANDSTORE_SCRUB_MS", "1000000"), action);
  }

  private void run(Map<String, String> settings, Action action) throws Exception {
    cluster = new CalmCluster(settings);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          admin = CalmCluster.client(host);
          admin.mkdirs("/d/sub", 0755);
          action.run();
        });
  }

  private void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  private void write(String path, int bytes) throws IOException {
    Set<OpenFlag> flags = Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_TRUNC);
    try (SandFile file = admin.open(path, flags, 0640)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  private List<Extent> extents(SandstoreClient client, String path) throws IOException {
    List<Extent> all = new ArrayList<>();
    new Diagnostics(client).extents(path, all::add);
    return all;
  }

  /** Returns the path on each disk of a file's first block, once all replicas are stored. */
  private String blockFile(String path) throws Exception {
    sleep(2);
    long block = extents(admin, path).getFirst().getBlock();
    return "blocks/%02x/%016x".formatted(block & 0xff, block);
  }

  private void lose(String path) throws Exception {
    String file = blockFile(path);
    cluster.names().forEach(name -> cluster.disk(name).lose(file));
  }

  private CheckReport check(String path, boolean read) throws IOException {
    return new Diagnostics(admin)
        .check(new Diagnostics.Options(path, true, read, 3), (_, _, _) -> {});
  }

  @Test
  void badReplicasAreFoundAndRepaired() throws Exception {
    run(
        () -> {
          write("/d/missing", LARGE);
          write("/d/corrupt", LARGE);
          new Workspaces(admin).clone("/d", "/clone");
          assertThat(check("/", true))
              .extracting(CheckReport::blocks, CheckReport::bytes)
              .containsExactly(4L, 2L * LARGE);
          cluster.disk("sandstore-1").lose(blockFile("/d/missing"));
          cluster.disk(LAST).ruin(blockFile("/d/corrupt"));

          assertThat(check("/", false).findings())
              .extracting(Finding::severity, Finding::code, Finding::nodes)
              .containsExactly(
                  tuple(Severity.DEGRADED, "missing-replicas", List.of("sandstore-1")));
          sleep(2);
          assertThat(check("/", true).findings())
              .extracting(Finding::code, Finding::nodes)
              .containsExactly(tuple("corrupt-replicas", List.of(LAST)));
          sleep(2);
          assertThat(check("/", true).findings()).isEmpty();
        });
  }

  @Test
  void blocksThatTheCodecCannotDecodeAreReportedAndNotGivenUp(@TempDir Path directory)
      throws Exception {
    String profile = "log = raft\nblocks = files\ncodec = faulty\ncodec.fault = new-jar";
    run(
        Map.of("SANDSTORE_PROFILE", Files.writeString(directory.resolve("a.conf"), profile) + ""),
        () -> {
          write("/d/file", LARGE);
          sleep(2);
          FaultyCodec.JAR_REPLACED.set(true);
          try {
            assertThat(check("/", true).findings())
                .extracting(Finding::code, Finding::path)
                .contains(tuple("unavailable", "/d/file"), tuple("unverified-replicas", ""));
            sleep(10);
          } finally {
            FaultyCodec.JAR_REPLACED.set(false);
          }
          assertThat(check("/", true).findings()).isEmpty();
        });
  }

  @Test
  void lostDataIsNamedByPathInFilesClonesAndSnapshots() throws Exception {
    run(
        () -> {
          write("/d/sub/live", LARGE);
          write("/d/old", LARGE);
          write("/d/fine", LARGE);
          new Workspaces(admin).clone("/d/sub", "/clone");
          new Snapshots(admin).create("/d", "s");
          write("/d/old", 10);
          lose("/d/sub/live");
          lose("/d/.snapshots/s/old");

          // The second time, the cluster has recorded the loss.
          for (int round = 0; round < 2; round++) {
            assertThat(check("/", false).findings())
                .allMatch(found -> found.code().equals(CheckReport.LOST_DATA))
                .allMatch(found -> found.message().startsWith("65536 bytes"))
                .map(Finding::path)
                .containsExactly("/clone/live", "/d/.snapshots/s/old", "/d/sub/live");
            sleep(30);
          }
          assertThat(check("/d", true).findings())
              .map(Finding::path)
              .containsExactly("/d/sub/live");
          assertThat(check("/d/fine", true).findings()).isEmpty();
          Diagnostics.Verifier verifier = new Diagnostics(admin).verifier();
          assertThat(verifier.isIntact("/d/.snapshots/s/old")).isFalse();
          assertThat(verifier.isIntact("/d/.snapshots/s/fine")).isTrue();

          admin.unlink("/clone/live");
          admin.unlink("/d/sub/live");
          assertThat(check("/", false).findings())
              .filteredOn(found -> found.severity() == Severity.DAMAGE)
              .map(Finding::path)
              .containsExactly("/d/.snapshots/s/old", "/d/.snapshots/s/sub/live");
          new Snapshots(admin).delete("/d", "s");
          assertThat(check("/", true).has(Severity.DAMAGE)).isFalse();
        });
  }

  @Test
  void filesBeyondTheLimitAreCountedAndNamesAreFoundInLargeDirectories() throws Exception {
    run(
        () -> {
          write("/d/sub/0", LARGE);
          write("/d/z", LARGE);
          for (int i = 0; i < 2100; i++) {
            admin.link("/d/sub/0", "/d/" + i);
          }
          for (int i = 0; i < 4; i++) {
            write("/more" + i, LARGE);
            lose("/more" + i);
          }
          lose("/d/z");

          List<Finding> found = check("/", false).findings();

          assertThat(found).map(Finding::path).containsExactly("/d/z", "/more0", "/more1", "");
          assertThat(found.getLast().message()).endsWith(": 2");
          assertThat(check("/d", false).findings()).map(Finding::path).containsExactly("/d/z");
        });
  }

  @Test
  void nodeWithOtherMetadataIsNamed() throws Exception {
    run(
        () -> {
          sleep(1);
          Inspection node = cluster.inspect(LAST);
          var chmod = SetAttributes.newBuilder().setLocation(Location.newBuilder().setPath("/d"));
          Command stray = Command.newBuilder().setSetAttributes(chmod.setMode(0700)).build();
          long now = node.namespace().dateMs();
          node.namespace()
              .apply(
                  node.appliedIndex(),
                  Batch.newBuilder().setTimeMs(now).setElapsedMs(0).addCommands(stray).build());

          assertThat(check("/", false).findings())
              .singleElement()
              .satisfies(
                  found -> {
                    assertThat(found.code()).isEqualTo("nodes-disagree");
                    assertThat(found.nodes()).containsExactly(LAST);
                    assertThat(found.message()).contains("sandstore-0, sandstore-1 in: inodes");
                    assertThat(found.remedy()).startsWith("replace the node");
                  });
        });
  }

  @Test
  void stoppedNodeMakesTheCheckIncompleteButItsBlocksAreNotLost() throws Exception {
    run(
        () -> {
          write("/d/f", LARGE);
          String file = blockFile("/d/f");
          cluster.kill(LAST);
          write("/d/new", LARGE);
          cluster.disk("sandstore-0").lose(file);
          cluster.disk("sandstore-1").lose(file);

          assertThat(check("/", true).findings())
              .extracting(Finding::severity, Finding::code, Finding::path, Finding::nodes)
              .containsExactly(
                  tuple(Severity.INCOMPLETE, "node-not-checked", "", List.of(LAST)),
                  tuple(Severity.INCOMPLETE, "unavailable", "/d/f", List.of()),
                  tuple(Severity.NOTICE, "under-replicated", "", List.of()));
        });
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  @Tag("long")
  @Tag("scenarios")
  void busyClusterHasNoFindings(String profile) throws Exception {
    run(
        Map.of("SANDSTORE_PROFILE", profile),
        () -> {
          for (int i = 0; i < 100; i++) {
            write("/d/sub/" + i, 10);
          }
          for (int i = 0; i < 11; i++) {
            new Workspaces(admin).clone("/d/sub", "/d/" + i);
          }
          if (!profile.equals("chain")) {
            cluster.slowForces(LAST, Duration.ofMillis(100));
          }
          List<CompletableFuture<Boolean>> loads =
              List.of(
                  Waits.start(host, "files", this::changeFiles),
                  Waits.start(host, "trees", this::changeTrees));
          int checks = 0;
          for (; !loads.stream().allMatch(CompletableFuture::isDone); checks++) {
            assertThat(check(checks % 3 == 2 ? "/d" : "/", checks % 2 == 0).findings())
                .allMatch(found -> found.code().equals("under-replicated"));
          }
          loads.forEach(CompletableFuture::join);
          assertThat(checks).isGreaterThan(2);
        });
  }

  private boolean changeFiles() throws IOException {
    for (int i = 0; i < 60; i++) {
      write("/d/new", i % 2 == 0 ? LARGE : 100);
      admin.truncate("/d/new", 50);
      admin.rename("/d/new", "/d/renamed" + i % 3);
    }
    return true;
  }

  private boolean changeTrees() throws IOException {
    for (int i = 0; i < 3; i++) {
      new Snapshots(admin).create("/d", "s");
      new Workspaces(admin).clone("/d", "/w");
      new Quotas(admin).setForDirectory("/w", 1L << 40, 0);
      new Workspaces(admin).discard("/w");
      new Snapshots(admin).delete("/d", "s");
    }
    return true;
  }

  @Test
  void userMayNotCheckAndSeesOnlyItsOwnGrantAndFiles() throws Exception {
    run(
        () -> {
          admin.mkdir("/other", 0755);
          write("/d/sub/secret", 10);
          addUser("ann", grant("/d", true), grant("/d/sub", false));
          addUser("bob", grant("/", true));
          addUser("eve", grant("/other", true));
          Proof proof = new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"));
          SandstoreClient ann = CalmCluster.client(cluster.begin("ann", proof));

          assertThat(new Diagnostics(admin).grants("/d/sub/secret"))
              .extracting(UserGrant::getUser, found -> found.getGrant().getPath())
              .containsExactly(tuple("ann", "/d/sub"), tuple("bob", "/"));
          assertThat(new Diagnostics(ann).grants("/d/sub/secret"))
              .map(UserGrant::getUser)
              .containsExactly("ann");
          assertThat(new Diagnostics(admin.as(Identity.of(7, 7))).grants("/d")).isEmpty();
          assertDenied(() -> new Diagnostics(ann).grants("/other/x"));
          assertDenied(() -> extents(ann, "/d/sub/secret"));
          assertDenied(() -> extents(admin.as(Identity.of(7, 7)), "/d/sub/secret"));
          assertDenied(
              () -> new Diagnostics(ann).check(Diagnostics.Options.EVERYTHING, (_, _, _) -> {}));
        });
  }

  private Account.Grant grant(String path, boolean writes) throws IOException {
    long directory = admin.stat(path).inode();
    return Account.Grant.newBuilder()
        .setDirectory(directory)
        .setPath(path)
        .setWrites(writes)
        .build();
  }

  private void addUser(String name, Account.Grant... grants) throws IOException {
    new AccountBook(admin)
        .addUser(name, Account.User.newBuilder().setRole("user").addAllTrees(List.of(grants)));
  }

  private static void assertDenied(ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EACCES));
  }
}

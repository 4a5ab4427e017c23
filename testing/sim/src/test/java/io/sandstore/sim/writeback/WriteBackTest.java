package io.sandstore.sim.writeback;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.FrozenTree;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.AuditEvents;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.KernelCalls;
import io.sandstore.sim.WriteBackFixture;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a client that writes back sends, and what others see. */
class WriteBackTest extends WriteBackFixture {

  // --- Requests ---

  @Test
  void extractingAndRemovingATreeTakeFewCommands() throws Exception {
    run(
        () -> {
          for (int i = 0; i < 300; i++) {
            String file = i / 20 + "/" + i;
            if (i % 20 == 0) {
              mount.mkdir("" + i / 20, 0700);
            }
            mount.create(file, 0600, "text " + i);
            mount.setattr(file, AttributeChange.NONE.withMtime(Instant.ofEpochSecond(i)));
            mount.setattr(file, AttributeChange.NONE.withUid(7).withGid(7));
            mount.setattr(file, AttributeChange.NONE.withMode(0644));
            host.clock().sleep(Duration.ofMillis(2));
          }
          sync();
          assertThat(steps).isEqualTo(15 + 300 * 5);
          assertThat(commands).isLessThanOrEqualTo(8);
          assertThat(blocks).isLessThanOrEqualTo(5);
          assertThat(mount.read("14/299")).isEqualTo("text 299");

          host.clock().sleep(Duration.ofSeconds(5));
          commands = 0;
          for (String directory : mount.list("")) {
            for (String name : mount.list(directory)) {
              mount.unlink(directory + "/" + name);
            }
            mount.rmdir(directory);
          }
          sync();
          assertThat(commands).isLessThanOrEqualTo(2);
          assertThat(other.readdir("/d")).isEmpty();
        });
  }

  @Test
  void changesAreDurableWithinASecondWithoutASync() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "text");
          assertThat(steps).isZero();
          host.clock().sleep(Duration.ofMillis(300));
          cluster.end("mount");
          assertThat(text("/d/file")).isEqualTo("text");
        });
  }

  @Test
  void moreThanTheLimitsOnChangesBytesAndLeasesOnlyWaits() throws Exception {
    run(
        () -> {
          for (int i = 0; i < 2200; i++) {
            mount.mkdir("directory" + i, 0755);
            mount.create("directory" + i + "/file", 0644, "");
          }
          mount.create("touched", 0644, "");
          for (int i = 0; i < 5000; i++) {
            mount.setattr("touched", AttributeChange.NONE.withUid(i));
          }
          for (int i = 0; i < 300; i++) {
            mount.create("large" + i, 0644, "x".repeat(59_999) + i % 10);
          }
          assertThat(steps).isGreaterThan(2 * 2200 + 5000);
          sync();
          assertThat(commands).isLessThan(60);
          assertThat(other.readdir("/d")).hasSize(2200 + 1 + 300);
          assertThat(text("/d/large17")).hasSize(60_000).endsWith("x7");
        });
  }

  // --- Other clients ---

  @ParameterizedTest
  @ValueSource(strings = {"raft", "flash", "read", "chain"})
  void anotherClientSeesEveryCompletedChange(String profile) throws Exception {
    run(
        profile,
        () -> {
          Map<String, Action> accesses = new TreeMap<>();
          accesses.put("read", () -> assertThat(text("/d/read/file")).isEqualTo("text"));
          accesses.put("list", () -> assertThat(other.readdir("/d/list")).hasSize(1));
          accesses.put("unlink", () -> other.unlink("/d/unlink/file"));
          accesses.put("rmdir", () -> assertFails(() -> other.rmdir("/d/rmdir"), Errno.ENOTEMPTY));
          accesses.put(
              "inode",
              () ->
                  assertThat(other.inode(mount.stat("inode/file").inode()).stat().size())
                      .isEqualTo(4));
          for (Map.Entry<String, Action> access : accesses.entrySet()) {
            other.mkdir("/d/" + access.getKey(), 0755);
            mount.list(access.getKey());
            mount.create(access.getKey() + "/file", 0644, "");
            sync();
            mount.write(access.getKey() + "/file", 0, "text");
            mount.rename(access.getKey() + "/file", access.getKey() + "/moved", false);
            sync();
            mount.rename(access.getKey() + "/moved", access.getKey() + "/file", false);
            assertThat(time(access.getValue())).isLessThan(ROUND_TRIPS);
          }
          sync();
          // Where every node answers queries, none could recall a lease.
          assertThat(steps > 0).isEqualTo(profile.equals("raft") || profile.equals("flash"));
        });
  }

  @Test
  void directoryThatAnotherClientUsesIsWrittenThrough() throws Exception {
    run(
        () -> {
          SandstoreClient reader = CalmCluster.client(cluster.begin("reader"));
          KernelCalls second =
              new KernelCalls(
                  InodeCache.enable(reader, InodeCache.Listener.NONE), reader, mount.root());
          for (int i = 0; i < 5; i++) {
            assertThat(second.list("")).hasSize(i);
            mount.create("file" + i, 0644, "text");
            host.clock().sleep(Duration.ofSeconds(1));
          }
          assertThat(steps).isZero();
        });
  }

  @Test
  void copyFromAnOpenFileIncludesPendingWrites() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "old");
          try (SandFile source = other.open("/d/file", Set.of(OpenFlag.O_RDONLY), 0);
              SandFile target =
                  other.open("/copy", Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
            host.clock().sleep(Duration.ofSeconds(3));
            steps = 0;
            mount.write("file", 0, "new");
            target.copyFrom(source, 0, 0, 3);
            assertThat(text("/copy")).isEqualTo("new");
            assertThat(steps).isOne();
          }
        });
  }

  @Test
  void unnamedFileInheritsFromAPendingChangeOfItsDirectory() throws Exception {
    run(
        () -> {
          mount.setattr("", AttributeChange.NONE.withGid(7).withMode(02777));
          try (SandFile file = other.directory(mount.root()).createUnnamed(0644)) {
            assertThat(file.statWhenOpened().gid()).isEqualTo(7);
          }
          assertThat(steps).isOne();
        });
  }

  @Test
  void treeCopyIncludesPendingChanges() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "text");
          try (FrozenTree _ = other.freeze("/", true)) {
            assertThat(steps).isEqualTo(2);
            assertThat(cluster.inspect(cluster.primary(host)).namespace().piecesFrom(0, 0, 9))
                .hasSize(2);
          }
        });
  }

  private static boolean isNarrowLeaseOnAFile(Header response) {
    return response.getAnswer().getExtentsCount() > 0
        && response.getCacheUpdate().getInodesList().stream()
            .anyMatch(state -> state.getScope() == response.getAnswer().getAttributes().getInode());
  }

  @Test
  void directoryWithALeasedFileIsWrittenThrough() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "0");
          try (SandFile file = other.open("/d/file", Set.of(OpenFlag.O_RDONLY), 0)) {
            boolean[] leased = {false};
            cluster.observe(sent -> leased[0] |= isNarrowLeaseOnAFile(sent.header()));
            ByteBuffer into = ByteBuffer.allocate(1);
            for (int round = 1; round < 4; round++) {
              leased[0] = false;
              for (int i = 0;
                  i < 300;
                  i++) { // Frequent reads get a lease, and outlast the contention.
                file.read(into.clear(), 0);
                host.clock().sleep(Duration.ofMillis(10));
              }
              assertThat(leased[0]).isTrue();
              mount.write("file", 0, "" + round);
              file.read(into.clear(), 0);
              assertThat(into.get(0)).isEqualTo((byte) ('0' + round));
            }
          }
        });
  }

  /** The other client's kernel must check its permissions below the directory again. */
  @Test
  void lateChmodOfADirectoryReachesAClientThatCachedItMeanwhile() throws Exception {
    run(
        () -> {
          mount.setattr("", AttributeChange.NONE.withMode(0700));
          cluster.cutOff("mount", cluster.names());
          other.readdir("/d"); // Waits until the lease has expired.
          SandstoreClient reader = CalmCluster.client(cluster.begin("reader"));
          InodeCache.enable(reader, InodeCache.Listener.NONE).list(reader, mount.root(), "");
          List<Long> changed = new ArrayList<>();
          cluster.observe(
              sent -> {
                if (sent.to().name.equals("reader")) {
                  sent.header()
                      .getCacheUpdate()
                      .getInvalidationsList()
                      .forEach(invalidation -> changed.addAll(invalidation.getDirectoriesList()));
                }
              });
          cluster.heal();
          sync();
          assertThat(changed).contains(mount.root());
        });
  }

  @Test
  void pendingChangesSurviveANewPrimary() throws Exception {
    run(
        () -> {
          mount.mkdir("sub", 0755);
          mount.create("sub/file", 0644, "text");
          cluster.kill(cluster.primary(host));
          sync();
          assertThat(text("/d/sub/file")).isEqualTo("text");
          assertThat(warnings).isEmpty();
        });
  }

  // --- Users ---

  @Test
  void userWritesBackAsItselfAndOnlyWhereItMay() throws Exception {
    run(
        () -> {
          other.mkdir("/d/closed", 0755);
          startAsUser();
          mount.create("a", 0600, "first");
          String needsABlock = "second".repeat(2000);
          mount.create("b", 0600, needsABlock);
          assertThat(mount.stat("a").uid()).isEqualTo(501);
          assertThat(steps).isZero();
          sync();
          assertThat(List.of(steps, blocks)).containsExactly(4, 1);
          assertThat(mount.read("b")).isEqualTo(needsABlock);

          assertFails(() -> mount.create("closed/file", 0600, ""), Errno.EACCES);
          assertFails(() -> mount.setattr("a", AttributeChange.NONE.withUid(0)), Errno.EPERM);
          sync();
          assertThat(other.stat("/d/a").uid()).isEqualTo(501);
          assertThat(text("/d/a")).isEqualTo("first");
        });
  }

  @Test
  void everyStepHasAnAuditEventWhateverItsOutcome() throws Exception {
    try (AuditEvents audit = new AuditEvents("ann")) {
      run(
          () -> {
            startAsUser();
            mount.create("a", 0644, "text");
            long file = mount.stat("a").inode();
            mount.rename("a", "b", false);
            sync();
            mount.mkdir("c", 0755);
            mount.mkdir("d", 0755);
            cluster.fillMemory();
            assertFails(this::sync, Errno.ENOSPC);

            String in = "#" + mount.root() + "/";
            assertThat(audit.all().stream().distinct()) // Each retry is an event too.
                .containsExactly(
                    "create [" + in + "a] ok",
                    "write [#" + file + "] ok",
                    "rename [" + in + "a, " + in + "b] ok",
                    "mkdir [" + in + "c] ENOSPC",
                    "mkdir [" + in + "d] ENOSPC");
          });
    }
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void usersWhoTakeTurnsQueueFewBatches() throws Exception {
    run(
        () -> {
          mount.mkdir("all", 0777);
          for (int i = 0; i < 100; i++) {
            new KernelCalls(mount.cache(), client.as(Identity.of(1 + i % 2, 1)), mount.root())
                .mkdir("all/" + i, 0755);
          }
          commands = 0;
          sync();
          assertThat(commands).isBetween(1, 17);
        });
  }

  // --- Equivalence ---

  @Test
  void lookupBelowAPendingFileFailsAsBelowAnyFile() throws Exception {
    run(
        () -> {
          mount.create("file", 0644, "");
          assertFails(() -> mount.stat("file/name"), Errno.ENOTDIR);
        });
  }

  private interface Call {
    void run(KernelCalls on) throws IOException;
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void randomCallsHaveTheSameResultsAsWithoutWriteBack() throws Exception {
    run(
        () -> {
          SandstoreClient plain = CalmCluster.client(cluster.begin("plain"));
          InodeCache plainCache = InodeCache.enable(plain, InodeCache.Listener.NONE);
          List<Identity> users =
              List.of(ROOT, Identity.of(1, 1, 2).withUmask(0), Identity.of(2, 2).withUmask(0));
          for (int seed = 0; seed < 12; seed++) {
            Random random = new Random(seed);
            long here = other.directory(mount.root()).mkdir("" + seed, 0777).inode();
            long there = other.directory(1).mkdir("twin" + seed, 0777).inode();
            for (int i = 0; i < 400; i++) {
              Identity user = users.get(random.nextInt(8) == 0 ? random.nextInt(3) : seed % 3);
              Call call = randomCall(random);
              assertThat(errno(call, new KernelCalls(mount.cache(), client.as(user), here)))
                  .as("seed %d, call %d", seed, i)
                  .isEqualTo(errno(call, new KernelCalls(plainCache, plain.as(user), there)));
              if (random.nextInt(20) == 0) {
                compare(
                    new KernelCalls(mount.cache(), client.as(ROOT), here),
                    new KernelCalls(plainCache, plain.as(ROOT), there));
              }
            }
          }
          assertThat(steps).isGreaterThan(500);
        });
  }

  private static Errno errno(Call call, KernelCalls on) throws IOException {
    try {
      call.run(on);
      return Errno.OK;
    } catch (PosixException e) {
      return e.errno();
    }
  }

  private static final List<String> PATHS =
      List.of("a", "b", "c", "a/a", "a/b", "b/a", "b/b", "a/a/a");

  private static Call randomCall(Random random) {
    String path = PATHS.get(random.nextInt(PATHS.size()));
    String second = PATHS.get(random.nextInt(PATHS.size()));
    int mode = List.of(0777, 0777, 0755, 0644, 0770, 01777, 02777, 04755).get(random.nextInt(8));
    int number = random.nextInt(3);
    String text = "text".repeat(random.nextInt(4));
    Instant time = Instant.ofEpochSecond(random.nextInt(1000), random.nextInt(1_000_000_000));
    return switch (random.nextInt(19)) {
      case 0, 1 -> on -> on.mkdir(path, mode);
      case 2, 3 -> on -> on.create(path, mode, text);
      case 4 -> on -> on.symlink("target", path);
      case 5, 6 -> on -> on.unlink(path);
      case 7, 8 -> on -> on.rmdir(path);
      case 9, 10 -> on -> on.rename(path, second, number == 0);
      case 11 -> on -> on.write(path, number * 3 - 3, text);
      case 17 -> on -> on.rewrite(path, text);
      case 18 -> on -> on.truncate(path, number * 4L);
      case 12 -> on -> on.setattr(path, AttributeChange.NONE.withMode(mode));
      case 13 ->
          on ->
              on.setattr(
                  path,
                  text.isEmpty()
                      ? AttributeChange.NONE.withUid(number)
                      : AttributeChange.NONE.withGid(number));
      case 14 ->
          on ->
              on.setattr(
                  path,
                  number == 0
                      ? AttributeChange.NONE.withTimesNow()
                      : AttributeChange.NONE.withMtime(time));
      case 15 -> on -> on.link(path, second);
      default -> on -> on.list(path);
    };
  }

  /** The local results equal those of the cluster, to the nanosecond, and match the twin's. */
  private void compare(KernelCalls local, KernelCalls twin) throws IOException {
    Map<String, FileStat> before = stats(local);
    sync();
    assertThat(stats(local)).isEqualTo(before);
    Map<String, FileStat> expected = stats(twin);
    assertThat(before.keySet()).isEqualTo(expected.keySet());
    for (String path : before.keySet()) {
      assertThat(before.get(path))
          .usingRecursiveComparison()
          .comparingOnlyFields("type", "mode", "uid", "gid", "size", "links")
          .isEqualTo(expected.get(path));
      if (before.get(path).isFile()) {
        assertThat(local.read(path)).isEqualTo(twin.read(path));
      }
    }
  }

  private static Map<String, FileStat> stats(KernelCalls on) throws IOException {
    Map<String, FileStat> stats = new TreeMap<>(Map.of("", on.stat("")));
    for (String path : PATHS) {
      errno(calls -> stats.put(path, calls.stat(path)), on);
    }
    return stats;
  }
}

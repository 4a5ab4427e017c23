package io.sandstore.sim.workspaces;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.RawCommands;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.StagedFiles;
import io.sandstore.client.TreeDiff;
import io.sandstore.client.Undo;
import io.sandstore.client.Workspaces;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.namespace.Namespace;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.KernelCalls;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Snapshots, clones and quotas on a cluster: leases, write-back, background work and failures. */
class WorkspaceTest {
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient admin;
  private Snapshots snapshots;
  private Workspaces workspaces;
  private Quotas quotas;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    run(Map.of(), action);
  }

  private void run(Map<String, String> settings, Action action) throws Exception {
    cluster = new CalmCluster(settings);
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          admin = CalmCluster.client(host);
          snapshots = new Snapshots(admin);
          workspaces = new Workspaces(admin);
          quotas = new Quotas(admin);
          admin.mkdirs("/src/d", 0755);
          admin.mkdir("/home", 0777);
          write("/src/d/f", "old");
          action.run();
        });
  }

  private void write(String path, String text) throws IOException {
    try (SandFile file = admin.open(path, CREATE, 0644)) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
    }
  }

  private String read(String path) throws IOException {
    return new String(admin.readAll(path), UTF_8);
  }

  private void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  private KernelCalls mount(String name, boolean writesBack) throws Exception {
    return mount(CalmCluster.client(cluster.begin(name)), writesBack);
  }

  private KernelCalls mount(SandstoreClient client, boolean writesBack) throws Exception {
    InodeCache cache = InodeCache.enable(client, InodeCache.Listener.NONE);
    if (writesBack) {
      WriteBack.enable(client, ByteBuffer.allocateDirect(WriteBack.memoryBytes()), _ -> {});
    }
    KernelCalls mount =
        new KernelCalls(cache, client.as(Identity.of(0, 0)), admin.stat("/src").inode());
    mount.list("");
    sleep(1);
    client.inode(1).stat();
    return mount;
  }

  private SandstoreClient user(String name) throws IOException {
    new AccountBook(admin).addUser(name, Account.User.newBuilder().setRole("user"));
    return CalmCluster.client(
        cluster.begin(name, new Proof.Certified(new Subject("sand", Subject.Role.USER, name))));
  }

  private static void assertFails(Errno errno, Action action) {
    assertThatThrownBy(action::run)
        .isInstanceOfSatisfying(PosixException.class, e -> assertThat(e.errno()).isEqualTo(errno));
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "read", "chain"})
  void cachingClientSeesSnapshotPromotionAndRestore(String profile) throws Exception {
    run(
        Map.of("SANDSTORE_PROFILE", profile),
        () -> {
          KernelCalls mount = mount("mount", false);
          assertFails(Errno.ENOENT, () -> mount.stat(".snapshots"));
          snapshots.create("/src", "s");
          assertThat(mount.list("")).containsExactly("d");
          assertThat(mount.read(".snapshots/s/d/f")).isEqualTo(mount.read("d/f"));
          assertThat(mount.list("")).containsExactly("d");
          assertThat(mount.list("d")).containsExactly("f");
          assertFails(Errno.EROFS, () -> mount.write(".snapshots/s/d/f", 0, "x"));

          workspaces.clone("/src", "/w");
          write("/w/d/f", "new");
          write("/w/d/g", "");
          workspaces.promote("/w");
          assertThat(mount.read("d/f")).isEqualTo("new");
          assertThat(mount.list("d")).containsExactly("f", "g");

          snapshots.restore("/src", "s");
          assertThat(mount.read("d/f")).isEqualTo("old");
          assertThat(mount.list(".snapshots")).hasSize(3).endsWith("s");
          snapshots.delete("/src", mount.list(".snapshots").getFirst());
          snapshots.delete("/src", mount.list(".snapshots").getFirst());
          snapshots.create("/src", "t");
          snapshots.delete("/src", "s");
          assertThat(mount.list(".snapshots")).containsExactly("t");
        });
  }

  @Test
  void forcedPromotionSavesUncommittedWriteBackInASnapshotThatTheMountSees() throws Exception {
    run(
        () -> {
          workspaces.clone("/src", "/w");
          KernelCalls mount = mount("mount", true);
          assertFails(Errno.ENOENT, () -> mount.stat(".snapshots"));
          mount.create("d/a", 0644, "a");
          String saved = workspaces.forcePromote("/w", "/src", Optional.empty()).orElseThrow();
          assertThat(mount.list("d")).containsExactly("f");
          assertThat(mount.read(".snapshots/" + saved + "/d/a")).isEqualTo("a");
        });
  }

  @Test
  void cachingClientSeesARestoredTopDirectoryAndQuota() throws Exception {
    run(
        () -> {
          quotas.setForDirectory("/src/d", 0, 2);
          snapshots.create("/src", "s");
          admin.setattr("/src", AttributeChange.NONE.withUid(7));
          admin.rename("/src/d", "/src/e");
          KernelCalls mount = mount("mount", true);
          assertThat(mount.stat("").uid()).isEqualTo(7);
          snapshots.restore("/src", "s");
          assertThat(mount.stat("").uid()).isZero();
          assertFails(Errno.EDQUOT, () -> mount.mkdir("d/a", 0755));
        });
  }

  @Test
  void uncommittedWriteBackIsIncluded() throws Exception {
    run(
        () -> {
          KernelCalls mount = mount("mount", true);
          mount.create("d/a", 0644, "a");
          workspaces.clone("/src", "/w");
          assertThat(read("/w/d/a")).isEqualTo("a");
          sleep(3);
          mount.create("d/b", 0644, "b");
          assertThat(workspaces.diff("/w", "/src"))
              .extracting(TreeDiff.Entry::path)
              .containsExactly("d/b");
          workspaces.clone("/src", "/x");
          sleep(3);
          mount.create("d/c", 0644, "c");
          assertFails(Errno.ESTALE, () -> workspaces.promote("/x"));
        });
  }

  @Test
  void writeBackReportsAQuotaImmediately() throws Exception {
    run(
        () -> {
          KernelCalls mount = mount("mount", true);
          mount.mkdir("d/a", 0755);
          quotas.setForDirectory("/src", 0, 4);
          assertFails(Errno.EDQUOT, () -> mount.mkdir("d/b", 0755));
          sleep(3);
          assertFails(Errno.EDQUOT, () -> mount.mkdir("d/b", 0755));
        });
  }

  @Test
  void writeBackEndsInATreeThatMovesUnderAQuota() throws Exception {
    run(
        () -> {
          quotas.setForDirectory("/home", 0, 5);
          KernelCalls mount = mount("mount", true);
          mount.mkdir("d/a", 0755);
          admin.rename("/src", "/home/src");
          sleep(1);
          assertFails(Errno.EDQUOT, () -> mount.mkdir("d/b", 0755));
        });
  }

  @Test
  void busyWritersNeitherStarveARestoreNorKeepStaleEntries() throws Exception {
    run(
        () -> {
          snapshots.create("/src", "s");
          AtomicBoolean busy = new AtomicBoolean(true);
          List<KernelCalls> mounts = List.of(mount("one", false), mount("two", false));
          for (int i = 0; i < 8; i++) {
            KernelCalls mount = mounts.get(i % 2);
            String prefix = "d/" + i + "-";
            host.threads()
                .start(
                    "writer",
                    () -> {
                      for (int n = 0; busy.get(); n++) {
                        try {
                          mount.mkdir(prefix + n, 0755);
                        } catch (IOException e) {
                          throw new UncheckedIOException(e);
                        }
                      }
                    });
          }
          for (int i = 0; i < 10; i++) {
            host.clock().sleep(Duration.ofMillis(30));
            long start = host.clock().nanos();
            snapshots.restore("/src", "s");
            assertThat(Duration.ofNanos(host.clock().nanos() - start))
                .isLessThan(Duration.ofMillis(300));
          }
          busy.set(false);
          sleep(1);
          assertThat(mounts.getFirst().list("d"))
              .isEqualTo(admin.readdir("/src/d").stream().map(DirectoryPage.Entry::name).toList());
        });
  }

  /** Otherwise the restore would remove a directory whose leases it has not recalled. */
  @Test
  void changeInsideATreeWaitsForARestoreThatIsRecallingLeases() throws Exception {
    run(
        () -> {
          snapshots.create("/src", "s");
          mount("silent", false).list("");
          cluster.cutOff("silent", cluster.names());
          SandDirectory inside = CalmCluster.client(host).openDirectory("/src/d");
          host.threads()
              .start(
                  "restore",
                  () -> {
                    try {
                      snapshots.restore("/src", "s");
                    } catch (IOException e) {
                      throw new UncheckedIOException(e);
                    }
                  });
          host.clock().sleep(Duration.ofMillis(50));
          inside.mkdir("new", 0755);
          sleep(2);
          assertThat(admin.readdir("/src/d"))
              .extracting(DirectoryPage.Entry::name)
              .containsExactly("f", "new");
        });
  }

  @Test
  void userCannotSuspendTheLeasesOfOthers() throws Exception {
    run(
        () -> {
          SandstoreClient ann = user("ann");
          KernelCalls mount = mount(user("mount"), false);
          mount.stat("d/f");
          AtomicInteger queries = new AtomicInteger();
          cluster.observe(
              sent ->
                  queries.addAndGet(
                      sent.from().name.equals("mount") && sent.header().hasAsk() ? 1 : 0));

          new Workspaces(ann).clone("/src", "/home/w");
          new Workspaces(ann).discard("/home/w");
          assertFails(Errno.EACCES, () -> new Snapshots(ann).restore("/", "s"));
          assertFails(Errno.EPERM, () -> ann.setattr("/", AttributeChange.NONE.withMode(0)));
          assertFails(Errno.ESTALE, () -> ann.directory(1L << 40).mkdir("x", 0755));

          mount.stat("d/f");
          assertThat(queries).hasValue(0);
        });
  }

  @Test
  void userCannotHoldBackGarbageCollection() throws Exception {
    run(
        Map.of("SANDSTORE_BLOCK_GRACE_S", "120"),
        () -> {
          SandstoreClient ann = user("ann");
          Namespace namespace = cluster.inspect(cluster.primary(host)).namespace();
          for (int seconds = 0; seconds < 900; seconds += 10) {
            RawCommands.holdBlocks(ann, 1, 1);
            sleep(10);
            if (seconds < 600) {
              assertThat(namespace.blockFloor()).isEqualTo(1);
            }
          }
          assertThat(namespace.blockFloor()).isGreaterThan(1);
        });
  }

  @Test
  void renewalPostponesExpiryAndNeverAdvancesIt() throws Exception {
    run(
        () -> {
          snapshots.create("/src", "job", Duration.ofMinutes(1));
          snapshots.create("/src", "kept");
          sleep(30);
          snapshots.renew("/src", "job", Duration.ofMinutes(3));
          snapshots.renew("/src", "job", Duration.ofSeconds(1));
          snapshots.renew("/src", "kept", Duration.ofSeconds(1));
          Snapshots ofUser = new Snapshots(user("ann"));
          admin.setattr("/src", AttributeChange.NONE.withMode(0777));
          assertFails(Errno.EPERM, () -> ofUser.renew("/src", "job", Duration.ofDays(1)));
          assertFails(Errno.EINVAL, () -> snapshots.renew("/src", "job", Duration.ZERO));
          assertFails(Errno.EINVAL, () -> snapshots.renew("/src", "job", Duration.ofDays(36_526)));
          cluster.restartAll();
          sleep(120);
          assertThat(read("/src/.snapshots/job/d/f")).isEqualTo("old");
          sleep(120);
          assertThat(snapshots.list("/src")).map(Snapshots.Snapshot::name).containsExactly("kept");
          assertFails(Errno.ENOENT, () -> snapshots.renew("/src", "job", Duration.ofMinutes(1)));
        });
  }

  @Test
  void snapshotOutlivesItsSourceAndARestartUntilItExpires() throws Exception {
    run(
        () -> {
          for (int i = 0; i < 40; i++) {
            try (SandFile log = admin.open("/src/log", CREATE, 0644)) {
              log.write(ByteBuffer.wrap(new byte[] {'x'}), i);
            }
          }
          write("/src/sparse", "y".repeat(64 << 10));
          admin.truncate("/src/sparse", 10);
          snapshots.create("/src", "s", Duration.ofMinutes(3));
          sleep(60); // The sparse block is compacted.
          long inode = admin.stat("/src/log").inode();
          snapshots.restore("/src", "s", Undo.Mode.NO_SNAPSHOT);
          assertThat(admin.stat("/src/log").inode()).isEqualTo(inode);
          assertThat(workspaces.diff("/src/.snapshots/s", "/src")).isEmpty();
          for (String name : List.of("log", "sparse", "d/f")) {
            admin.unlink("/src/" + name);
          }
          cluster.restartAll();
          sleep(90);
          assertThat(read("/src/.snapshots/s/log")).isEqualTo("x".repeat(40));
          assertThat(read("/src/.snapshots/s/sparse")).isEqualTo("y".repeat(10));
          sleep(60);
          assertThat(snapshots.list("/src")).isEmpty();
          assertThat(admin.statfs().getBlocks()).isZero();
        });
  }

  @Test
  void diffComparesBytesAndPromotionCanRequireTheReviewedVersion() throws Exception {
    run(
        () -> {
          String large = "z".repeat(3 << 19);
          write("/src/large", large + "a");
          workspaces.clone("/src", "/w");
          write("/w/d/f", "old");
          write("/w/large", large + "b");
          Optional<String> reviewed = Optional.of(workspaces.version("/w"));
          assertThat(workspaces.diff("/src", "/w"))
              .extracting(TreeDiff.Entry::path)
              .containsExactly("large");
          write("/w/d/f", "bad");
          assertFails(Errno.ESTALE, () -> workspaces.promote("/w", "/src", false, reviewed));
          try (SandFile open = admin.open("/src/d/f", CREATE, 0)) {
            workspaces.promote("/w");
            sleep(60);
            assertThat(open.read(ByteBuffer.allocate(9))).isEqualTo(3);
          }
        });
  }

  @Test
  void removedOpenFileCountsAlsoAfterARestart() throws Exception {
    run(
        () -> {
          quotas.setForDirectory("/src", 4, 0);
          try (SandFile _ = admin.open("/src/d/f", CREATE, 0)) {
            admin.unlink("/src/d/f");
            sleep(11);
            cluster.restartAll();
            assertFails(Errno.EDQUOT, () -> write("/src/g", "12"));
            assertThat(quotas.statfs("/src/d").getAvailableBytes()).isEqualTo(1);
          }
          sleep(45);
          write("/src/g", "1234");
        });
  }

  @Test
  void inMemoryClusterRejectsAWalkThatWouldOutlastItsLease() throws Exception {
    run(
        Map.of("SANDSTORE_PROFILE", "chain"),
        () -> {
          for (int i = 0; i < 98; i++) {
            write("/src/d/" + i, "");
          }
          for (int i = 0; i < 99; i++) {
            workspaces.clone("/src/d", "/src/" + i);
          }
          workspaces.clone("/src", "/w");
          assertThat(workspaces.origin("/w").orElseThrow().sourceVersion())
              .isEqualTo(workspaces.version("/src"));
          write("/w/more", "");
          assertFails(Errno.E2BIG, () -> workspaces.version("/w"));
        });
  }

  @Test
  @Tag("long")
  @Tag("scenarios")
  void treeAboveTheLimitOfOneCommandIsPromotedAndRestored() throws Exception {
    run(
        Map.of("SANDSTORE_PROFILE", "chain"),
        () -> {
          workspaces.clone("/src", "/w");
          admin.mkdir("/w/modules", 0755);
          for (int i = 0; i < 14; i++) {
            workspaces.clone(i == 0 ? "/src/d" : "/w/modules", "/next");
            admin.rename("/next", "/w/modules/" + i);
          }
          String deepest = "/src/modules/13/12/11/10/9/8/7/6/5/4/3/2/1/0/f";
          workspaces.promote("/w");
          assertThat(read(deepest)).isEqualTo("old");

          snapshots.create("/src", "s");
          admin.rename("/src/modules", "/gone");
          snapshots.restore("/src", "s");
          assertThat(read(deepest)).isEqualTo("old");
          assertThat(workspaces.diff("/src/.snapshots/s", "/src")).isEmpty();
        });
  }

  @Test
  void gatewayWithAUsersCertificateCanStageUploads() throws Exception {
    run(
        () -> {
          new StagedFiles(user("ann")).mkdir("/home/upload", 0700, admin.stat("/home").inode());
          assertThat(admin.stat("/home/upload").isDirectory()).isTrue();
        });
  }

  @Test
  void fullHeapRejectsCopiesButNotTheirRemoval() throws Exception {
    run(
        () -> {
          workspaces.clone("/src", "/w");
          snapshots.create("/src", "s");
          for (int i = 0; i < 300; i++) {
            write("/" + i, ""); // The reserve for removals is a share of the state.
          }
          cluster.fillMemory();
          assertFails(Errno.ENOSPC, () -> workspaces.clone("/src", "/x"));
          assertFails(Errno.ENOSPC, () -> snapshots.create("/src", "t"));
          assertThatThrownBy(() -> workspaces.discard("/w")).hasMessageContaining("--no-snapshot");
          workspaces.discard("/w", 0, Undo.Mode.NO_SNAPSHOT);
          snapshots.delete("/src", "s");
        });
  }
}

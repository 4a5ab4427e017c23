package io.sandstore.sim.trees;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AccountBook;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.host.Host;
import io.sandstore.host.Proof;
import io.sandstore.host.Subject;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.sim.KernelCalls;
import io.sandstore.wire.Account;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Clones and deletions that take many commands, on a cluster with failures and caches. */
class LargeTreesTest {
  private static final Set<OpenFlag> CREATE = Set.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  /** With 100 entries in each, the tree is above the limit of the memory profiles. */
  private static final int DIRECTORIES = 102;

  private CalmCluster cluster;
  private Host host;
  private SandstoreClient admin;
  private Workspaces workspaces;

  private interface Action {
    void run() throws Exception;
  }

  private void run(String profile, Action action) throws Exception {
    cluster = new CalmCluster(Map.of("SANDSTORE_PROFILE", profile));
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          admin = CalmCluster.client(host);
          workspaces = new Workspaces(admin);
          admin.mkdirs("/src/0", 0755);
          admin.mkdir("/home", 0777);
          for (int i = 0; i < 99; i++) {
            try (SandFile file = admin.open("/src/0/" + i, CREATE, 0644)) {
              file.write(ByteBuffer.wrap("data".getBytes(UTF_8)));
            }
          }
          for (int i = 1; i < DIRECTORIES; i++) {
            workspaces.clone("/src/0", "/src/" + i);
          }
          action.run();
        });
  }

  private void sleep(int seconds) throws InterruptedException {
    host.clock().sleep(Duration.ofSeconds(seconds));
  }

  private CompletableFuture<Boolean> startClone() throws Exception {
    return start(own -> own.clone("/src", "/home/w"));
  }

  private interface Copy {
    void run(Workspaces workspaces) throws IOException;
  }

  /** Starts a copy in the process {@code cloner}, and returns when it has sent its third step. */
  private CompletableFuture<Boolean> start(Copy copy) throws Exception {
    CompletableFuture<Boolean> started = new CompletableFuture<>();
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    AtomicInteger steps = new AtomicInteger();
    cluster.observe(
        sent -> {
          if (sent.from().name.equals("cloner")
              && sent.header().getMutate().getCommand().hasContinueClone()
              && steps.incrementAndGet() == 3) {
            started.complete(true);
          }
        });
    Host cloner = cluster.begin("cloner");
    SandstoreClient client = CalmCluster.client(cloner);
    cloner
        .threads()
        .start(
            "clone",
            () -> {
              try {
                copy.run(new Workspaces(client));
                done.complete(true);
              } catch (IOException e) {
                done.completeExceptionally(e);
              }
            });
    host.clock().await(started, Duration.ofSeconds(10));
    return done;
  }

  @ParameterizedTest
  @ValueSource(strings = {"raft", "chain"})
  void cloneSurvivesAFailover(String profile) throws Exception {
    run(
        profile,
        () -> {
          String primary = cluster.primary(host);
          CompletableFuture<Boolean> done = startClone();
          cluster.kill(primary);
          assertThat(done).isNotDone();
          host.clock().await(done, Duration.ofSeconds(60));
          assertThat(workspaces.diff("/src", "/home/w")).isEmpty();
          assertThat(workspaces.origin("/home/w").orElseThrow().files())
              .isEqualTo(1 + 100 * DIRECTORIES);
        });
  }

  @Test
  void mergeOfALargeNewDirectorySurvivesAFailover() throws Exception {
    run(
        "chain",
        () -> {
          admin.mkdirs("/project");
          workspaces.clone("/project", "/home/w");
          workspaces.clone("/src", "/home/w/modules");
          admin.mkdir("/project/theirs", 0755);
          String primary = cluster.primary(host);
          CompletableFuture<Boolean> done =
              start(own -> own.merge("/home/w", "/project", Optional.empty()));
          cluster.kill(primary);
          assertThat(done).isNotDone();
          host.clock().await(done, Duration.ofSeconds(60));
          assertThat(admin.readdir("/project")).hasSize(2);
          assertThat(workspaces.diff("/src", "/project/modules")).isEmpty();
          assertThat(admin.readdir("/home")).isEmpty();
        });
  }

  @Test
  void cloneOfAClientThatDiesIsReaped() throws Exception {
    run(
        "raft",
        () -> {
          long files = admin.statfs().getFiles();
          var _ = startClone();
          cluster.end("cloner");
          assertThat(admin.statfs().getFiles()).isGreaterThan(files);
          sleep(45);
          assertThat(admin.readdir("/home")).isEmpty();
          assertThat(admin.statfs().getFiles()).isEqualTo(files);
        });
  }

  @Test
  void restoreByAUserRemovesALargeTreeFromCachesButKeepsAnOpenFile() throws Exception {
    run(
        "chain",
        () -> {
          new AccountBook(admin).addUser("ann", Account.User.newBuilder().setRole("user"));
          Proof proof = new Proof.Certified(new Subject("sand", Subject.Role.USER, "ann"));
          SandstoreClient ann = CalmCluster.client(cluster.begin("ann", proof));
          ann.mkdir("/home/task", 0755);
          new Snapshots(ann).create("/home/task", "empty");
          new Workspaces(ann).clone("/src", "/home/task/modules");
          admin.link("/home/task/modules/0/0", "/home/kept");

          SandstoreClient cached = CalmCluster.client(cluster.begin("mount"));
          InodeCache cache = InodeCache.enable(cached, InodeCache.Listener.NONE);
          KernelCalls mount =
              new KernelCalls(cache, cached.as(Identity.of(0, 0)), admin.stat("/home").inode());
          mount.list("");
          sleep(1);
          assertThat(mount.read("task/modules/7/7")).isEqualTo("data");

          try (SandFile open = ann.open("/home/task/modules/99/98", CREATE, 0)) {
            new Snapshots(ann).restore("/home/task", "empty");
            assertThatThrownBy(() -> mount.stat("task/modules/7/7"))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
            for (int second = 0; second < 90; second++) {
              mount.stat("kept"); // Keeps the lease.
              sleep(1);
            }
            assertThat(mount.stat("kept").links()).isOne();
            assertThat(open.read(ByteBuffer.allocate(9))).isEqualTo(4);
          }
        });
  }
}

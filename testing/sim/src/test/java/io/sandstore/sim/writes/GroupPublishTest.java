package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Files that are published at the same time share blocks and commits, but not their outcomes. */
class GroupPublishTest {

  private static final int FILES = 16;

  private CalmCluster cluster = new CalmCluster(Map.of());
  private Host host;
  private SandstoreClient client;
  private SandstoreClient other;
  private int commands;
  private int blocks;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          client = CalmCluster.client(cluster.begin("gateway"));
          client.mkdir("/d", 0777);
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("gateway")) {
                  commands += sent.header().hasMutate() ? 1 : 0;
                  blocks += sent.header().hasWriteBlock() ? 1 : 0;
                }
              });
          action.run();
        });
  }

  private static byte[] content(String path, int bytes) {
    byte[] content = new byte[bytes];
    new Random(path.hashCode()).nextBytes(content);
    return content;
  }

  private CompletableFuture<Errno> publish(SandstoreClient by, String path, int bytes) {
    CompletableFuture<Errno> done = new CompletableFuture<>();
    host.threads()
        .start(
            "put",
            () -> {
              try {
                new WholeFiles(by)
                    .publish(path, content(path, bytes), 0644, Map.of(), WholeFiles.ANYTHING);
                done.complete(Errno.OK);
              } catch (PosixException e) {
                done.complete(e.errno());
              } catch (IOException | RuntimeException e) {
                done.completeExceptionally(e);
              }
            });
    return done;
  }

  private static List<Errno> together(IntFunction<CompletableFuture<Errno>> start) {
    List<CompletableFuture<Errno>> started = IntStream.range(0, FILES).mapToObj(start).toList();
    return started.stream().map(CompletableFuture::join).toList();
  }

  private void assertStored(int bytes) throws IOException {
    for (int i = 0; i < FILES; i++) {
      assertThat(other.readAll("/d/" + i)).isEqualTo(content("/d/" + i, bytes));
    }
  }

  @Test
  void concurrentFilesShareABlockAndACommit() throws Exception {
    run(
        () -> {
          assertThat(together(i -> publish(client, "/d/" + i, 40_000))).containsOnly(Errno.OK);
          assertThat(commands).isEqualTo(2).isEqualTo(blocks);
          assertStored(40_000);
        });
  }

  @Test
  void tinyFilesTravelInTheLog() throws Exception {
    run(
        () -> {
          assertThat(together(i -> publish(client, "/d/" + i, 100))).containsOnly(Errno.OK);
          assertThat(commands).isBetween(2, 3);
          assertThat(blocks).isZero();
          assertStored(100);
        });
  }

  @Test
  void fileUpToTheLimitTakesOneCommit() throws Exception {
    run(
        () -> {
          int most = WholeFiles.SHARED_BYTES_MAX;
          assertThat(publish(client, "/d/a", most + 1).join()).isEqualTo(Errno.EINVAL);
          assertThat(publish(client, "/d/a", most).join()).isEqualTo(Errno.OK);
          assertThat(commands).isEqualTo(1);
          assertThat(other.readAll("/d/a")).isEqualTo(content("/d/a", most));
        });
  }

  @Test
  void refusedOrInvalidFileFailsNoOther() throws Exception {
    run(
        () -> {
          Map<String, Errno> bad =
              Map.of("/missing/a", Errno.ENOENT, "/d/" + "x/".repeat(4096), Errno.ENAMETOOLONG);
          for (String path : bad.keySet().stream().sorted().toList().reversed()) {
            List<Errno> outcomes = together(i -> publish(client, i == 9 ? path : "/d/" + i, 100));
            assertThat(outcomes.get(9)).isEqualTo(bad.get(path));
            assertThat(outcomes).filteredOn(Errno.OK::equals).hasSize(FILES - 1);
          }
        });
  }

  @Test
  void invalidFileDoesNotPauseGrouping() throws Exception {
    run(
        () -> {
          String invalid = "/d/" + "x/".repeat(4096);
          together(i -> publish(client.as(Identity.of(1, 1)), i == 9 ? invalid : "/d/" + i, 100));
          commands = 0;
          assertThat(together(i -> publish(client, "/d/" + i, 40_000))).containsOnly(Errno.OK);
          assertThat(commands).isEqualTo(2);
        });
  }

  @Test
  void invalidFileFailsNoLargeFileOfItsGroup() throws Exception {
    run(
        () -> {
          String invalid = "/d/" + "x/".repeat(4096);
          List<Errno> outcomes =
              together(i -> publish(client, i == 9 ? invalid : "/d/" + i, 110_000));
          assertThat(outcomes.get(9)).isEqualTo(Errno.ENAMETOOLONG);
          assertThat(outcomes).filteredOn(Errno.OK::equals).hasSize(FILES - 1);
        });
  }

  @Test
  void fileDoesNotWaitBehindCommandsThatWaitForALease() throws Exception {
    run(
        () -> {
          client.mkdir("/leased", 0777);
          SandstoreClient mount = CalmCluster.client(cluster.begin("mount"));
          InodeCache.enable(mount, InodeCache.Listener.NONE);
          host.clock().sleep(Duration.ofSeconds(1));
          mount.readdir("/leased", "", 10);
          cluster.isolate("mount");
          List<CompletableFuture<Errno>> delayed =
              List.of(publish(client, "/leased/a", 1), publish(client, "/leased/b", 1));
          host.clock().sleep(Duration.ofMillis(10));
          assertThat(publish(client, "/d/a", 1).join()).isEqualTo(Errno.OK);
          assertThat(delayed).noneMatch(CompletableFuture::isDone);
        });
  }

  @Test
  void identitiesDoNotShareACommand() throws Exception {
    run(
        () -> {
          together(i -> publish(client.as(Identity.of(1 + i % 2, 1)), "/d/" + i, 100));
          for (int i = 0; i < FILES; i++) {
            assertThat(other.stat("/d/" + i).uid()).isEqualTo(1 + i % 2);
          }
        });
  }

  @Test
  void cachingClientSeesEveryPublishedFile() throws Exception {
    run(
        () -> {
          InodeCache.enable(other, InodeCache.Listener.NONE);
          host.clock().sleep(Duration.ofSeconds(1));
          for (int bytes : new int[] {100, 200, 9000}) {
            together(i -> publish(client, "/d/" + i, bytes));
            assertStored(bytes);
          }
        });
  }
}

package io.sandstore.sim.space;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.WholeFiles;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.namespace.CacheFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.sim.SimCluster;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A cache yields every resource that it shares with other files, with the default settings. */
class CachePressureTest {

  private final SimCluster cluster = new SimCluster(1);

  private void withCache(String mark, SimCluster.Step test) {
    cluster.awaitWhole();
    cluster.inClient(
        () -> {
          cluster.client.mkdirs("/q/cache");
          mark("/q/cache", mark);
          write("/q/plain", 10);
          test.run();
          assertThat(exists("/q/plain")).isTrue();
        });
  }

  private void mark(String path, String value) throws IOException {
    cluster.client.xattrs(path).set(CacheFiles.MARK, value.getBytes(StandardCharsets.UTF_8));
  }

  private void write(String path, int bytes) throws IOException {
    try (SandFile file =
        cluster.client.open(path, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
      file.write(ByteBuffer.allocate(bytes));
    }
  }

  private boolean exists(String path) throws IOException {
    try {
      var _ = cluster.client.stat(path);
      return true;
    } catch (PosixException e) {
      assertThat(e.errno()).isEqualTo(Errno.ENOENT);
      return false;
    }
  }

  @Test
  void smallFilesAreEvictedBeforeTheyFillTheHeap() {
    cluster.limitStates(64 << 10);
    withCache(
        "",
        () -> {
          for (int i = 0; i < 200; i++) {
            write("/q/cache/" + i, 1);
            cluster.sleep(Duration.ofMillis(i < 130 ? 1 : 600));
          }
          assertThat(exists("/q/cache/0")).isFalse();
          assertThat(exists("/q/cache/100")).isTrue();
        });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void fullQuotaEvictsOnlyItsOwnCacheAndRejectsNoWriter(boolean bytes) {
    withCache(
        "",
        () -> {
          write("/elsewhere", 10);
          mark("/elsewhere", "");
          new Quotas(cluster.client).setForDirectory("/q", bytes ? 100_000 : 0, bytes ? 0 : 10);
          for (int i = 0; i < 20; i++) {
            write("/q/cache/" + i, 28_000);
          }
          write("/q/report", 28_000);
          assertThat(exists("/q/cache/0")).isFalse();
          assertThat(exists("/q/cache/19")).isTrue();
          assertThat(exists("/elsewhere")).isTrue();
        });
  }

  @Test
  void fileThatNearlyFillsItsQuotaIsNotEvictedWhileItIsWritten() {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 100_000, 0);
          write("/q/cache/large", 50_000);
          write("/q/cache/large", 95_000);
          assertThat(cluster.client.stat("/q/cache/large").size()).isEqualTo(95_000);
        });
  }

  @Test
  void directoriesThatEvictionEmptiedAreRemovedAndOthersStay() {
    withCache(
        "ttl=1",
        () -> {
          List<String> kept = List.of("program", "a/marked", "a/quota", "a/reused");
          for (String directory : Stream.concat(kept.stream(), Stream.of("a/b/c")).toList()) {
            cluster.client.mkdirs("/q/cache/" + directory);
            write("/q/cache/" + directory + "/value", 1);
          }
          cluster.client.mkdirs("/q/cache/a/new");
          mark("/q/cache/a/marked", "ttl=1");
          new Quotas(cluster.client).setForDirectory("/q/cache/a/quota", 0, 100);
          while (exists("/q/cache/a/reused/value")) {
            cluster.sleep(Duration.ofSeconds(1));
          }
          cluster.sleep(Duration.ofSeconds(5));
          write("/q/cache/a/reused/temporary", 1);
          cluster.client.unlink("/q/cache/a/reused/temporary");
          cluster.sleep(Duration.ofSeconds(20));

          assertThat(exists("/q/cache/a/b")).isFalse();
          assertThat(exists("/q/cache/a/new")).isTrue();
          for (String directory : kept) {
            assertThat(exists("/q/cache/" + directory)).as(directory).isTrue();
            assertThat(exists("/q/cache/" + directory + "/value")).isFalse();
          }
        });
  }

  @Test
  void scarceHeapEvictsEmptyDirectoriesOnlyWhenTheyAreOld() {
    withCache(
        "",
        () -> {
          for (int i = 0; i < 100; i++) {
            cluster.client.mkdirs("/q/cache/" + i);
          }
          cluster.limitStates(cluster.inspections().getFirst().namespace().bytes());
          cluster.sleep(Duration.ofSeconds(30));
          assertThat(exists("/q/cache/0")).isTrue();
          cluster.sleep(Duration.ofSeconds(45));
          assertThat(exists("/q/cache/0")).isFalse();
          assertThat(exists("/q/cache/99")).isTrue();
          write("/other", 1);
        });
  }

  @Test
  void quotaThatOtherFilesFillSparesACacheFileWhileItIsWritten() {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 100_000, 0);
          write("/q/report", 95_000);
          for (int size = 1; size <= 12; size++) {
            write("/q/cache/growing", size);
            cluster.sleep(Duration.ofSeconds(1));
            assertThat(exists("/q/cache/growing")).isTrue();
          }
          cluster.sleep(Duration.ofSeconds(60));
          assertThat(exists("/q/cache/growing")).isFalse();
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {1_000, 7_000})
  void writerThatFitsItsQuotaWithoutIdleFilesSparesAnotherWritersFile(int bytes) {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 100_000, 0);
          write("/q/cache/idle", 4_000);
          cluster.sleep(Duration.ofSeconds(45));
          try (SandFile open =
              cluster.client.open(
                  "/q/cache/open", EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
            open.write(ByteBuffer.allocate(80_000));
            open.fsync();
            // Above the mark. The larger size is above the limit until the idle file is gone.
            write("/q/report", 10_000 + bytes);
            assertThat(exists("/q/cache/idle")).isFalse();
            assertThat(exists("/q/cache/open")).isTrue();

            write("/q/second-report", 20_000);
            assertThat(exists("/q/cache/open")).isFalse();
          }
        });
  }

  @Test
  void quotaThatTurnsOverQuicklyKeepsRoomForConcurrentWriters() {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 100_000, 0);
          for (int i = 0; i < 100; i++) {
            write("/q/cache/" + i, 990);
          }
          assertThat(exists("/q/cache/0")).isFalse();
          assertThat(exists("/q/cache/99")).isTrue();
        });
  }

  @Test
  void fileStagedOutsideAQuotaEvictsWhenItIsPublished() {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 100_000, 0);
          for (int i = 0; i < 4; i++) {
            try (SandFile file = cluster.client.createUnnamed("/", 0644)) {
              file.write(ByteBuffer.allocate(28_000));
              new WholeFiles(cluster.client)
                  .publish(file, "/q/cache/" + i, Map.of(), WholeFiles.ANYTHING);
            }
          }
          assertThat(exists("/q/cache/0")).isFalse();
          assertThat(exists("/q/cache/3")).isTrue();
        });
  }

  @Test
  void stalledEvictionHoldsNoRequestBeyondItsDeadline() {
    withCache(
        "",
        () -> {
          new Quotas(cluster.client).setForDirectory("/q", 1000, 0);
          write("/q/cache/old", 800);
        });
    String primary = cluster.primary();
    SimCluster.NAMES.stream().filter(name -> !name.equals(primary)).forEach(cluster::kill);
    Header.Builder request = Header.newBuilder();
    request
        .getMutateBuilder()
        .getCommandBuilder()
        .setSession(1)
        .setSequence(1000)
        .getPublishBuilder()
        .setData(ByteString.copyFrom(new byte[500]))
        .getToBuilder()
        .setPath("/q/cache/new");

    // The node is given 50 ms. The caller's clock is then set back, so that it sees a late reply.
    AtomicLong nanos = new AtomicLong();
    Clock stopped =
        (Clock)
            Proxy.newProxyInstance(
                Clock.class.getClassLoader(),
                new Class<?>[] {Clock.class},
                (_, _, _) -> nanos.get());
    cluster.inClient(
        () -> {
          try (RpcClient link = cluster.link(primary, "")) {
            var _ = link.greet(cluster.deadline(Duration.ofSeconds(1)));
            Deadline soon = cluster.deadline(Duration.ofMillis(300));
            var call =
                link.begin(
                    RpcClient.CONTROL,
                    request,
                    Frame.NO_PAYLOAD,
                    new Deadline(stopped, 50_000_000));
            nanos.set(-Duration.ofSeconds(20).toNanos());
            assertThatThrownBy(() -> call.await().close()).isInstanceOf(IOException.class);
            assertThat(soon.passed()).isFalse();
          }
        });
  }
}

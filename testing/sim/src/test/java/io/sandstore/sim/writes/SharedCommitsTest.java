package io.sandstore.sim.writes;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.CalmCluster;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which durable operations of a caching client share a block, a commit or a request. */
class SharedCommitsTest {

  private static final int BYTES = 12_000;

  private Host host;
  private SandstoreClient other;
  private SandstoreClient client;
  private InodeCache cache;
  private int commands;
  private int blocks;
  private int reads;
  private int queries;

  private interface Action {
    void run() throws Exception;
  }

  private void run(Action action) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        test -> {
          host = test;
          cluster.awaitAll(host);
          other = CalmCluster.client(host);
          other.mkdir("/d", 0777);
          client = CalmCluster.client(cluster.begin("mount"));
          cache = InodeCache.enable(client, InodeCache.Listener.NONE);
          host.clock().sleep(Duration.ofSeconds(1));
          cluster.observe(
              sent -> {
                if (sent.from().name.equals("mount")) {
                  commands += sent.header().hasMutate() ? 1 : 0;
                  reads += sent.header().hasReadBlock() ? 1 : 0;
                  queries += sent.header().hasAsk() ? 1 : 0;
                  blocks += sent.header().hasWriteBlock() ? 1 : 0;
                }
              });
          action.run();
        });
  }

  private static byte[] content(int seed, int bytes) {
    byte[] content = new byte[bytes];
    new Random(seed).nextBytes(content);
    return content;
  }

  private SandFile written(SandstoreClient by, int number, int bytes) throws IOException {
    SandFile file = by.open("/d/" + number, EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644);
    file.write(ByteBuffer.wrap(content(number, bytes)));
    return file;
  }

  /** Closes the files at the same time, and returns which of them succeeded. */
  private List<Boolean> closeAll(List<SandFile> files) {
    commands = 0;
    List<CompletableFuture<Boolean>> closed = new ArrayList<>();
    for (SandFile file : files) {
      CompletableFuture<Boolean> done = new CompletableFuture<>();
      closed.add(done);
      host.threads()
          .start(
              "close",
              () -> {
                try {
                  file.close();
                  done.complete(true);
                } catch (IOException e) {
                  done.complete(false);
                }
              });
    }
    return closed.stream().map(CompletableFuture::join).toList();
  }

  @Test
  void concurrentFlushesShareABlockAndACommit() throws Exception {
    run(
        () -> {
          List<SandFile> files = new ArrayList<>();
          for (int i = 0; i < 10; i++) {
            files.add(written(client, i, BYTES));
          }
          assertThat(closeAll(files)).containsOnly(true);
          assertThat(blocks).isBetween(2, 3);
          assertThat(commands).isEqualTo(blocks);
          for (int i = 0; i < 10; i++) {
            assertThat(other.readAll("/d/" + i)).isEqualTo(content(i, BYTES));
          }
        });
  }

  @Test
  void refusedFlushFailsNoOther() throws Exception {
    run(
        () -> {
          List<SandFile> files = new ArrayList<>();
          for (int i = 0; i < 10; i++) {
            files.add(written(client, i, i == 5 ? 0 : BYTES));
          }
          other.mkdir("/full", 0777);
          other.rename("/d/5", "/full/5");
          new Quotas(other).setForDirectory("/full", 1, 10);
          files.get(5).write(ByteBuffer.allocate(BYTES));
          assertThat(closeAll(files)).containsOnlyOnce(false).element(5).isEqualTo(false);
          assertThat(other.readAll("/d/9")).isEqualTo(content(9, BYTES));
        });
  }

  @ParameterizedTest
  @ValueSource(ints = {100, 60_000})
  void writeWithinOneBufferSharesACommitWithTheAttributeChangeAfterIt(int bytes) throws Exception {
    run(
        () -> {
          try (SandFile file = written(client, 0, bytes)) {
            assertThat(file.stat().size()).isEqualTo(bytes);
            commands = 0;
            FileStat stat = file.setattr(AttributeChange.NONE.withMtime(Instant.ofEpochSecond(7)));
            assertThat(other.stat("/d/0")).isEqualTo(stat);
            assertThat(other.readAll("/d/0")).isEqualTo(content(0, bytes));
            assertThat(stat.mtimeMs()).isEqualTo(7000);
          }
          assertThat(commands).isEqualTo(1);
        });
  }

  private SandFile cached(OpenFlag... flags) throws IOException {
    SandFile file = client.open("/d/0", EnumSet.of(OpenFlag.O_CREAT, flags), 0644);
    cache.cacheSmallReads(file);
    return file;
  }

  private void assertReadsAsOthersDo(SandFile file) throws IOException {
    byte[] expected = other.readAll("/d/0");
    ByteBuffer read = ByteBuffer.allocate(expected.length);
    file.read(read, 0);
    assertThat(read.array()).isEqualTo(expected);
  }

  @Test
  void smallFileIsReadWithoutARequestAfterItsWritesUntilAnotherClientOverwritesIt()
      throws Exception {
    run(
        () -> {
          try (SandFile file = cached(OpenFlag.O_RDWR);
              SandFile log = cached(OpenFlag.O_WRONLY, OpenFlag.O_APPEND)) {
            file.write(ByteBuffer.wrap(content(1, 100)), 500);
            file.write(ByteBuffer.wrap(content(2, 100)), 0);
            file.flush();
            file.write(ByteBuffer.wrap(content(3, 100)), 600);
            file.setattr(AttributeChange.NONE.withMode(0600));
            log.write(ByteBuffer.wrap(content(4, 100)));
            log.flush();
            assertReadsAsOthersDo(file);
            assertThat(reads).isZero();
            written(other, 0, 100).close();
            assertReadsAsOthersDo(file);
            assertThat(reads).isOne();
          }
        });
  }

  private static byte[] read(SandFile file, long offset, int length) throws IOException {
    ByteBuffer into = ByteBuffer.allocate(length);
    return Arrays.copyOf(into.array(), Math.max(0, file.read(into, offset)));
  }

  @ParameterizedTest
  @CsvSource({"overwrite, false", "overwrite, true", "truncate, false", "regrow, true"})
  void lastWriteToAFragmentedFileIsReadWithoutARequestUntilTheFileChanges(
      String change, boolean writesBack) throws Exception {
    run(
        () -> {
          if (writesBack) {
            var _ = WriteBack.enable(client, WriteBack.Storage.of(Optional.empty()), _ -> {});
          }
          try (SandFile file = cached(OpenFlag.O_RDWR)) {
            assertThat(file.flock(false, Duration.ZERO)).isTrue();
            for (int i = 1; i <= 10; i++) {
              file.write(ByteBuffer.wrap(content(i, 100)), 1000L * i);
              file.write(ByteBuffer.wrap(content(-i, 100)), 0);
              file.flush();
            }
            queries = 0;
            assertThat(read(file, 0, 16)).isEqualTo(content(-10, 16));
            assertThat(read(file, 10_020, 80))
                .isEqualTo(Arrays.copyOfRange(content(10, 100), 20, 100));
            assertThat(queries + reads).isZero();
            assertThat(read(file, 0, 101)).isEqualTo(Arrays.copyOf(content(-10, 100), 101));

            if (change.equals("overwrite")) {
              written(other, 0, 100).close();
            } else {
              other.inode(file.inode()).setattr(AttributeChange.NONE, 8);
            }
            if (change.equals("regrow")) {
              other.inode(file.inode()).setattr(AttributeChange.NONE, 10_100);
            }
            byte[] now = other.readAll("/d/0");
            assertThat(file.stat().size()).isEqualTo(now.length);
            assertThat(read(file, 0, 16)).isEqualTo(Arrays.copyOf(now, Math.min(16, now.length)));
          }
        });
  }

  @Test
  void streamingAFileOfSmallExtentsFetchesEachOnce() throws Exception {
    run(
        () -> {
          int extents = 256;
          written(other, 0, extents << 16).close();
          try (SandFile file = client.open("/d/0", EnumSet.of(OpenFlag.O_RDONLY), 0)) {
            ByteBuffer all = ByteBuffer.allocate(extents << 16);
            for (int at = 0; at < all.capacity(); at += 1 << 16) {
              file.read(all.slice(at, 1 << 16));
            }
            assertThat(all.array()).isEqualTo(content(0, extents << 16));
          }
          assertThat(reads).isBetween(1, extents + 8);
        });
  }

  @Test
  void refusedAttributeChangeKeepsTheWrite() throws Exception {
    run(
        () -> {
          try (SandFile file = written(client.as(Identity.of(1, 1)), 0, 100)) {
            assertThatThrownBy(() -> file.setattr(AttributeChange.NONE.withUid(2)))
                .isInstanceOfSatisfying(
                    PosixException.class, e -> assertThat(e.errno()).isEqualTo(Errno.EPERM));
          }
          assertThat(other.readAll("/d/0")).isEqualTo(content(0, 100));
        });
  }
}

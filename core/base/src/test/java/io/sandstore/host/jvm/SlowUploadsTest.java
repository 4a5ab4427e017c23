package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.BufferPool;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(60)
class SlowUploadsTest {
  private static final int BYTES = 100_000;

  @TempDir Path directory;
  private final BufferPool pool = new BufferPool(4, BYTES);
  private final Semaphore paused = new Semaphore(0);
  private final CompletableFuture<Boolean> connected = new CompletableFuture<>();

  /** Sends slowly, pauses halfway, and returns whether the payload arrived intact. */
  private Future<Boolean> upload(SlowUploads uploads, int seed) {
    byte[] content = new byte[BYTES];
    new Random(seed).nextBytes(content);
    ByteBuffer unsent = ByteBuffer.wrap(content);
    SlowUploads.Source source =
        into -> {
          if (unsent.position() == 0) {
            new CompletableFuture<>().completeOnTimeout(true, 60, TimeUnit.MILLISECONDS).join();
          } else if (unsent.position() == BYTES / 2) {
            paused.release();
            if (!connected.join()) {
              throw new IOException("connection lost");
            }
          }
          into.put(unsent.get());
        };
    FutureTask<Boolean> intact =
        new FutureTask<>(
            () -> {
              try (BufferPool.Lease lease = uploads.receive(source, () -> pool.take(BYTES))) {
                return lease.buffer().flip().equals(ByteBuffer.wrap(content));
              }
            });
    Thread.ofVirtual().start(intact);
    return intact;
  }

  @ParameterizedTest
  @CsvSource({"40, 128, true, 39", "4, 2, true, 2", "4, 128, false, 0"})
  void slowPayloadsMoveToFilesWithinTheLimits(
      int senders, int filesMax, boolean hasSpace, int files) throws Exception {
    SlowUploads uploads = new SlowUploads(1, filesMax, hasSpace ? 0 : Long.MAX_VALUE);
    uploads.useDisk(new FileDisk(directory));
    List<Future<Boolean>> results =
        IntStream.range(0, senders).mapToObj(seed -> upload(uploads, seed)).toList();
    paused.acquire(senders);
    assertThat(uploads.files()).isEqualTo(files);
    assertThat(pool.used()).isEqualTo(senders - files);
    assertThat(directory).isEmptyDirectory();

    connected.complete(true);
    for (Future<Boolean> intact : results) {
      assertThat(intact.get()).isTrue();
    }
    assertThat(uploads.files() + pool.used()).isZero();
  }

  @Test
  void lostConnectionReleasesItsBufferOrFile() throws Exception {
    SlowUploads uploads = new SlowUploads(1, 1, 0);
    uploads.useDisk(new FileDisk(directory));
    List<Future<Boolean>> results = List.of(upload(uploads, 1), upload(uploads, 2));
    paused.acquire(2);
    connected.complete(false);
    results.forEach(
        result -> assertThatThrownBy(result::get).hasRootCauseMessage("connection lost"));
    assertThat(uploads.files() + pool.used()).isZero();
  }
}

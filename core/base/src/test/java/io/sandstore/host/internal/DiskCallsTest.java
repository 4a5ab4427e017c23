package io.sandstore.host.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class DiskCallsTest {
  private static <T> Future<T> start(Callable<T> task) {
    FutureTask<T> result = new FutureTask<>(task);
    Thread.ofVirtual().start(result);
    return result;
  }

  @Test
  void blockedCallsLeaveCarriersAndWritesLeaveTheReadThreads() throws Exception {
    DiskCalls calls = new DiskCalls(8, 32);
    BlockingQueue<Thread> entered = new LinkedBlockingQueue<>();
    CompletableFuture<Boolean> disk = new CompletableFuture<>();
    DiskCalls.Call<Boolean, RuntimeException> stalled =
        () -> entered.add(Thread.currentThread()) && disk.join();
    List<Future<Boolean>> results = new ArrayList<>();
    List<Thread> blocked = new ArrayList<>();
    for (int i = 0; i < 4 + 16 + 2 + 32; i++) {
      boolean writes = i < 4 + 16;
      results.add(start(() -> writes ? calls.runWrite(stalled) : calls.runRead(stalled)));
      blocked.add(entered.take());
    }
    assertThat(blocked).filteredOn(Thread::isVirtual).hasSize(6);

    disk.complete(true);
    for (Future<Boolean> result : results) {
      assertThat(result.get()).isTrue();
    }
    assertThat(start(() -> calls.runRead(DiskCalls::isIoThread)).get()).isFalse();
  }

  @Test
  void failureOnAnIoThreadReachesTheCallerUnchanged() {
    DiskCalls calls = new DiskCalls(1, 2);
    IOException failure = new NoSuchFileException("block");
    assertThatThrownBy(
            start(
                    () ->
                        calls.runRead(
                            () -> {
                              throw failure;
                            }))
                ::get)
        .cause()
        .isSameAs(failure);
  }

  @Test
  void interruptedCallerWaitsForTheCallAndStaysInterrupted() throws Exception {
    DiskCalls calls = new DiskCalls(1, 2);
    Future<Boolean> result =
        start(
            () -> {
              Thread.currentThread().interrupt();
              return calls.runWrite(DiskCalls::isIoThread) && Thread.interrupted();
            });
    assertThat(result.get()).isTrue();
  }
}

package io.sandstore.integration.mount;

import java.util.concurrent.CompletionService;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorCompletionService;

/** Runs system calls on many platform threads. */
final class Concurrently {

  interface Task {
    void run(int index) throws Exception;
  }

  private Concurrently() {}

  /** Starts all threads together and waits for them. Throws the first failure immediately. */
  static void run(int threads, Task task) throws Exception {
    CompletionService<Integer> results =
        new ExecutorCompletionService<>(Thread.ofPlatform().daemon()::start);
    CountDownLatch started = new CountDownLatch(threads);
    for (int i = 0; i < threads; i++) {
      int index = i;
      var _ =
          results.submit(
              () -> {
                started.countDown();
                started.await();
                task.run(index);
                return index;
              });
    }
    for (int i = 0; i < threads; i++) {
      results.take().get();
    }
  }
}

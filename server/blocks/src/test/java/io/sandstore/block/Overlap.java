package io.sandstore.block;

import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;

/** Runs a rival in the middle of another operation, for as long as the rival is not blocked. */
final class Overlap<T> {

  private final FutureTask<T> rival;
  private final Thread thread;

  Overlap(Callable<T> rival) {
    this.rival = new FutureTask<>(rival);
    this.thread = Thread.ofPlatform().daemon().unstarted(this.rival);
  }

  /** On the first call, starts the rival and waits until it has finished or waits for a lock. */
  void here() throws InterruptedException {
    if (thread.getState() == Thread.State.NEW) {
      thread.start();
      while (!rival.isDone() && thread.getState() != Thread.State.WAITING) {
        Thread.sleep(1);
      }
    }
  }

  T result() throws Exception {
    return rival.get(30, TimeUnit.SECONDS);
  }
}

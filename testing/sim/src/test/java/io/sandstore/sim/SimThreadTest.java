package io.sandstore.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

class SimThreadTest {
  private static final long SECOND = Duration.ofSeconds(1).toNanos();

  private final World world = new World(1);
  private final Object monitor = new Object();
  private final List<String> events = new ArrayList<>();

  @Test
  void aMonitorHeldOutsideTheSimulationDoesNotChangeTheOrder() {
    CompletableFuture<Boolean> held = new CompletableFuture<>();
    CompletableFuture<Thread> contender = new CompletableFuture<>();
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              synchronized (monitor) {
                held.complete(true);
                while (contender.join().getState() != Thread.State.BLOCKED) {
                  LockSupport.parkNanos(SECOND / 100);
                }
                LockSupport.parkNanos(SECOND / 10);
              }
            });
    held.join();
    new SimProcess(world, "node", new SimNetwork(world))
        .host
        .threads()
        .start(
            "contender",
            () -> {
              contender.complete(Thread.currentThread());
              enter();
            });
    world.after(1, () -> events.add("timer"));

    world.run(SECOND, () -> false);

    assertThat(events).containsExactly("entered", "timer");
  }

  @Test
  void aNotificationFromOutsideTheSimulationDoesNotChangeTheOrder() {
    CompletableFuture<Thread> waiter = new CompletableFuture<>();
    AtomicBoolean notified = new AtomicBoolean();
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              while (waiter.join().getState() != Thread.State.WAITING) {
                LockSupport.parkNanos(SECOND / 100);
              }
              LockSupport.parkNanos(SECOND / 10);
              synchronized (monitor) {
                notified.set(true);
                monitor.notifyAll();
              }
            });
    Runnable task =
        () -> {
          waiter.complete(Thread.currentThread());
          synchronized (monitor) {
            try {
              while (!notified.get()) {
                monitor.wait();
              }
              events.add("notified");
            } catch (InterruptedException e) {
              Thread.currentThread().interrupt();
            }
          }
        };
    new SimThread("waiter", task, world::enqueue, Duration.ofSeconds(30)).start();
    world.after(1, () -> events.add("timer"));

    world.run(SECOND, () -> false);

    assertThat(events).containsExactly("notified", "timer");
  }

  @Test
  void waitingWithAContendedMonitorFailsTheRun() {
    Runnable holder =
        () -> {
          synchronized (monitor) {
            new CompletableFuture<>().join();
          }
        };
    Duration timeout = Duration.ofMillis(10);
    new SimThread("holder", holder, world::enqueue, timeout).start();
    world.after(1, new SimThread("contender", this::enter, world::enqueue, timeout)::start);

    assertThatThrownBy(() -> world.run(SECOND, () -> false))
        .hasMessageContaining("'contender' is blocked on a monitor");
  }

  private void enter() {
    synchronized (monitor) {
      events.add("entered");
    }
  }
}

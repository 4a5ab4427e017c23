package io.sandstore.task.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.Host;
import io.sandstore.host.jvm.JvmHost;
import io.sandstore.rpc.internal.Waits;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(30)
class TasksTest {
  private static final Host HOST = JvmHost.create(16);
  private static final List<Integer> ITEMS = IntStream.range(0, 100).boxed().toList();

  private final Parallel parallel = new Parallel(HOST.threads(), 4);
  private final AtomicInteger calls = new AtomicInteger();
  private final List<Integer> results = new ArrayList<>();

  private int failAtZero(int item) throws IOException {
    calls.incrementAndGet();
    if (item == 0) {
      throw new IOException("first");
    }
    return item;
  }

  private void addAll(OrderedTasks<Integer> tasks, int count) throws IOException {
    for (int item : ITEMS.subList(0, count)) {
      tasks.add(() -> failAtZero(item));
    }
  }

  @Test
  void failureIsThrownAtTheBoundAfterTheResultsOfTheRequestsInFlight() throws IOException {
    OrderedTasks<Integer> requests = OrderedTasks.ofRequests(HOST, results::add);
    addAll(requests, 32);
    assertThatThrownBy(() -> requests.add(() -> 32)).hasMessageContaining("first");
    assertThat(results).hasSize(31).isSorted();
  }

  @Test
  void noResultFollowsAFailedQuery() throws IOException {
    OrderedTasks<Integer> queries = OrderedTasks.ofQueries(HOST, results::add);
    addAll(queries, 64);
    assertThatThrownBy(() -> queries.add(() -> 64)).hasMessageContaining("first");
    assertThat(results).isEmpty();
  }

  @Test
  void groupRunsUpToItsCapacityAndNoFurther() throws IOException {
    CountDownLatch full = new CountDownLatch(3);
    AtomicInteger most = new AtomicInteger();
    try (TaskGroup group = new TaskGroup(HOST, 7)) {
      for (int i = 0; i < 100; i++) {
        group.start(
            2,
            () -> {
              most.accumulateAndGet(calls.incrementAndGet(), Math::max);
              full.countDown();
              full.await();
              calls.decrementAndGet();
            });
      }
    }
    assertThat(most).hasValue(3);
    assertThat(calls).hasValue(0);
  }

  @Test
  void forEachContinuesAfterAnErrorAndUntilFailureDoesNot() {
    assertThatThrownBy(() -> parallel.forEach(ITEMS, this::failAtZero)).hasMessage("first");
    assertThat(calls.getAndSet(0)).isEqualTo(ITEMS.size());
    assertThatThrownBy(() -> parallel.untilFailure(ITEMS, _ -> failAtZero(0))).hasMessage("first");
    assertThat(calls).hasValueBetween(1, 4);
  }

  @Test
  void resultsArriveInTheOrderOfTheItems() throws Exception {
    parallel.inOrder(ITEMS, item -> item, (_, result) -> results.add(result));
    assertThat(results).isEqualTo(ITEMS);
  }

  @Test
  void interruptEndsAllTasksBeforeItIsThrown() {
    Parallel.Work<Integer, Boolean> blocked =
        _ -> {
          try {
            return Waits.interruptibly(
                () -> {
                  new CountDownLatch(1).await();
                  return true;
                });
          } finally {
            calls.incrementAndGet();
          }
        };
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> parallel.inOrder(ITEMS, blocked, (_, _) -> {}))
        .isInstanceOf(InterruptedException.class);
    assertThat(calls).hasValue(4);
    Thread.currentThread().interrupt();
    assertThatThrownBy(() -> parallel.forEach(ITEMS, blocked::run))
        .isInstanceOf(InterruptedException.class);
    assertThat(calls).hasValue(8);
  }
}

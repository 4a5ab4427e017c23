package io.sandstore.chaos;

import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Repeats the same reads through a cache while other clients write. It sends no command, so it
 * keeps reading from its cache when a fault blocks the writers.
 *
 * <p>Of each series of equal results, only the first and the last go into the history. This keeps
 * the history short, and a result that stays stale still shows in the last read.
 */
final class Poller {

  private static final Duration PAUSE = Duration.ofMillis(10);

  /**
   * @param bytes the size of a register, or 0
   */
  record Read(Partition<?> partition, Operation.Kind kind, String path, int bytes) {}

  private record Series(Operation first, Operation last) {}

  private final Map<Integer, Series> series = new HashMap<>();
  private final List<Read> reads;

  Poller(List<Read> reads) {
    this.reads = reads;
  }

  /**
   * Polls until {@code wanted} is false, and completes the histories.
   *
   * @param held true while the load must pause
   */
  void run(Client client, BooleanSupplier wanted, BooleanSupplier held) {
    for (int turn = 0; wanted.getAsBoolean() && !reads.isEmpty(); turn++) {
      if (!held.getAsBoolean()) {
        Read read = reads.get(turn % reads.size());
        add(
            turn % reads.size(),
            client.run(read.partition.path(), read.kind, read.path, "", 0, read.bytes));
      }
      LockSupport.parkNanos(PAUSE.toNanos());
    }
    finish();
  }

  /** Records the outcome of the read with this index. */
  void add(int read, Operation operation) {
    if (operation.result().isEmpty()) {
      return;
    }
    Series current = series.get(read);
    if (current != null && current.first.result().equals(operation.result())) {
      series.put(read, new Series(current.first, operation));
      return;
    }
    if (current != null) {
      record(read, current);
    }
    series.put(read, new Series(operation, operation));
  }

  void finish() {
    series.forEach(this::record);
    series.clear();
  }

  private void record(int read, Series ended) {
    Partition<?> partition = reads.get(read).partition;
    partition.add(ended.first);
    if (!ended.last.equals(ended.first)) {
      partition.add(ended.last);
    }
  }
}

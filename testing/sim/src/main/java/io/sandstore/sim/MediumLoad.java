package io.sandstore.sim;

import static io.sandstore.sim.BrokenRule.require;

import io.sandstore.host.Failures;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Random concurrent calls of a medium, and a model of what it has promised. The model outlives
 * crashes. Each thread changes only its own ids.
 */
final class MediumLoad {

  private static final int THREADS = 4;
  private static final int BLOCK_BYTES_MAX = 20_000;

  /** The writes of one id since its last deletion. Thread-safe. */
  private static final class History {

    /** The oldest is the last one that was synced, if any was. */
    private final List<byte[]> versions = new ArrayList<>();

    private boolean durable;

    /** The last write that returned in the running process. */
    private volatile byte @Nullable [] written;

    synchronized void writing(byte[] bytes) {
      versions.add(bytes);
    }

    synchronized void synced(byte[] bytes) {
      int index = versions.indexOf(bytes);
      if (index >= 0) {
        versions.subList(0, index).clear();
        durable = true;
      }
    }

    synchronized void deleting() {
      versions.clear();
      durable = false;
      written = null;
    }

    /** Returns the contents that a crash may leave; empty if it may leave anything. */
    synchronized List<byte[]> promised() {
      return durable ? List.copyOf(versions) : List.of();
    }
  }

  private final NavigableMap<Long, History> histories = new ConcurrentSkipListMap<>();
  private final long firstId;
  private int verified;

  MediumLoad(long firstId) {
    this.firstId = firstId;
  }

  /**
   * Returns the threads of one process.
   *
   * @param replaces whether existing ids are also written
   */
  List<BrokenRule.Calls> tasks(MediumCalls calls, int operations, boolean replaces) {
    Semaphore syncing = new Semaphore(1);
    return IntStream.range(0, THREADS)
        .<BrokenRule.Calls>mapToObj(
            thread ->
                () -> {
                  for (int i = 0; i < operations; i++) {
                    call(calls, thread, replaces, syncing);
                  }
                })
        .toList();
  }

  private void call(MediumCalls calls, int thread, boolean replaces, Semaphore syncing)
      throws IOException {
    Random random = calls.random();
    List<Long> own = histories.keySet().stream().filter(id -> isOwn(id, thread)).toList();
    long fresh = own.isEmpty() ? firstId + thread : own.getLast() + THREADS;
    long existing = own.isEmpty() ? fresh : own.get(random.nextInt(own.size()));
    switch (random.nextInt(12)) {
      case 0, 1, 2 -> write(calls, fresh);
      case 3, 4, 5 -> write(calls, replaces ? existing : fresh);
      case 6, 7, 8 -> sync(calls, syncing);
      case 9 -> delete(calls, existing);
      case 10 -> requireListed(calls, own);
      default -> readDuringChanges(calls, existing + 1);
    }
  }

  private boolean isOwn(long id, int thread) {
    return (id - firstId) % THREADS == thread;
  }

  private History history(long id) {
    return histories.computeIfAbsent(id, _ -> new History());
  }

  private void write(MediumCalls calls, long id) throws IOException {
    byte[] bytes = calls.randomBytes(1 + calls.random().nextInt(BLOCK_BYTES_MAX));
    History history = history(id);
    history.writing(bytes);
    calls.write(id, bytes);
    history.written = bytes;
    calls.requireBlock("ReadsWrites", id, bytes);
  }

  /** A node halts after a failed sync, so then the permit is not released. */
  private void sync(MediumCalls calls, Semaphore syncing) throws IOException {
    syncing.acquireUninterruptibly();
    Map<Long, byte[]> covered = new TreeMap<>();
    histories.forEach(
        (id, history) -> Optional.ofNullable(history.written).ifPresent(b -> covered.put(id, b)));
    calls.medium().sync();
    covered.forEach((id, bytes) -> history(id).synced(bytes));
    syncing.release();
  }

  private void delete(MediumCalls calls, long id) throws IOException {
    history(id).deleting();
    calls.medium().delete(id);
    calls.requireAbsent("Deletes", id);
  }

  private void requireListed(MediumCalls calls, List<Long> own) throws IOException {
    Set<Long> listed = calls.listAll();
    for (long id : own) {
      byte[] bytes = history(id).written;
      if (bytes != null) {
        require(listed.contains(id), "ListsAll", "list omits block %d", id);
        calls.requireBlock("ReadsWrites", id, bytes);
      }
    }
  }

  private static void readDuringChanges(MediumCalls calls, long id) {
    try {
      var _ = calls.read(id, 0, BLOCK_BYTES_MAX);
    } catch (IOException | RuntimeException e) {
      // A read that overlaps a write or delete may fail.
    }
  }

  /** Verifies a medium that was just opened after a crash. */
  void verifyRecovered(MediumCalls calls, String crash) throws IOException {
    histories.values().forEach(history -> history.written = null);
    Set<Long> listed = calls.listAll();
    for (Map.Entry<Long, History> entry : histories.entrySet()) {
      long id = entry.getKey();
      List<byte[]> promised = entry.getValue().promised();
      Optional<byte[]> found = Optional.empty();
      String state;
      try {
        found = calls.read(id, 0, BLOCK_BYTES_MAX + 1);
        state = found.isEmpty() ? "is missing" : "has other bytes";
      } catch (IOException e) {
        state = "cannot be read (" + Failures.describe(e) + ")";
      }
      boolean intact =
          found.filter(b -> promised.stream().anyMatch(p -> Arrays.equals(p, b))).isPresent();
      require(
          promised.isEmpty() || intact,
          promised.size() == 1 ? "Durable" : "AtomicReplace",
          promised.size() == 1
              ? "block %d was written and synced, but %s after %s"
              : "block %d was synced and then replaced, but %s after %s; it must have the old or the new bytes",
          id,
          state,
          crash);
      require(
          found.isEmpty() || listed.contains(id),
          "ListsAll",
          "block %d is readable after %s, but list omits it",
          id,
          crash);
      verified += intact ? 1 : 0;
    }
  }

  /** Returns how often a synced block was found intact after a crash. */
  int verified() {
    return verified;
  }
}

package io.sandstore.chaos.mixed;

import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Callable;

/** Records one seed's operations, findings and progress. Thread-safe. */
final class Journal implements AutoCloseable {

  /** Ends a seed after a finding that was already printed. */
  static final class Stop extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  private static final int RECENT = 25;

  private final long seed;
  private final boolean keepGoing;
  private final PrintWriter file;
  private final long startNanos = System.nanoTime();
  private final Deque<String> recent = new ArrayDeque<>();
  private final Map<String, Integer> counts = new TreeMap<>();
  private final Set<String> findings = new HashSet<>();
  private volatile long progressNanos = startNanos;
  private volatile boolean closed;

  Journal(long seed, Path path, boolean keepGoing) throws IOException {
    this.seed = seed;
    this.keepGoing = keepGoing;
    this.file = new PrintWriter(Files.newBufferedWriter(path), true);
  }

  synchronized void log(String text) {
    progress();
    String line =
        String.format(Locale.ROOT, "%7.2f s  %s", (progressNanos - startNanos) / 1e9, text);
    file.println(line);
    recent.addLast(line);
    if (recent.size() > RECENT) {
      recent.removeFirst();
    }
  }

  /** Restarts the time after which the seed counts as hung. */
  void progress() {
    requireOpen();
    progressNanos = System.nanoTime();
  }

  /** Ends a thread that has outlived its seed. */
  void requireOpen() {
    if (closed) {
      throw new Stop();
    }
  }

  Duration idle() {
    return Duration.ofNanos(System.nanoTime() - progressNanos);
  }

  /** Polls a condition. One that never holds is reported like a call that never returns. */
  void await(String what, Callable<Boolean> condition) throws Exception {
    log("wait until " + what);
    while (true) {
      try {
        if (condition.call()) {
          progress();
          return;
        }
      } catch (PosixException e) {
        if (!Errors.isUncertain(e)) {
          throw e;
        }
      }
      Thread.sleep(300);
      requireOpen();
    }
  }

  void check(boolean holds, String finding) {
    if (!holds) {
      fail(finding);
    }
  }

  /** Reports a finding. Returns only with {@code --keep-going}. */
  void fail(String finding) {
    report(finding);
    if (!keepGoing) {
      throw new Stop();
    }
  }

  synchronized void report(String finding) {
    if (!closed && findings.add(finding)) {
      file.println("FINDING: " + finding);
      System.out.printf("FINDING with seed %d: %s%n", seed, finding);
      if (findings.size() == 1) {
        recent.forEach(System.out::println);
      }
    }
  }

  synchronized int findings() {
    return findings.size();
  }

  synchronized void count(String name) {
    counts.merge(name, 1, Integer::sum);
  }

  synchronized String counts() {
    return counts.toString();
  }

  @Override
  public synchronized void close() {
    closed = true;
    file.close();
  }
}

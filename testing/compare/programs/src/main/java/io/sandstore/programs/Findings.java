package io.sandstore.programs;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/** What runs of a program in one place came to, and the times of the latest run's parts. */
final class Findings {

  private final List<String> results = new ArrayList<>();
  private final Map<String, Duration> times = new LinkedHashMap<>();
  private boolean failed;

  /** Does a part of the work, whose result is noted, and measures it. */
  void part(String name, Callable<?> work) throws Exception {
    long began = System.nanoTime();
    note(name + ": " + work.call());
    times.put(name, Duration.ofNanos(System.nanoTime() - began));
  }

  /** A run ended early. */
  void failed(Exception e) {
    failed = true;
    note("failed: " + e);
    e.printStackTrace();
  }

  /** Every run should come to the same, which is said once. */
  private void note(String result) {
    if (!results.contains(result)) {
      results.add(result);
    }
  }

  boolean sameAs(Findings other) {
    return !failed && !other.failed && results.equals(other.results);
  }

  List<String> results() {
    return results;
  }

  Map<String, Duration> times() {
    return times;
  }
}

package io.sandstore.experiment;

import io.sandstore.bench.internal.load.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Sums the CPU time that other programs take on the nodes' machine between samples. */
final class OtherLoad {

  private static final boolean LINUX = Files.exists(Path.of("/proc/stat"));

  private final Shell machine;
  private Optional<ProcessTable> lastTable = Optional.empty();
  private Map<Long, Double> lastSeconds = Map.of();
  private long lastNanos;
  private double others;
  private double all;

  OtherLoad(Shell machine) {
    this.machine = machine;
  }

  /** Ends an interval and starts the next. A failed sample only makes the interval longer. */
  synchronized void sample() {
    try {
      if (LINUX || !machine.equals(Shell.HERE)) {
        sampleLinux();
      } else {
        sampleMac();
      }
    } catch (IOException e) {
      // The load does not depend on it, and reports a lost machine itself.
    }
  }

  /** Excludes the time until the next sample. */
  synchronized void pause() {
    lastTable = Optional.empty();
    lastSeconds = Map.of();
  }

  /** Returns their share of all processors, or -1 if no interval was measured. */
  synchronized double percent() {
    return all > 0 ? Math.clamp(100 * others / all, 0, 100) : -1;
  }

  private void sampleLinux() throws IOException {
    ProcessTable now = readLinux();
    if (lastTable.isPresent()) {
      Optional<Long> ticks = now.othersSince(lastTable.get());
      if (ticks.isPresent()) {
        others += ticks.get();
        all += now.all() - lastTable.get().all();
      }
    }
    lastTable = Optional.of(now);
  }

  private ProcessTable readLinux() throws IOException {
    if (machine.equals(Shell.HERE)) {
      return ProcessTable.ofThisMachine();
    }
    ProcessTable node = ProcessTable.ofNode(machine);
    return LINUX ? node.with(ProcessTable.ofThisMachine()) : node;
  }

  /** Misses the processes that start and exit between two samples. */
  private void sampleMac() throws IOException {
    Map<Long, Double> now = parsePs(machine.run("ps", "-A", "-o", "pid=", "-o", "time="));
    long nanos = System.nanoTime();
    ProcessHandle self = ProcessHandle.current();
    Set<Long> ours =
        Stream.concat(Stream.of(self), self.descendants())
            .map(ProcessHandle::pid)
            .collect(Collectors.toSet());
    if (!lastSeconds.isEmpty()) {
      for (Map.Entry<Long, Double> process : now.entrySet()) {
        if (process.getKey() != 0 && !ours.contains(process.getKey())) {
          others +=
              Math.max(0, process.getValue() - lastSeconds.getOrDefault(process.getKey(), 0.0));
        }
      }
      all += (nanos - lastNanos) / 1e9 * Runtime.getRuntime().availableProcessors();
    }
    lastSeconds = now;
    lastNanos = nanos;
  }

  /** Returns the CPU seconds by process ID, from lines such as {@code 412 93:07.25}. */
  static Map<Long, Double> parsePs(String text) {
    Map<Long, Double> seconds = new HashMap<>();
    for (String line : text.lines().map(String::strip).toList()) {
      if (line.matches("\\d+ +\\d+:\\d+[.,]\\d+")) {
        String[] fields = line.replace(',', '.').split("[ :]+", -1);
        seconds.put(
            Long.valueOf(fields[0]),
            60 * Long.parseLong(fields[1]) + Double.parseDouble(fields[2]));
      }
    }
    return seconds;
  }
}

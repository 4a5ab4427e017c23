package io.sandstore.sim;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * Processes that run simulation seeds, one seed at a time each. Concurrent simulations in one JVM
 * would share the JDK's and the logger's state in an order that no seed decides. The processes are
 * reused across profiles, because JIT compilation costs as much as dozens of seeds.
 */
final class SeedWorkers implements AutoCloseable {

  private static final String RESULT = "RESULT ";

  private final List<Process> processes = new ArrayList<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  SeedWorkers(int count, String... compilerOptions) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of(compilerOptions));
    command.addAll(
        List.of(
            "-Xmx800m",
            "-XX:+UseSerialGC",
            "--add-opens=java.base/java.lang=ALL-UNNAMED",
            "-Djdk.trackAllThreads=false",
            "-Dlogback.configurationFile=" + System.getProperty("logback.configurationFile"),
            "-cp",
            System.getProperty("java.class.path"),
            SeedWorkers.class.getName()));
    for (int i = 0; i < count; i++) {
      processes.add(new ProcessBuilder(command).redirectErrorStream(true).start());
    }
  }

  /** Runs consecutive seeds. Returns each seed's summary, or a line that starts with FAILED. */
  Map<Long, String> run(String profile, long first, long seeds, int steps)
      throws InterruptedException, ExecutionException {
    Map<Long, String> results = new ConcurrentSkipListMap<>();
    List<Callable<Object>> shares = new ArrayList<>();
    for (int i = 0; i < processes.size(); i++) {
      Process process = processes.get(i);
      long start = first + i;
      shares.add(
          () -> {
            for (long seed = start; seed < first + seeds; seed += processes.size()) {
              results.put(seed, request(process, seed + " " + steps + " " + profile));
            }
            return null;
          });
    }
    for (Future<Object> share : threads.invokeAll(shares, 2, TimeUnit.HOURS)) {
      share.get();
    }
    return results;
  }

  private static String request(Process process, String request) throws IOException {
    BufferedWriter input = process.outputWriter(UTF_8);
    input.write(request + "\n");
    input.flush();
    String last = "";
    for (String line; (line = process.inputReader(UTF_8).readLine()) != null; last = line) {
      if (line.startsWith(RESULT)) {
        return line.substring(RESULT.length());
      }
    }
    throw new IOException(
        "the worker exited during '%s'; its last line: %s".formatted(request, last));
  }

  @Override
  public void close() {
    processes.forEach(Process::destroyForcibly);
    threads.close();
  }

  /** The worker: reads lines of seed, steps and profile, and prints a result for each. */
  public static void main(String[] args) throws IOException {
    BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = requests.readLine()) != null; ) {
      String[] words = line.split(" ", 3);
      System.out.println(
          RESULT + result(Long.parseLong(words[0]), words[2], Integer.parseInt(words[1])));
    }
    System.exit(0);
  }

  private static String result(long seed, String profile, int steps) {
    try {
      Simulation.Summary s = new Simulation(seed, profile).run(steps);
      String faults =
          s.faults().entrySet().stream()
              .map(fault -> fault.getKey() + "=" + fault.getValue())
              .collect(Collectors.joining(";"));
      return "%016x %d %d %d %d %d %s"
          .formatted(
              s.fingerprint(),
              s.acknowledged(),
              s.caughtUp().toMillis(),
              s.clean().toMillis(),
              s.locked(),
              s.told(),
              faults);
    } catch (RuntimeException | Error e) {
      return "FAILED " + e.toString().replace('\n', ' ');
    }
  }
}

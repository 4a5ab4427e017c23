package io.sandstore.chaos.mixed;

import io.sandstore.testkit.faults.Laptop;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Controls the real programs of one round of a {@link Desk}, through the local files that {@code
 * desk/rounds.py} describes.
 */
final class Programs {

  /** The interpreter that sees Debian's h5py and lmdb. */
  private static final String PYTHON = "/usr/bin/python3";

  /** Enough for most writers to get their lock. */
  private static final Duration HOLD_TIME = Duration.ofSeconds(5);

  private final Deployment deployment;
  private final Journal journal;
  private final Desk.Options options;
  private final Path directory;
  private final int seed;
  private final List<Process> machines = new ArrayList<>();
  private final List<File> stuck = new ArrayList<>();

  Programs(Deployment deployment, Desk.Options options, String round, int seed) throws IOException {
    this.deployment = deployment;
    this.options = options;
    this.seed = seed;
    journal = deployment.journal;
    directory = Files.createDirectory(deployment.directory.resolve(round));
    Files.createFile(directory.resolve("findings"));
  }

  /** Runs a phase to its end. */
  void run(String phase) throws IOException, InterruptedException {
    journal.log(phase + " in " + directory);
    awaitExit(deployment.start(command(phase)));
  }

  void start(Laptop laptop) throws IOException {
    raise("calm");
    machines.add(deployment.start(laptop.host(command("work-on-laptop"))));
    machines.add(deployment.start(command("work-on-server")));
  }

  void stop() throws IOException, InterruptedException {
    journal.log("stop the programs");
    raise("stop");
    for (Process machine : machines) {
      awaitExit(machine);
    }
  }

  /**
   * Makes the laptop's writers that have a competitor stay in a transaction until the next fault.
   */
  void holdTransactions() throws IOException, InterruptedException {
    raise("hold");
    Thread.sleep(HOLD_TIME);
  }

  void duringFault(Action fault) throws Exception {
    Files.delete(directory.resolve("calm"));
    raise("disturbed");
    raise("fault");
    fault.run();
    Files.deleteIfExists(directory.resolve("hold"));
    Files.delete(directory.resolve("fault"));
    raise("calm");
  }

  /** Waits until every worker has completed another step. One that does not is a finding. */
  void awaitProgress() throws IOException, InterruptedException {
    journal.log("wait until every program has made progress");
    Map<File, Long> waiting = new TreeMap<>();
    ledgers().forEach(ledger -> waiting.put(ledger, ledger.length()));
    stuck.forEach(waiting::remove);
    raise("waiting");
    List<String> slowest = List.of();
    long endNanos = System.nanoTime() + options.patience().toNanos();
    while (!waiting.isEmpty() && System.nanoTime() - endNanos < 0) {
      slowest = waiting.keySet().stream().map(File::getName).toList();
      Thread.sleep(100);
      journal.progress();
      waiting.entrySet().removeIf(before -> before.getKey().length() > before.getValue());
    }
    Files.delete(directory.resolve("waiting"));
    journal.log("the slowest were " + slowest);
    stuck.addAll(waiting.keySet());
  }

  /** Records the steps that a snapshot must contain if it is taken from now on. */
  void copyLedgers() throws IOException {
    Path copies = Files.createDirectory(directory.resolve("ledgers-busy"));
    for (File ledger : ledgers()) {
      Files.copy(ledger.toPath(), copies.resolve(ledger.getName()));
    }
  }

  /** Adds each program's acknowledged writes to the journal's counts. */
  void count() throws IOException {
    for (File ledger : ledgers()) {
      if (ledger.getName().contains(".writer")) {
        String program = ledger.getName().substring(0, ledger.getName().indexOf('.'));
        Files.readAllLines(ledger.toPath()).forEach(_ -> journal.count(program));
      }
    }
  }

  List<String> findings() throws IOException {
    String limit = ": no progress for " + options.patience().toSeconds() + " s";
    return Stream.concat(
            Files.readAllLines(directory.resolve("findings")).stream(),
            stuck.stream().map(ledger -> ledger.getName() + limit))
        .distinct()
        .toList();
  }

  private List<File> ledgers() throws IOException {
    try (Stream<Path> files = Files.list(directory.resolve("ledgers"))) {
      return files.map(Path::toFile).toList();
    }
  }

  private void raise(String flag) throws IOException {
    Files.writeString(directory.resolve(flag), "");
  }

  private ProcessBuilder command(String phase) {
    ProcessBuilder command =
        new ProcessBuilder(
            PYTHON, "-BEs", "-m", "desk", phase, directory.toString(), "" + seed, options.jobs());
    command.environment().keySet().retainAll(List.of("PATH", "LC_ALL"));
    command.environment().put("OPENBLAS_NUM_THREADS", "1"); // the workers fork
    return command
        .directory(options.programs().toFile())
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(log().toFile()));
  }

  private Path log() {
    return directory.resolve("programs.log");
  }

  private void awaitExit(Process process) throws IOException, InterruptedException {
    if (process.waitFor() != 0) {
      throw new IOException("the programs exited with " + process.exitValue() + "; see " + log());
    }
  }
}

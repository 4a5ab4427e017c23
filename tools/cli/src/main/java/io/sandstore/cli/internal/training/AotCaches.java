package io.sandstore.cli.internal.training;

import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.host.ClassLocation;
import io.sandstore.host.Failures;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Creates the AOT caches for the jar and the Java runtime that run this class: {@code servers.aot}
 * for long-lived processes and {@code commands.aot} for the others. A cache appears only after a
 * JVM has started from it.
 */
final class AotCaches {

  private static final String SERVERS = "servers";
  private static final String COMMANDS = "commands";
  private static final String NO_PROFILES = "jvm_training_without_profiles";

  /** For the whole run, also under emulation. */
  private static final Duration TIME_LIMIT = Duration.ofMinutes(30);

  private static final int LOG_LINES = 30;

  private final List<Process> children = new CopyOnWriteArrayList<>();
  private final Path jar;
  private final Path output;
  private final TrainingCluster cluster;

  private AotCaches(Path jar, Path output, TrainingCluster cluster) {
    this.jar = jar;
    this.output = output;
    this.cluster = cluster;
  }

  /**
   * @param args the output directory, the rounds of load, and optionally {@code --servers-only}.
   *     With 0 rounds nothing is mounted, and the caches have classes but no method profiles
   */
  public static void main(String[] args) throws Exception {
    int rounds = Integer.parseInt(args[1]);
    boolean withCommands = !List.of(args).contains("--servers-only");
    AotCaches caches =
        new AotCaches(
            ClassLocation.of(AotCaches.class),
            Path.of(args[0]).toAbsolutePath(),
            TrainingCluster.prepare(Files.createTempDirectory("sandstore-training"), rounds > 0));
    OnSignal.orExit(caches::cleanUp);
    try {
      inBackground(() -> caches.create(rounds, withCommands))
          .get(TIME_LIMIT.toSeconds(), TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      caches.printLogs();
      System.err.println("the training cluster failed: " + Failures.describe(e));
      System.exit(1);
    }
  }

  private interface Step {
    void run() throws Exception;
  }

  private static Future<Boolean> inBackground(Step step) {
    FutureTask<Boolean> task =
        new FutureTask<>(
            () -> {
              step.run();
              return true;
            });
    Thread.ofPlatform().daemon().start(task);
    return task;
  }

  private void create(int rounds, boolean withCommands) throws Exception {
    String compiler = rounds > 0 ? "jvm_long_lived" : NO_PROFILES;
    Process servers = record(SERVERS, JvmOptions.of("jvm_training_heap", compiler));
    while (!Files.exists(cluster.ready())) {
      if (servers.waitFor(Duration.ofMillis(50))) {
        throw new IOException("the training cluster exited with " + servers.exitValue());
      }
    }
    Future<Boolean> load = inBackground(() -> applyLoad(rounds));
    List<Future<Boolean>> others = new ArrayList<>();
    if (withCommands) {
      Process commands = record(COMMANDS, JvmOptions.of("jvm_client_heap", NO_PROFILES));
      while (!Files.exists(TrainingCommands.done(cluster)) && commands.isAlive()) {
        Thread.sleep(Duration.ofMillis(50));
      }
      others.add(inBackground(() -> assemble(COMMANDS, commands, NO_PROFILES)));
    }
    load.get();
    servers.getOutputStream().close();
    assemble(SERVERS, servers, compiler);
    for (Future<Boolean> other : others) {
      other.get();
    }
  }

  private void applyLoad(int rounds) throws IOException {
    for (int i = 0; i < rounds; i++) {
      if (cluster.isMounted()) {
        new MountLoad(cluster.mountPoint().directory()).run();
      }
      new GatewayLoad(cluster).run();
    }
  }

  private Process record(String name, List<String> options) throws IOException {
    options.addAll(List.of("-XX:AOTMode=record", configuration(name)));
    List<String> program = new ArrayList<>(List.of("io.sandstore.cli.TrainingRun", name));
    program.addAll(cluster.arguments());
    return java(name, options, program);
  }

  /** Waits for the end of a training run, and turns its record into a cache. */
  private void assemble(String name, Process training, String compiler)
      throws IOException, InterruptedException {
    await(training);
    String cache = "-XX:AOTCache=" + unverified(name);
    List<String> create = JvmOptions.of("jvm_cache_writer", compiler);
    create.addAll(List.of("-XX:AOTMode=create", configuration(name), cache));
    await(java(name, create, List.of()));

    List<String> verify = JvmOptions.of("jvm_client_heap", "jvm_short_lived");
    verify.addAll(List.of("-XX:AOTMode=on", cache));
    await(java(name, verify, List.of(JvmOptions.MAIN_CLASS, "--help")));
    Files.move(unverified(name), output.resolve(name + ".aot"), StandardCopyOption.ATOMIC_MOVE);
  }

  private String configuration(String name) {
    return "-XX:AOTConfiguration=" + cluster.directory().resolve(name + ".aotconf");
  }

  private Path unverified(String name) {
    return output.resolve(name + ".aot.new");
  }

  private Process java(String name, List<String> options, List<String> program) throws IOException {
    List<String> command = JvmOptions.of("jvm_common");
    command.addFirst(JvmOptions.java());
    command.addAll(options);
    command.addAll(List.of("-cp", jar.toString()));
    command.addAll(program);
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(cluster.directory().toFile())
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(log(name).toFile()));
    // Settings, credentials and JVM options of the caller must not reach the training cluster.
    builder.environment().keySet().retainAll(List.of("PATH", "LD_LIBRARY_PATH"));
    builder.environment().put("LC_ALL", "C.UTF-8");
    Process process = builder.start();
    children.add(process);
    return process;
  }

  private static void await(Process process) throws IOException, InterruptedException {
    if (process.waitFor() != 0) {
      throw new IOException("a JVM exited with " + process.exitValue());
    }
  }

  private Path log(String name) {
    return cluster.directory().resolve(name + ".log");
  }

  private void printLogs() throws IOException {
    for (Path log : List.of(log(SERVERS), log(COMMANDS))) {
      String text = Files.exists(log) ? Files.readString(log) : "";
      // Without routine lines and deep stack frames, so that the cause is among the last lines.
      List<String> lines =
          text.replaceAll("((?:\tat .*\n){3})(?:\tat .*\n)++", "$1")
              .lines()
              .filter(line -> !line.contains(" INFO ") && !line.contains("[warning][aot]"))
              .toList();
      lines.stream().skip(Math.max(0, lines.size() - LOG_LINES)).forEach(System.err::println);
    }
  }

  private void cleanUp() {
    // onExit() waits on the pid, which may have been reused if the process has exited.
    children.stream()
        .filter(Process::isAlive)
        .forEach(child -> child.destroyForcibly().onExit().join());
    try {
      cluster.unmount();
      Files.deleteIfExists(unverified(SERVERS));
      Files.deleteIfExists(unverified(COMMANDS));
      LocalCluster.wipe(cluster.directory());
    } catch (IOException e) {
      System.err.println("cannot remove " + cluster.directory() + ": " + e.getMessage());
    }
  }
}

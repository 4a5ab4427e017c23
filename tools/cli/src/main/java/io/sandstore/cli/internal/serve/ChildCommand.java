package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.host.Failures;
import java.io.IOException;
import java.lang.invoke.MethodHandleProxies;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Model.CommandSpec;

/** Runs a user's command in the foreground, and forwards signals to it. */
public final class ChildCommand {

  /** The shell's exit code for a command that cannot be started. */
  private static final int NOT_FOUND = 127;

  /** The JVM uses USR2 and QUIT itself. */
  private static final List<String> FORWARDED = List.of("TERM", "INT", "HUP", "USR1");

  /** A signal to the process group can end the child before this process handles it. */
  private static final Duration SAME_SIGNAL = Duration.ofSeconds(1);

  private ChildCommand() {}

  /** Rejects a command that does not follow {@code --}, and so may be a mistaken argument. */
  public static void requireSeparator(CommandSpec spec, List<String> command) {
    List<String> words = spec.root().commandLine().getParseResult().expandedArgs();
    if (!words.get(words.size() - command.size() - 1).equals("--")) {
      throw new IllegalArgumentException(
          "unexpected argument '%s': put a command to run after '--'"
              .formatted(command.getFirst()));
    }
  }

  /** Returns the command's exit code, which is 128 plus the number of a signal that killed it. */
  public static int run(ProcessBuilder command) throws InterruptedException {
    CompletableFuture<Process> started = new CompletableFuture<>();
    CompletableFuture<Long> exitNanos = new CompletableFuture<>();
    for (String signal : FORWARDED) {
      handle(signal, () -> forward(signal, started.join(), exitNanos));
    }
    try {
      Process child = command.inheritIO().start();
      started.complete(child);
      int status = child.waitFor();
      exitNanos.complete(System.nanoTime());
      return status;
    } catch (IOException e) {
      Output.error(Failures.describe(e));
      return NOT_FOUND;
    }
  }

  private static void forward(String signal, Process child, CompletableFuture<Long> exitNanos) {
    if (!child.isAlive()) {
      if (exitNanos.isDone() && System.nanoTime() - exitNanos.join() > SAME_SIGNAL.toNanos()) {
        Runtime.getRuntime().halt(child.exitValue()); // The user does not want to wait for cleanup.
      }
      return;
    }
    if (signal.equals("INT") && isInForeground()) {
      return; // The terminal sends Ctrl-C to the child too.
    }
    try {
      new ProcessBuilder("/bin/sh", "-c", "kill -s " + signal + " " + child.pid()).start();
    } catch (IOException _) {
      child.destroy();
    }
  }

  /** Returns true if this process belongs to the foreground process group of a terminal. */
  private static boolean isInForeground() {
    try {
      String stat = Files.readString(Path.of("/proc/self/stat"), StandardCharsets.ISO_8859_1);
      // After the name: state, parent, group, session, terminal, the terminal's foreground group.
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      return fields[2].equals(fields[5]);
    } catch (IOException _) {
      return System.console() != null;
    }
  }

  /** Uses sun.misc.Signal by reflection, because javac warns of it. */
  private static void handle(String name, Runnable action) {
    try {
      Class<?> signal = Class.forName("sun.misc.Signal");
      Class<?> handler = Class.forName("sun.misc.SignalHandler");
      var run =
          MethodHandles.publicLookup()
              .findVirtual(Runnable.class, "run", MethodType.methodType(void.class))
              .bindTo(action);
      signal
          .getMethod("handle", signal, handler)
          .invoke(
              null,
              signal.getConstructor(String.class).newInstance(name),
              MethodHandleProxies.asInterfaceInstance(
                  handler, MethodHandles.dropArguments(run, 0, signal)));
    } catch (ReflectiveOperationException e) {
      Output.warn("cannot forward SIG" + name + " to the command: " + Failures.describe(e));
    }
  }
}

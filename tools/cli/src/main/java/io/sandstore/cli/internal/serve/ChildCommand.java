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
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Runs a user's command in the foreground, and forwards signals to it. */
final class ChildCommand {

  /** The shell's exit code for a command that cannot be started. */
  private static final int NOT_FOUND = 127;

  /** The JVM uses USR2 and QUIT itself. */
  private static final List<String> FORWARDED = List.of("TERM", "INT", "HUP", "USR1");

  private ChildCommand() {}

  /** Returns the command's exit code, which is 128 plus the number of a signal that killed it. */
  static int run(ProcessBuilder command) throws InterruptedException {
    CompletableFuture<Process> started = new CompletableFuture<>();
    for (String signal : FORWARDED) {
      handle(signal, () -> forward(signal, started.join()));
    }
    try {
      Process child = command.inheritIO().start();
      started.complete(child);
      return child.waitFor();
    } catch (IOException e) {
      Output.error(Failures.describe(e));
      return NOT_FOUND;
    }
  }

  private static void forward(String signal, Process child) {
    if (!child.isAlive()) {
      Runtime.getRuntime().halt(child.exitValue()); // The user does not want to wait for cleanup.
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

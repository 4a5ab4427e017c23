package io.sandstore.bench.internal.load;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Other programs on some machine, waited for.
 *
 * @param prefix the words that take a command there
 */
public record Shell(List<String> prefix) {

  public static final Shell HERE = new Shell(List.of());

  private static final Duration LIMIT = Duration.ofMinutes(10);
  private static final Duration GRACE = Duration.ofSeconds(20);

  /** One that puts these words before each command. */
  public Shell through(String... words) {
    return new Shell(whole(List.of(words)));
  }

  private List<String> whole(List<String> command) {
    return Stream.concat(prefix.stream(), command.stream()).toList();
  }

  /**
   * Runs a program.
   *
   * @return its standard output
   * @throws IOException if it is missing, fails, or does not end within ten minutes
   */
  public String run(List<String> command) throws IOException {
    if (Thread.currentThread().isInterrupted()) {
      throw new IOException("interrupted");
    }
    Path output = Files.createTempFile("experiment", ".out");
    Path errors = Files.createTempFile("experiment", ".err");
    try {
      Process process =
          new ProcessBuilder(whole(command))
              .redirectOutput(output.toFile())
              .redirectError(errors.toFile())
              .start();
      process.getOutputStream().close();
      try {
        if (!process.waitFor(LIMIT.toSeconds(), TimeUnit.SECONDS)) {
          throw new IOException(
              command.getFirst() + " timed out after " + LIMIT.toSeconds() + " s");
        }
      } finally {
        end(process);
      }
      if (process.exitValue() != 0) {
        Path why = Files.size(errors) > 0 ? errors : output;
        throw new IOException(command.getFirst() + ": " + Files.readString(why).strip());
      }
      return Files.readString(output).strip();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    } finally {
      Files.delete(output);
      Files.delete(errors);
    }
  }

  public String run(String... command) throws IOException {
    return run(List.of(command));
  }

  /** Asks first, and waits: a flow has a lock to give back, which the next one needs. */
  private static void end(Process process) throws InterruptedException {
    process.destroy();
    if (!process.waitFor(GRACE.toSeconds(), TimeUnit.SECONDS)) {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly();
    }
  }

  /** Runs a text of {@code sh}, in which the arguments are $1 and so on. */
  public String script(String text, String... arguments) throws IOException {
    return run(Stream.concat(Stream.of("sh", "-ec", text, "sh"), Stream.of(arguments)).toList());
  }

  /**
   * What it says, whether it succeeds or not; nothing where it is missing.
   *
   * @throws IOException if the machine was not reached, which is no answer
   */
  public String ask(String... command) throws IOException {
    return script("\"$@\" || true", command);
  }

  /** True if there is such a program. */
  public boolean has(String program) throws IOException {
    return !ask("command", "-v", program).isEmpty();
  }

  /** The command as a line for this machine's {@code sh}. */
  public String line(String... command) {
    return whole(List.of(command)).stream()
        .map(word -> "'" + word.replace("'", "'\\''") + "'")
        .collect(Collectors.joining(" "));
  }
}

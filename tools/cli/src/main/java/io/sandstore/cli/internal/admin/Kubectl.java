package io.sandstore.cli.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Runs kubectl, which knows the user's clusters and their login methods. */
@FunctionalInterface
interface Kubectl {

  int SECONDS_MAX = 60;
  int OUTPUT_BYTES_MAX = 4 << 20;

  /** Returns the standard output of a successful call. */
  String run(List<String> arguments) throws IOException, InterruptedException;

  /** Runs the kubectl on the PATH. Its errors and login prompts reach the user directly. */
  static String runProcess(List<String> arguments) throws IOException, InterruptedException {
    List<String> command = Stream.concat(Stream.of("kubectl"), arguments.stream()).toList();
    Process process;
    try {
      process =
          new ProcessBuilder(command)
              .inheritIO()
              .redirectOutput(ProcessBuilder.Redirect.PIPE)
              .start();
    } catch (IOException _) {
      throw new PosixException(Errno.ENOENT, "cannot run kubectl: install it, or add it to PATH");
    }
    FutureTask<String> output = new FutureTask<>(() -> outputOf(process));
    Thread.ofPlatform().daemon().name("kubectl").start(output);
    try {
      return output.get(SECONDS_MAX, TimeUnit.SECONDS);
    } catch (ExecutionException | TimeoutException e) {
      Throwable cause = e.getCause();
      String reason =
          cause == null ? "timed out after " + SECONDS_MAX + " s" : Failures.describe(cause);
      throw new IOException("'%s' failed: %s".formatted(String.join(" ", command), reason), e);
    } finally {
      process.destroyForcibly();
    }
  }

  private static String outputOf(Process process) throws IOException, InterruptedException {
    try (InputStream in = process.getInputStream()) {
      byte[] bytes = in.readNBytes(OUTPUT_BYTES_MAX + 1);
      if (bytes.length > OUTPUT_BYTES_MAX) {
        throw new IOException("its output exceeds " + OUTPUT_BYTES_MAX + " bytes");
      }
      if (process.waitFor() != 0) {
        throw new IOException("exit code " + process.exitValue());
      }
      return new String(bytes, UTF_8);
    }
  }
}

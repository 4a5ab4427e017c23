package io.sandstore.mount.internal.nfs;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Runs the operating system's commands, with a time limit. */
final class SystemCommand {

  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private SystemCommand() {}

  /**
   * Runs a command and returns its output.
   *
   * @throws IOException with that output if the command fails
   */
  static String run(List<String> command) throws IOException {
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    try {
      process.getOutputStream().close();
      CompletableFuture<String> output = new CompletableFuture<>();
      Thread.startVirtualThread(() -> output.complete(outputOf(process)));
      if (!process.waitFor(TIMEOUT)) {
        throw new IOException(
            "%s did not exit within %d s".formatted(command.getFirst(), TIMEOUT.toSeconds()));
      }
      if (process.exitValue() != 0) {
        throw new IOException(
            "%s exited with %d: %s"
                .formatted(command.getFirst(), process.exitValue(), output.join()));
      }
      return output.join();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for " + command.getFirst());
    } finally {
      process.destroyForcibly();
    }
  }

  private static String outputOf(Process process) {
    try (InputStream in = process.getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8).strip();
    } catch (IOException e) {
      return "cannot read the output: " + e.getMessage();
    }
  }
}

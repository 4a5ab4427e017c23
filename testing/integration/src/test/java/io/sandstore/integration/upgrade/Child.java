package io.sandstore.integration.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** A process that a test started, with its output in a file. Closing it kills the process. */
record Child(Process process, Path log) implements AutoCloseable {

  static final Duration LIMIT = Duration.ofMinutes(3);

  static Child start(ProcessBuilder builder, Path log) throws IOException {
    return new Child(builder.redirectErrorStream(true).redirectOutput(log.toFile()).start(), log);
  }

  String output() throws IOException {
    return Files.readString(log);
  }

  void assertRunning() throws IOException {
    if (!process.isAlive()) {
      throw new AssertionError(
          "%s exited with %d:%n%s".formatted(log, process.exitValue(), output()));
    }
  }

  /** Waits for the process to exit and returns its exit code. */
  int awaitExit() throws InterruptedException {
    assertThat(process.waitFor(LIMIT)).as("%s exits within %s", log, LIMIT).isTrue();
    return process.exitValue();
  }

  /** Waits for exit code 0 and returns the output. */
  String awaitSuccess() throws IOException, InterruptedException {
    int code = awaitExit();
    assertThat(code).as("exit code of %s:%n%s", log, output()).isZero();
    return output();
  }

  /** Sends SIGTERM and waits for the process to exit. */
  void terminate() throws InterruptedException {
    process.destroy();
    awaitExit();
  }

  @Override
  public void close() {
    // onExit() waits on the pid, which may have been reused if the process has exited.
    if (process.isAlive()) {
      process.destroyForcibly().onExit().join();
    }
  }
}

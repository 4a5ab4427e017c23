package io.sandstore.compare;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Runs the programs of the workloads with an empty home directory and none of the user's variables
 * except PATH. Not thread-safe.
 */
final class Commands {

  private static final int TIMEOUT_MINUTES = 30;

  private final Path home;

  Commands(Path home) throws IOException {
    this.home = Files.createDirectory(home);
  }

  /** Runs a command in a directory, and throws its output unless it exits with 0. */
  void run(Path directory, Object... words) throws IOException, InterruptedException {
    List<String> command = Arrays.stream(words).map(Object::toString).toList();
    Path log = home.resolve("command.log");
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    Map<String, String> environment = builder.environment();
    environment.keySet().retainAll(List.of("PATH"));
    environment.put("HOME", home.toString());
    environment.put("TMPDIR", home.toString());
    environment.put("GIT_CONFIG_NOSYSTEM", "1");
    Process process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      if (!process.waitFor(TIMEOUT_MINUTES, TimeUnit.MINUTES)) {
        throw new IOException(
            "'%s' in %s did not exit within %d minutes; use a smaller --scale"
                .formatted(String.join(" ", command), directory, TIMEOUT_MINUTES));
      }
    } finally {
      process.destroyForcibly();
    }
    if (process.exitValue() != 0) {
      throw new IOException(
          "'%s' in %s exited with %d: %s"
              .formatted(String.join(" ", command), directory, process.exitValue(), Rig.end(log)));
    }
  }
}

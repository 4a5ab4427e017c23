package io.sandstore.experiment;

import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.ProcessFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** A process whose ID and output are in files, so that a later experiment can stop it. */
record ChildProcess(Path directory, String name) {

  private static final int LOG_LINES = 3;

  /** Prepares a command without the caller's variables that could direct it to another cluster. */
  static ProcessBuilder isolated(List<String> command, Map<String, String> environment) {
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(key -> key.matches("(?i)(SANDSTORE|AWS)_.*|.*_PROXY"));
    builder.environment().putAll(environment);
    return builder;
  }

  Process start(List<String> command, Map<String, String> environment) throws IOException {
    Process process =
        isolated(command, environment)
            .redirectOutput(file("out").toFile())
            .redirectError(file("err").toFile())
            .start();
    new ProcessFile(file("pid")).write(process.toHandle());
    process.getOutputStream().close();
    return process;
  }

  String output() throws IOException {
    return Files.readString(file("out"));
  }

  /** Returns an exception that includes the end of its error output. */
  IOException failure(String problem) throws IOException {
    List<String> lines = Files.readString(file("err")).strip().lines().map(String::strip).toList();
    List<String> last = lines.subList(Math.max(0, lines.size() - LOG_LINES), lines.size());
    return new IOException("%s %s: %s".formatted(name, problem, String.join(" ", last)));
  }

  /** Stops it and its descendants, if it is running. */
  void stop() throws IOException {
    ProcessFile id = new ProcessFile(file("pid"));
    List<ProcessHandle> descendants =
        id.process().stream().flatMap(ProcessHandle::descendants).toList();
    descendants.forEach(ProcessHandle::destroyForcibly);
    id.end(LocalCluster.ENDS_WITHIN);
  }

  private Path file(String extension) {
    return directory.resolve(name + "." + extension);
  }
}

package io.sandstore.chaos.mixed;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A FUSE mount as a user starts it: in the background, with its supervisor and default timeouts.
 */
final class SupervisedMount {

  private static final Pattern SUPERVISOR = Pattern.compile("supervised by process (\\d+)");

  private final Deployment deployment;
  private final String name;
  private final Path output;
  private final Process launcher;

  /** Starts to mount {@code mounts/NAME} in the seed's directory, on the given machine. */
  SupervisedMount(
      Deployment deployment,
      String name,
      Actor actor,
      UnaryOperator<ProcessBuilder> machine,
      String... options)
      throws IOException {
    this.deployment = deployment;
    this.name = name;
    Path directory = deployment.directory;
    Path point = deployment.mountPoint(directory.resolve("mounts").resolve(name));
    output = directory.resolve(name + "-start.log");
    ProcessBuilder command =
        deployment.command(
            actor, "mount", point.toString(), "--log=" + deployment.log(name).file());
    command.command().addAll(List.of(options));
    launcher =
        deployment.start(
            machine.apply(command).redirectErrorStream(true).redirectOutput(output.toFile()));
  }

  void awaitReady() throws IOException, InterruptedException {
    deployment.journal.log("wait until " + name + " is mounted");
    launcher.waitFor();
    ProcessHandle supervisor = supervisor();
    deployment.closeAtEnd(
        () -> {
          List<ProcessHandle> children = supervisor.children().toList();
          supervisor.destroyForcibly();
          children.forEach(ProcessHandle::destroyForcibly);
        });
  }

  /** Sends SIGKILL to the serving process, which the supervisor then replaces. */
  void killServer() throws Exception {
    deployment.journal.await(
        "the process of " + name + " is killed",
        () ->
            supervisor()
                .children()
                .filter(child -> child.info().command().orElse("").endsWith("/java"))
                .anyMatch(ProcessHandle::destroyForcibly));
  }

  private ProcessHandle supervisor() throws IOException {
    String printed = Files.readString(output);
    Matcher matcher = SUPERVISOR.matcher(printed);
    if (!matcher.find()) {
      throw new IOException("cannot mount " + name + ": " + printed);
    }
    return ProcessHandle.of(Long.parseLong(matcher.group(1)))
        .orElseThrow(() -> new IOException("the supervisor of " + name + " has exited"));
  }
}

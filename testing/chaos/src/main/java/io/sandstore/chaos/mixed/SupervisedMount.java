package io.sandstore.chaos.mixed;

import io.sandstore.devcluster.LocalServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;

/**
 * A FUSE mount as a user starts it: in the background, with its supervisor and default timeouts.
 */
final class SupervisedMount {

  private final Deployment deployment;
  private final String name;
  private final LocalServer server;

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
    LocalServer.Program program = deployment.program(actor);
    server =
        LocalServer.supervisedMount(
            directory, arguments -> machine.apply(program.command(arguments)), point);
    deployment.closeAtEnd(server::kill);
    deployment.start(server, List.of(options));
  }

  void awaitReady() throws Exception {
    deployment.journal.await(name + " is mounted", server::isReady);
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
    return server
        .process()
        .orElseThrow(() -> new IOException("the supervisor of " + name + " has exited"));
  }
}

package io.sandstore.cli.internal.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.CommandLines;
import io.sandstore.cli.internal.output.ExitCode;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.devcluster.ProcessFile;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.RandomAccessFile;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/** What {@code make up} and {@code make down} say is so. */
class ClusterCommandTest {

  @TempDir Path directory;

  /** Two 'make up' at once, or a process id that got lost. */
  @Test
  void dataOfANodeThatStillRunsIsNotWiped() throws IOException {
    Path data = Files.createDirectories(directory.resolve("sandstore-1/data"));
    Path block = Files.writeString(data.resolve("block"), "of somebody");
    StringWriter err = new StringWriter();
    try (RandomAccessFile file = new RandomAccessFile(data.resolve("lock").toFile(), "rw");
        FileLock running = file.getChannel().lock()) {
      int code =
          CommandLines.of()
              .setErr(new PrintWriter(err, true))
              .execute("cluster", "down", "--wipe", "--dir", directory.toString());
      assertThat(running.isValid()).isTrue();
      assertThat(code).as(err.toString()).isNotZero();
    }
    assertThat(err.toString()).contains("in use by a node");
    assertThat(block).exists();
  }

  /** Its answers would pass for those of the node that cannot start. */
  @Test
  void aNodeWhoseAddressIsTakenDoesNotPassForStarted() throws IOException {
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      LocalCluster cluster = new LocalCluster(directory, other.getLocalPort() - 1, Map.of());
      assertThatThrownBy(() -> cluster.start("sandstore-0"))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("address 127.0.0.1:" + other.getLocalPort() + " is already in use");
    }
  }

  @Test
  void aProcessThatDoesNotHeedWhoEndsItIsKilled() throws Exception {
    Process deaf =
        new ProcessBuilder("sh", "-c", "trap '' TERM; echo ready; exec sleep 60").start();
    ProcessFile file = new ProcessFile(directory.resolve("pid"));
    file.write(deaf.toHandle());
    assertThat(deaf.getInputStream().read()).isEqualTo('r');
    file.end(Duration.ofMillis(50));
    assertThat(deaf.toHandle().isAlive()).isFalse(); // Process.isAlive lags behind the kernel
  }

  private record Result(int code, String err) {}

  private static Result cluster(int basePort, String... arguments) {
    StringWriter err = new StringWriter();
    CommandLine line = CommandLines.of(arguments).setErr(new PrintWriter(err, true));
    line.getSubcommands().get("cluster").<ClusterCommand>getCommand().basePort = basePort;
    return new Result(line.execute(arguments), err.toString());
  }

  @Test
  void downFailsIfTheClusterRunsInAnotherDirectory() throws IOException {
    try (ServerSocket node = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      int base = node.getLocalPort() - 1;
      Result result = cluster(base, "cluster", "down");
      assertThat(result.code).isEqualTo(ExitCode.REFUSED.number());
      assertThat(result.err).contains("nothing was stopped", "--dir");
      assertThat(cluster(base, "cluster", "down", "--dir", directory.toString()).code).isZero();
      assertThat(cluster(base, "cluster", "--dir", directory.toString(), "down").code).isZero();
    }
  }

  @Test
  void wipeDeletesNothingInADirectoryWithoutACluster() throws IOException {
    Path certificates = Files.createDirectory(directory.resolve("certs"));
    assertThat(cluster(0, "cluster", "down", "--wipe", "--dir", directory.toString()).code)
        .isZero();
    assertThat(certificates).exists();
  }

  @Test
  void heapIsRememberedAndCannotChangeWhileNodesRun() throws IOException {
    StartSettings settings = new StartSettings(directory);
    settings.write(Map.of("SANDSTORE_HEAP", "512MiB"));
    assertThat(settings.heap()).contains("512MiB");
    Path node = Files.createDirectory(directory.resolve("sandstore-0"));
    new ProcessFile(node.resolve("pid")).write(ProcessHandle.current());
    Result result = cluster(0, "cluster", "up", "--heap", "1g", "--dir", directory.toString());
    assertThat(result.err).contains("cannot apply SANDSTORE_HEAP=1024MiB to running nodes");
  }

  @Test
  void httpsCannotChangeWhileNodesRun() throws IOException {
    Path node = Files.createDirectory(directory.resolve("sandstore-0"));
    new ProcessFile(node.resolve("pid")).write(ProcessHandle.current());
    assertThat(cluster(0, "cluster", "up", "--https", "--dir", directory.toString()).err)
        .contains("cannot apply SANDSTORE_HTTP_CERT=");

    new StartSettings(directory).write(Map.of(LocalCluster.HTTP_CERT, "/web"));
    ClusterCommand command = new ClusterCommand();
    command.directory = directory;
    Map<String, String> environment = new HashMap<>();
    command.reconcile(environment, Set.of(), _ -> {});
    assertThat(LocalCluster.standard(directory, environment).dashboard("sandstore-0"))
        .startsWith("https://");
  }

  @Test
  void httpsWithoutAnyCaIsRejected() {
    assertThat(
            cluster(0, "cluster", "up", "--https", "--insecure", "--dir", directory.toString()).err)
        .contains("--https with --insecure needs SANDSTORE_HTTP_CERT");
  }

  @Test
  void settingThatRunningNodesMayLackIsAWarning() throws IOException {
    Path node = Files.createDirectory(directory.resolve("sandstore-0"));
    new ProcessFile(node.resolve("pid")).write(ProcessHandle.current());
    ClusterCommand command = new ClusterCommand();
    command.directory = directory;
    Map<String, String> environment = new HashMap<>(Map.of("SANDSTORE_SLOW_MS", "5"));
    List<String> warnings = new ArrayList<>();
    command.reconcile(environment, environment.keySet(), warnings::add);
    new StartSettings(directory).write(environment);
    command.reconcile(environment, environment.keySet(), warnings::add);
    assertThat(warnings).singleElement().asString().startsWith("SANDSTORE_SLOW_MS is not applied");
  }

  @Test
  void stoppedClusterIsWipedWhileAnotherOneRuns() throws IOException {
    Path data = Files.createDirectories(directory.resolve("stopped/sandstore-0/data"));
    try (ServerSocket other = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      String[] words = {"cluster", "down", "--wipe"};
      CommandLine line = CommandLines.of(words);
      line.setDefaultValueProvider(
          option -> option.type() == Path.class ? directory.resolve("stopped").toString() : null);
      line.getSubcommands().get("cluster").<ClusterCommand>getCommand().basePort =
          other.getLocalPort() - 1;
      assertThat(line.execute(words)).isZero();
    }
    assertThat(data).doesNotExist();
  }

  @Test
  void invalidGatewayOptionIsRejectedBeforeAnythingStarts() {
    String dir = "--dir=" + directory;
    assertThat(cluster(0, "cluster", "up", dir, "--bucket-mode=700").err).contains("add --s3");
    Map.of(
            "--bucket-mode=800",
            "from 700 to 777",
            "--attach=s3://data",
            "expected NAME=s3://",
            "--attach=data=/data",
            "invalid origin",
            "--no-sign-request",
            "needs --attach",
            "--attach-ttl=5",
            "needs --attach")
        .forEach(
            (option, error) ->
                assertThat(cluster(0, "cluster", "up", dir, "--s3", option).err).contains(error));
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void schemeOfTheGatewayFollowsItsRecordedOptions() throws IOException {
    LocalGateway gateway = new LocalGateway(LocalCluster.standard(directory, Map.of()));
    assertThat(gateway.scheme()).isEqualTo("http");
    Files.write(directory.resolve("s3.options"), List.of("--tls-cert=/web", "--tls-key="));
    assertThat(gateway.scheme()).isEqualTo("https");
  }
}

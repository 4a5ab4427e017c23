package io.sandstore.cli.internal.top;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.output.EscapingPrintStream;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.ActivitySocket;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.MountPoint;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    description =
        "Show where time goes, until interrupted. For a cluster, these are the stages of its "
            + "clients' requests. For a mount of yours, they are the calls, commits and cache "
            + "hits of each process, and what it waits for.")
public final class TopCommand extends FileCommand {

  /** Describes the time since its last call, or since it was created. */
  private interface View {
    List<String> next() throws IOException, InterruptedException;
  }

  @Parameters(
      arity = "0..1",
      paramLabel = "DIR",
      description = "mount point (default: show the cluster)")
  Optional<String> directory = Optional.empty();

  @Option(
      names = "--interval",
      paramLabel = "SECONDS",
      converter = Quantity.Seconds.class,
      description = "seconds that each view covers (default: 2)")
  int seconds = 2;

  @Option(names = "--count", paramLabel = "N", description = "exit after this many views")
  int count = Integer.MAX_VALUE;

  @Override
  public Integer call() throws IOException, InterruptedException {
    Quantity.inRange("--interval", seconds, 1, 3600);
    Quantity.inRange("--count", count, 1, Integer.MAX_VALUE);
    if (directory.isEmpty()) {
      return super.call();
    }
    Path point = MountPoint.of(Location.local(directory.get())).directory();
    try (ActivitySocket.Viewer mount = new ActivitySocket.Viewer(point)) {
      show(() -> new MountView(mount.read()).lines());
    }
    return 0;
  }

  @Override
  protected void run(SandstoreClient client) throws IOException, InterruptedException {
    show(new ClusterView(client)::next);
  }

  private void show(View view) throws IOException, InterruptedException {
    for (int shown = 0; shown < count; shown++) {
      Thread.sleep(Duration.ofSeconds(seconds));
      List<String> lines = view.next();
      if (Output.isTerminal() && count > 1) {
        EscapingPrintStream.printExactly(System.out, "\033[H\033[2J"); // Clears the screen.
      } else if (shown > 0) {
        System.out.println();
      }
      lines.forEach(System.out::println);
    }
  }
}

package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.output.DiskTable;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.config.DiskSetting;
import io.sandstore.control.MemberView;
import io.sandstore.health.internal.DiskChecks;
import io.sandstore.wire.ClusterStatus;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Lists and changes the disks of running nodes. */
@Command(
    subcommands = {DiskCommand.Ls.class, DiskCommand.Add.class, DiskCommand.Drain.class},
    description =
        "A node remembers the changes, and the commands can be repeated after an interruption. See docs/operations/disks.md.")
public final class DiskCommand {

  /** Returns a node's disk by its path or id; empty while the node does not report it. */
  private static Optional<DiskStatus> find(MemberView view, String node, String disk) {
    String path = Path.of(disk).normalize().toString();
    return view.node(node).stream()
        .flatMap(status -> status.getDisksList().stream())
        .filter(each -> each.getId().equals(disk) || each.getPath().equals(path))
        .findFirst();
  }

  @Command(name = "list", description = "Show the class, state and space of each node's disks.")
  static final class Ls extends FileCommand {

    @Option(names = "--json", description = "print JSON")
    boolean json;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      Duration limit = Duration.ofSeconds(target.timeoutSeconds);
      new MembershipProgress(client, limit).current(limit);
      ClusterStatus all = client.status();
      if (json) {
        Output.json(DiskTable.fields(all));
      } else {
        DiskTable.print(all);
      }
    }
  }

  @Command(
      name = "add",
      description =
          "Make a node store blocks in an empty directory, use a failed or drained disk again, or cancel a drain.")
  static final class Add extends MemberCommands.Change {

    @Parameters(index = "0", paramLabel = "NODE", description = "name of the node")
    String node = "";

    @Parameters(
        index = "1",
        paramLabel = "DISK",
        description = "[CLASS=]DIR[:SIZE], with an absolute path on the node's machine")
    String disk = "";

    @Option(
        names = "--replace",
        description = "accept an empty directory in place of a missing or failed disk")
    boolean replace;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      String path = DiskSetting.of(disk).path();
      client.members().addDisk(node, disk, replace);
      progress(client)
          .await(
              view ->
                  find(view, node, path)
                      .map(
                          found ->
                              found.getState() == State.ACTIVE
                                  ? ""
                                  : path + ": " + found.getDetail())
                      .orElse("waiting for the status of " + node));
      System.out.printf("%s uses %s%n", node, path);
    }
  }

  @Command(
      name = "drain",
      description =
          "Move a disk's blocks to the node's other disks, or give up a missing or failed disk. Afterwards, unmount it and take it out of SANDSTORE_DISKS.")
  static final class Drain extends MemberCommands.Change {

    @Parameters(index = "0", paramLabel = "NODE", description = "name of the node")
    String node = "";

    @Parameters(index = "1", paramLabel = "DISK", description = "path or id of the disk")
    String disk = "";

    @Option(names = "--no-wait", description = "do not wait for the drain to finish")
    boolean noWait;

    @Option(
        names = "--force",
        description = "give up a missing or failed disk although its blocks are not restored")
    boolean force;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      client.members().drainDisk(node, disk, force);
      if (noWait) {
        return;
      }
      MemberView last =
          progress(client)
              .await(
                  view ->
                      find(view, node, disk)
                          .map(this::pending)
                          .orElse("waiting for the status of " + node));
      MembershipProgress.lossWarning(last, List.of(disk)).ifPresent(Output::warn);
      System.out.printf("drained %s of %s%n", disk, node);
    }

    private String pending(DiskStatus status) {
      String detail = status.getDetail().isEmpty() ? "" : " (" + status.getDetail() + ")";
      return switch (status.getState()) {
        case DRAINED -> "";
        case DRAINING -> "%s holds %d blocks%s".formatted(disk, status.getBlocks(), detail);
        default -> "%s is %s%s".formatted(disk, DiskChecks.label(status.getState()), detail);
      };
    }
  }
}

package io.sandstore.cli.internal.admin;

import io.sandstore.cli.internal.connection.FileCommand;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The subcommands of {@code node} that change the members of a running cluster. */
final class MemberCommands {

  private static final String NO_WAIT = "do not wait for the change to finish";

  private MemberCommands() {}

  /** Connects to the cluster and runs one change. */
  abstract static class Change extends FileCommand {

    @Option(
        names = "--stall-timeout",
        paramLabel = "SECONDS",
        converter = Quantity.Seconds.class,
        description =
            "exit with 75 after this long without progress; the change continues (default: 300)")
    int stallSeconds = MembershipProgress.STALL_SECONDS;

    MembershipProgress progress(SandstoreClient client) {
      return new MembershipProgress(client, Duration.ofSeconds(stallSeconds));
    }

    MemberView current(SandstoreClient client) throws IOException, InterruptedException {
      return progress(client).current(Duration.ofSeconds(target.timeoutSeconds));
    }
  }

  @Command(
      name = "add",
      description =
          "Write the configuration and certificate of a new node to DIR/NAME. Then wait until you have started it there and it holds its share of the data.")
  static final class Add extends Change {

    @Parameters(index = "0", paramLabel = "DIR", description = "directory from 'sandstore prepare'")
    Path directory = Path.of("");

    @Parameters(
        index = "1",
        paramLabel = "MACHINE",
        description = "[NAME=]HOST[:PORT] of the new node")
    String machine = "";

    @Option(names = "--zone", description = "failure domain of the node, such as a rack")
    String zone = "";

    @Option(names = "--no-wait", description = "only write the directory")
    boolean noWait;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      PrepareCommand.Machine added = PrepareCommand.Machine.parse(machine);
      MemberView view = current(client);
      ScalePlan.requireResizable(view);
      Path own = new JoiningNode(directory, added, zone).write(view, target.where.certificates());
      if (view.member(added.name()).isEmpty()) {
        System.out.printf(
            "Copy %s to %s, and run there: sandstore node --config %s/node.env%n",
            own, added.host(), added.name());
      }
      if (!noWait) {
        progress(client).awaitJoined(List.of(added.name()));
        progress(client).awaitBalanced();
      }
    }
  }

  @Command(
      name = "drain",
      description = "Move the blocks and votes of nodes to the others. The nodes remain members.")
  static final class Drain extends Change {

    @Parameters(paramLabel = "NAME", arity = "1..*", description = "nodes to drain")
    List<String> names = new ArrayList<>();

    @Option(names = "--undo", description = "make the nodes active again, and cancel their removal")
    boolean undo;

    @Option(names = "--no-wait", description = NO_WAIT)
    boolean noWait;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      if (undo) {
        client.members().undrain(names);
        if (!noWait) {
          progress(client).awaitBalanced();
        }
        return;
      }
      client.members().drain(names);
      if (!noWait) {
        progress(client).awaitDrained(names);
        System.out.println("drained " + String.join(", ", names));
      }
    }
  }

  @Command(
      name = "remove",
      description =
          "Drain nodes and remove them from the cluster; stop them afterwards. Exits with 77 if that would lose the quorum or a last replica, or leave fewer than three nodes.")
  static final class Remove extends Change {

    @Parameters(paramLabel = "NAME", arity = "1..*", description = "nodes to remove")
    List<String> names = new ArrayList<>();

    @Option(names = "--no-wait", description = NO_WAIT)
    boolean noWait;

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      client.members().remove(names);
      if (!noWait) {
        progress(client).awaitRemoved(names);
      }
    }
  }

  @Command(
      name = "replace",
      description = "Wait until NEW has joined, give it the vote of OLD, and remove OLD.")
  static final class Replace extends Change {

    @Parameters(index = "0", paramLabel = "OLD", description = "node to remove, which may be down")
    String old = "";

    @Parameters(index = "1", paramLabel = "NEW", description = "node from 'sandstore node add'")
    String replacement = "";

    @Override
    protected boolean isDestructive() {
      return true;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      MemberView view = current(client);
      ScalePlan.requireResizable(view);
      if (view.member(old).isPresent()) {
        progress(client).awaitJoined(List.of(replacement));
      }
      client.members().replace(old, replacement);
      progress(client).awaitRemoved(List.of(old));
    }
  }

  @Command(
      name = "voters",
      description =
          "Set how many nodes vote. Three tolerate one failed voter, and five tolerate two.")
  static final class Voters extends Change {

    @Parameters(paramLabel = "N", description = "3 or 5")
    int voters;

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      client.members().setVoters(ScalePlan.validVoters(voters));
      progress(client).awaitVoters(voters);
      System.out.println(voters + " members vote");
    }
  }

  @Command(
      name = "wait",
      description = "Show progress until no drain, repair or rebalancing is pending.")
  static final class Wait extends Change {

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      current(client);
      progress(client).awaitSettled();
    }
  }

  @Command(
      name = "scale",
      description =
          "For numbered nodes, as in a StatefulSet: wait until the first N have joined, and remove all others. It starts and stops no node.")
  static final class Scale extends Change {

    @Parameters(paramLabel = "N", description = "number of nodes, 3 to 32")
    int nodes;

    @Option(names = "--voters", paramLabel = "N", description = "3 or 5 (default: unchanged)")
    @Nullable Integer voters;

    @Option(names = "--check", description = "only check that the cluster supports this size")
    boolean check;

    @Option(names = "--shrink-only", description = "only remove nodes")
    boolean shrinkOnly;

    @Override
    protected boolean isDestructive() {
      return !check;
    }

    @Override
    protected void run(SandstoreClient client) throws IOException, InterruptedException {
      ScalePlan plan = ScalePlan.of(current(client), nodes, voters);
      if (check) {
        return;
      }
      if (shrinkOnly) {
        plan.shrink(client, progress(client));
      } else {
        plan.apply(client, progress(client));
      }
    }
  }
}

package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Text;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.text.Escapes;
import java.time.Instant;
import picocli.CommandLine.Option;

/** The option {@code --no-snapshot}, and the messages about the snapshot before a change. */
public final class UndoSnapshots {
  @Option(
      names = "--no-snapshot",
      description = "under a snapshot schedule, take no snapshot before deleting")
  boolean disabled;

  /** Prints on standard error. The format takes the path and the time. */
  private record Printer(String format) implements Protection.Listener {
    @Override
    public void saved(String path, Instant time) {
      warn(format.formatted(Text.shellWord(path), time));
    }

    @Override
    public void warn(String message) {
      Output.error(Escapes.value(message));
    }
  }

  public Protection protection(SandstoreClient client) {
    return printing(client, "to undo the deletion: sandstore undelete %s --at %s");
  }

  public Protection protectionOfRestore(SandstoreClient client) {
    return printing(client, "to get the previous state: sandstore undelete %s --at %s --to NEW");
  }

  private Protection printing(SandstoreClient client, String format) {
    return disabled
        ? Protection.none(client, new Printer(format))
        : new Protection(client, new Printer(format));
  }
}

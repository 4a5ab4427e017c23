package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.text.Escapes;
import picocli.CommandLine.Option;

/** The option {@code --no-snapshot}, and the messages about the snapshot before a change. */
public final class UndoSnapshots {
  @Option(
      names = "--no-snapshot",
      description =
          "keep no way back: skip the snapshot that lasts 7 days, and delete the automatic"
              + " snapshots of removed trees")
  boolean disabled;

  /** Prints on standard error. */
  private static final class Printer implements Protection.Listener {
    @Override
    public void saved(Undo undo) {
      print(undo);
    }

    @Override
    public void warn(String message) {
      Output.error(Escapes.value(message));
    }
  }

  /** Prints the way back on standard error. */
  public static void print(Undo undo) {
    Output.error(
        "to undo the %s: %s".formatted(undo.deletion() ? "deletion" : "restore", undo.command()));
  }

  public Undo.Mode mode() {
    return disabled ? Undo.Mode.NO_SNAPSHOT : Undo.Mode.SNAPSHOT;
  }

  public Protection protection(SandstoreClient client) {
    return new Protection(client, new Printer(), mode());
  }
}

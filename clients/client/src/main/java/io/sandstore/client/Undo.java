package io.sandstore.client;

import io.sandstore.text.internal.ShellSyntax;
import java.time.Instant;

/**
 * The way back from a restore, a discard or a recursive delete: a snapshot that lasts seven days.
 * {@link Snapshots#restore(String, String)} with its directory and name returns to the previous
 * state. Only its creator, the owner of the saved directory and root can enter it.
 *
 * @param directory the directory that has the snapshot; after a removal, the former parent
 * @param path the path that the command has changed
 * @param deletion true if the command only removed entries, so that an undelete suffices
 */
public record Undo(String directory, String snapshot, String path, Instant time, boolean deletion) {

  /** Selects whether a command leaves a way back. */
  public enum Mode {
    /** Takes a snapshot first. If that fails, the command changes nothing. */
    SNAPSHOT,
    /** Takes none, and deletes the automatic snapshots of a removed tree, to free its space. */
    NO_SNAPSHOT
  }

  /** Returns the shell command that brings the previous state back. */
  public String command() {
    return deletion
        ? "sandstore undelete %s --at %s".formatted(ShellSyntax.printableWord(path), time)
        : restoreCommand(directory, snapshot);
  }

  /** Returns the shell command that restores an automatic snapshot, such as that of a merge. */
  public static String restoreCommand(String directory, String snapshot) {
    return "sandstore snapshot restore %s %s"
        .formatted(ShellSyntax.printableWord(directory), ShellSyntax.printableWord(snapshot));
  }
}

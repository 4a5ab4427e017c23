package io.sandstore.namespace;

import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import io.sandstore.wire.Location;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Describes and validates the commands for snapshots, clones and quotas. */
public final class TreeCommands {
  /** 100 years. */
  private static final long TTL_MS_MAX = 36_525L * 86_400_000;

  private TreeCommands() {}

  /** Returns true for a command that can walk a whole tree, or changes a directory's snapshots. */
  public static boolean includes(Command command) {
    return hasHeapLimit(command)
        || command.hasDeleteSnapshot()
        || command.hasDiscardClone()
        || command.hasSetQuota();
  }

  /** Returns true for a command to which {@code Command.heap_bytes_max} applies. */
  public static boolean hasHeapLimit(Command command) {
    return command.hasCreateSnapshot()
        || command.hasRestoreSnapshot()
        || command.hasCloneTree()
        || command.hasPromoteClone();
  }

  /** Returns the directories below which a command may change anything. */
  static List<Location> changed(Command command) {
    return switch (command.getOpCase()) {
      case RESTORE_SNAPSHOT -> List.of(command.getRestoreSnapshot().getDirectory());
      case PROMOTE_CLONE ->
          List.of(command.getPromoteClone().getWorkspace(), command.getPromoteClone().getSource());
      case DISCARD_CLONE -> List.of(command.getDiscardClone().getWorkspace());
      default -> List.of();
    };
  }

  /** Returns the directories below which a command only reads. */
  static List<Location> read(Command command) {
    return switch (command.getOpCase()) {
      case CREATE_SNAPSHOT -> List.of(command.getCreateSnapshot().getDirectory());
      case CLONE_TREE -> List.of(command.getCloneTree().getSource());
      case SET_QUOTA -> List.of(command.getSetQuota().getDirectory()); // For a user, the root.

      default -> List.of();
    };
  }

  /**
   * Returns false if a restore, promotion or discard will fail for lack of its snapshot or clone.
   */
  static boolean namesItsCopy(NamespaceState state, Command command) {
    try {
      List<Inode> tops =
          changed(command).stream()
              .map(top -> state.tree.find(top, true, Access.unchecked()))
              .toList();
      if (command.hasRestoreSnapshot()) {
        return new SnapshotDirectories(state)
            .find(tops.getFirst(), command.getRestoreSnapshot().getName())
            .isPresent();
      }
      TreeRecord clone = state.copies.get(tops.getFirst().id());
      return clone != null
          && clone.getName().isEmpty()
          && (command.hasDiscardClone() || clone.getSource() == tops.getLast().id());
    } catch (Refused missing) {
      return false;
    }
  }

  static Inode directoryToChange(NamespaceState state, Location location, Access caller) {
    Inode directory = TreeWalk.directory(state, location, caller);
    directory.requireWritable();
    if (!caller.owns(directory)) {
      caller.require(directory, Access.WRITE | Access.EXECUTE, location.getPath());
    }
    return directory;
  }

  /** Returns EACCES if the caller lacks access to the top of one of a command's trees. */
  static Optional<Fault> denial(NamespaceState state, Command command) {
    for (Location top : Stream.concat(changed(command).stream(), read(command).stream()).toList()) {
      try {
        Access caller = Callers.identify(state, command.hasCredentials(), command.getCredentials());
        Inode directory =
            command.hasCloneTree()
                ? TreeWalk.directory(state, top, caller)
                : directoryToChange(state, top, caller);
        TreeWalk.requireRead(caller, directory, top.getPath());
      } catch (Refused refused) {
        if (refused.fault().getErrno() == Errno.EACCES) {
          return Optional.of(refused.fault());
        }
      }
    }
    return Optional.empty();
  }

  /** Rejects a command that is invalid in every state. */
  static void check(Command command, Consumer<Location> checkLocation) {
    changed(command).forEach(checkLocation);
    read(command).forEach(checkLocation);
    checkRange("heap limit", command.getHeapBytesMax(), TreeSync.HEAP_BYTES_MAX);
    switch (command.getOpCase()) {
      case CREATE_SNAPSHOT -> {
        checkName(command.getCreateSnapshot().getName());
        checkRange("snapshot lifetime in ms", command.getCreateSnapshot().getTtlMs(), TTL_MS_MAX);
      }
      case RESTORE_SNAPSHOT -> checkName(command.getRestoreSnapshot().getName());
      case DELETE_SNAPSHOT -> {
        checkLocation.accept(command.getDeleteSnapshot().getDirectory());
        checkName(command.getDeleteSnapshot().getName());
      }
      case CLONE_TREE -> checkLocation.accept(command.getCloneTree().getTarget());
      case PROMOTE_CLONE ->
          checkRange(
              "version length", command.getPromoteClone().getVersion().size(), TreeVersion.BYTES);
      case SET_QUOTA -> {
        checkRange("byte limit", command.getSetQuota().getBytesMax(), Limits.FILE_BYTES_MAX);
        checkRange("file limit", command.getSetQuota().getFilesMax(), Limits.FILE_BYTES_MAX);
      }
      default -> {}
    }
  }

  private static void checkName(String name) {
    if (name.isEmpty() || name.contains("/")) {
      throw new Refused(Errno.EINVAL, "a snapshot's name must not be empty or contain '/'");
    }
    Tree.checkPath(name);
  }

  private static void checkRange(String what, long value, long max) {
    if (value < 0 || value > max) {
      throw new Refused(Errno.EINVAL, "invalid %s %s: must be 0 to %s".formatted(what, value, max));
    }
  }
}

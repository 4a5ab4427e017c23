package io.sandstore.namespace;

import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.Trait;
import io.sandstore.wire.Command;

/** Identifies the commands for snapshots, clones and quotas. */
public final class TreeCommands {
  private TreeCommands() {}

  /** Returns true for a command that can walk a whole tree, or changes a directory's snapshots. */
  public static boolean includes(Command command) {
    return Operations.of(command).has(Trait.ON_TREE);
  }

  /** Returns true for a command to which {@code Command.heap_bytes_max} applies. */
  public static boolean hasHeapLimit(Command command) {
    return includes(command) && Operations.of(command).heapLimit().isPresent();
  }
}

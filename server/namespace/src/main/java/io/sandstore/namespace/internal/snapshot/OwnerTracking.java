package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.TreeRecord;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps files with their owners while a {@link TreeSync} pairs them by path. An instance serves one
 * command, and must see each directory before its entries. The defaults go by path alone.
 */
interface OwnerTracking {

  OwnerTracking NONE = new OwnerTracking() {};

  /** Returns false if a present directory must be replaced instead of taking the wanted entries. */
  default boolean matches(BoundedWalk.Entry wanted, Inode present) {
    return true;
  }

  /**
   * Returns a planned copy with its final owner, group and mode.
   *
   * @param copy as the {@link CopyRules} have made it
   * @throws Refused if a private file would pass to another user
   */
  default Inode copy(
      BoundedWalk.Entry wanted, Inode directory, @Nullable Inode replaced, Inode copy) {
    return copy;
  }

  /** Returns the records of clones that the command must store again. */
  default List<TreeRecord> changedRecords() {
    return List.of();
  }
}

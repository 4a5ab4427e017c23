package io.sandstore.client;

import io.sandstore.wire.Compound;
import io.sandstore.wire.Location;
import java.util.List;
import java.util.Map;

/**
 * A command that has completed locally.
 *
 * @param step what to commit; a write still has its data inline
 * @param inodes the changed inodes, at most {@link #INODES_MAX}; the command's subject comes first
 * @param names what the changed names refer to now
 */
record LocalChange(
    Compound.Step step, List<CachedInode> inodes, Map<Location, CachedNames.Target> names) {

  /** Those of a rename that replaces a file in another directory. */
  static final int INODES_MAX = 4;
}

package io.sandstore.client.internal.writeback;

import io.sandstore.client.internal.cache.CachedInode;
import io.sandstore.client.internal.cache.CachedNames;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Location;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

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

  long subject() {
    return inodes.getFirst().id();
  }

  /** Returns the changed inodes and the subject's directory, at most {@link #INODES_MAX}. */
  Set<Long> affected() {
    Set<Long> affected = new LinkedHashSet<>();
    inodes.forEach(inode -> affected.add(inode.id()));
    affected.add(inodes.getFirst().scope);
    return affected;
  }

  /** Returns true if a step's subject is missing or incomplete without it. */
  static boolean addsContent(Compound.Step step) {
    return step.hasCreate() || step.hasMkdir() || step.hasSymlink() || step.hasWrite();
  }

  /** Returns the file that this change unlinks, replaces or truncates, or 0. */
  long removed() {
    if (step.getSetAttributes().hasSize()) {
      return subject();
    }
    return step.hasUnlink() ? step.getInode() : step.getReplaced();
  }
}

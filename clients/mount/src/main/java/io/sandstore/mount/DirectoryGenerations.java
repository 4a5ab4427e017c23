package io.sandstore.mount;

import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.function.LongPredicate;

/**
 * Assigns FUSE generations to directories that a restore has revived. Thread-safe.
 *
 * <p>Linux marks a directory that it removes as dead, and keeps that inode while a process uses it.
 * Only a different generation makes the kernel create another inode for the same number.
 */
final class DirectoryGenerations {
  /**
   * At least this many directories that the kernel holds are tracked, and at most twice as many.
   */
  static final int HELD_MAX = 4096;

  private record State(int generation, boolean dead) {}

  private final SequencedMap<Long, State> states = new LinkedHashMap<>();
  private final LongPredicate heldByKernel;

  DirectoryGenerations(LongPredicate heldByKernel) {
    this.heldByKernel = heldByKernel;
  }

  /** Records that a directory was removed or replaced through this mount. */
  synchronized void removed(long inode) {
    State old = states.get(inode);
    states.putLast(inode, new State(old == null ? 0 : old.generation, true));
    if (states.size() == 2 * HELD_MAX) {
      states.keySet().removeIf(each -> !heldByKernel.test(each));
      while (states.size() > HELD_MAX) {
        states.pollFirstEntry();
      }
    }
  }

  /** Returns the generation of a directory that a lookup has found. */
  synchronized int found(long inode) {
    State state = states.get(inode);
    if (state == null) {
      return 0;
    }
    if (state.dead) {
      state = new State(heldByKernel.test(inode) ? state.generation + 1 : 0, false);
      states.putLast(inode, state);
    }
    return state.generation;
  }
}

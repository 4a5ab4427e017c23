package io.sandstore.mount;

import io.sandstore.client.internal.session.HandoverState;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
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

  private record State(int generation, boolean dead) {
    static State decode(long value) {
      return new State((int) (value >> 1), (value & 1) != 0);
    }

    /** Returns the value for the handover state, which other releases read. */
    long encode() {
      return ((long) generation << 1) | (dead ? 1 : 0);
    }
  }

  private final SequencedMap<Long, State> states = new LinkedHashMap<>();
  private final LongPredicate heldByKernel;
  private final Optional<HandoverState> handover;

  DirectoryGenerations(LongPredicate heldByKernel, Optional<HandoverState> handover) {
    this.heldByKernel = heldByKernel;
    this.handover = handover;
    if (handover.isPresent()) {
      handover
          .get()
          .markedDirectories()
          .forEach((id, value) -> states.put(id, State.decode(value)));
    }
  }

  /** Records that a directory was removed or replaced through this mount. */
  synchronized void removed(long inode) {
    State old = states.get(inode);
    put(inode, new State(old == null ? 0 : old.generation, true));
    if (states.size() >= 2 * HELD_MAX) {
      for (long each : List.copyOf(states.keySet())) {
        if (!heldByKernel.test(each)) {
          forget(each);
        }
      }
      while (states.size() > HELD_MAX) {
        forget(states.firstEntry().getKey());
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
      put(inode, state);
    }
    return state.generation;
  }

  private void put(long inode, State state) {
    states.putLast(inode, state);
    handover.ifPresent(shared -> shared.markDirectory(inode, state.encode()));
  }

  private void forget(long inode) {
    states.remove(inode);
    handover.ifPresent(shared -> shared.unmarkDirectory(inode));
  }
}

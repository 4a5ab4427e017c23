package io.sandstore.client;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * Records which inodes have uncommitted local changes, and which have lost some. The memory may
 * outlive the process, so that a successor can report what was lost with it. A process that ends
 * between two stores leaves at worst a loss that did not happen. Not thread-safe.
 */
final class LossRecord {

  /** Each is told of a loss once. */
  enum Audience {
    NEXT_CHANGE,
    NEXT_DIRECTORY_SYNC,
    NEXT_ROOT_SYNC
  }

  /** The most uncommitted changes. */
  static final int CHANGES_MAX = 4096;

  static final int LOST_MAX = CHANGES_MAX * LocalChange.INODES_MAX;

  // The layout, in longs: three counters, a flag per audience, and two rings of inodes.
  private static final int APPENDED = 0;
  private static final int SETTLED = 1;
  private static final int LOST_COUNT = 2;
  private static final int UNTOLD = 3;
  private static final int PENDING = 8;
  private static final int LOST = PENDING + CHANGES_MAX * LocalChange.INODES_MAX;

  static final int BYTES = Long.BYTES * (LOST + LOST_MAX);

  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private final ByteBuffer memory;

  LossRecord(ByteBuffer memory) {
    if (!memory.isDirect() || memory.capacity() < BYTES) {
      throw new IllegalArgumentException(
          "write-back needs a direct buffer of at least " + BYTES + " bytes");
    }
    this.memory = memory;
  }

  private long load(long index) {
    return (long) LONGS.getAcquire(memory, Long.BYTES * (int) index);
  }

  private void store(long index, long value) {
    LONGS.setRelease(memory, Long.BYTES * (int) index, value);
  }

  /** Returns the number of the last change. */
  long appended() {
    return load(APPENDED);
  }

  /** Returns the number of the last change that was committed or lost. */
  long settled() {
    return load(SETTLED);
  }

  /** Records a change and returns its number. */
  long append(List<CachedInode> inodes) {
    long number = appended() + 1;
    for (int i = 0; i < LocalChange.INODES_MAX; i++) {
      store(pending(number, i), i < inodes.size() ? inodes.get(i).id() : 0);
    }
    store(APPENDED, number);
    return number;
  }

  private static long pending(long change, int slot) {
    return PENDING + change % CHANGES_MAX * LocalChange.INODES_MAX + slot;
  }

  void commit(long changes) {
    store(SETTLED, settled() + changes);
  }

  /** Returns the inodes that the uncommitted changes are about. */
  Set<Long> uncommittedInodes() {
    Set<Long> inodes = new LinkedHashSet<>();
    for (long number = settled() + 1; number <= appended(); number++) {
      for (int i = 0; i < LocalChange.INODES_MAX; i++) {
        inodes.add(load(pending(number, i)));
      }
    }
    inodes.remove(0L);
    return inodes;
  }

  /** Marks all uncommitted changes as lost, and returns how many there were. */
  long loseUncommitted() {
    long changes = appended() - settled();
    for (long inode : uncommittedInodes()) {
      store(LOST + load(LOST_COUNT) % LOST_MAX, inode);
      store(LOST_COUNT, load(LOST_COUNT) + 1);
    }
    if (changes > 0) {
      for (Audience audience : Audience.values()) {
        store(UNTOLD + audience.ordinal(), 1);
      }
    }
    commit(changes);
    return changes;
  }

  void forgetLostInodes() {
    store(LOST_COUNT, 0);
  }

  /** Returns true once after a loss. */
  boolean take(Audience audience) {
    boolean untold = load(UNTOLD + audience.ordinal()) != 0;
    store(UNTOLD + audience.ordinal(), 0);
    return untold;
  }

  /** Returns true once after a change of this inode was lost. */
  boolean take(long inode) {
    boolean lost = false;
    for (long i = Math.min(load(LOST_COUNT), LOST_MAX) - 1; i >= 0; i--) {
      if (load(LOST + i) == inode) {
        store(LOST + i, 0);
        lost = true;
      }
    }
    return lost;
  }
}

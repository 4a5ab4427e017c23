package io.sandstore.client.internal.writeback;

import io.sandstore.wire.JournalEntry;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;

/**
 * Records which inodes have uncommitted local changes, and which have lost some. The memory may
 * outlive the process, so that a successor can report what was lost with it. A process that ends
 * between two stores leaves at worst a loss that did not happen. Not thread-safe.
 */
public final class LossRecord {

  /** A user whose change of an inode is uncommitted or lost. */
  record Victim(long inode, int uid) {}

  /** The most uncommitted changes. */
  static final int CHANGES_MAX = 4096;

  static final int LOST_MAX = CHANGES_MAX * LocalChange.INODES_MAX;

  // The layout, in longs: three counters, two IDs, two rings of inodes, and a ring of uids for
  // each.
  private static final int APPENDED = 0;
  private static final int SETTLED = 1;
  private static final int LOST_COUNT = 2;
  private static final int ID = 3;
  private static final int ROW = 4;
  private static final int PENDING = 8;
  private static final int LOST = PENDING + CHANGES_MAX * LocalChange.INODES_MAX;
  private static final int PENDING_UIDS = LOST + LOST_MAX;
  private static final int LOST_UIDS = PENDING_UIDS + CHANGES_MAX;

  /** A flag next to a uid: the loss was reported, but to another user. */
  private static final long SEEN = 1L << Integer.SIZE;

  public static final int BYTES = Long.BYTES * (LOST_UIDS + LOST_MAX);

  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private final ByteBuffer memory;

  /** The slots of the unreported losses, by inode and uid. */
  private final Map<Long, Map<Integer, Integer>> slots = new HashMap<>();

  LossRecord(ByteBuffer memory, RandomGenerator random) {
    if (!memory.isDirect() || memory.capacity() < BYTES) {
      throw new IllegalArgumentException(
          "write-back needs a direct buffer of at least " + BYTES + " bytes");
    }
    this.memory = memory;
    if (id() == 0) {
      store(ID, random.nextLong() | 1);
    }
    for (int slot = 0; slot < Math.min(load(LOST_COUNT), LOST_MAX); slot++) {
      if (load(LOST + slot) != 0) {
        index(slot);
      }
    }
  }

  private long load(long index) {
    return (long) LONGS.getAcquire(memory, Long.BYTES * (int) index);
  }

  private void store(long index, long value) {
    LONGS.setRelease(memory, Long.BYTES * (int) index, value);
  }

  /** Identifies the memory, and so the mount whose processes share it. */
  long id() {
    return load(ID);
  }

  /** Returns the cluster's row of a journal that has no disk, or 0. */
  long row() {
    return load(ROW);
  }

  void setRow(long row) {
    store(ROW, row);
  }

  /** Returns the number of the last change. */
  long appended() {
    return load(APPENDED);
  }

  /** Returns the number of the last change that was committed or lost. */
  long settled() {
    return load(SETTLED);
  }

  /** Records the next change. */
  void append(List<Long> inodes, int uid) {
    Iterator<Long> each = inodes.iterator();
    long number = appended() + 1;
    for (int i = 0; i < LocalChange.INODES_MAX; i++) {
      store(pending(number, i), each.hasNext() ? each.next() : 0);
    }
    store(PENDING_UIDS + number % CHANGES_MAX, uid);
    store(APPENDED, number);
  }

  private static long pending(long change, int slot) {
    return PENDING + change % CHANGES_MAX * LocalChange.INODES_MAX + slot;
  }

  /** Returns the inode that an uncommitted change is about. */
  long subject(long change) {
    return load(pending(change, 0));
  }

  /** Continues the numbers of a journal that is ahead of this record. */
  void skipTo(long number) {
    if (appended() == 0) {
      store(SETTLED, number);
    }
    store(APPENDED, Math.max(appended(), number));
  }

  void settleThrough(long number) {
    store(SETTLED, number);
  }

  /** Returns the users and inodes of the uncommitted changes after this number. */
  List<Victim> victimsAfter(long number) {
    List<Victim> victims = new ArrayList<>();
    for (long change = number + 1; change <= appended(); change++) {
      for (int i = 0; i < LocalChange.INODES_MAX && load(pending(change, i)) != 0; i++) {
        victims.add(
            new Victim(load(pending(change, i)), (int) load(PENDING_UIDS + change % CHANGES_MAX)));
      }
    }
    return victims;
  }

  static List<Victim> victimsOf(List<JournalEntry> changes) {
    List<Victim> victims = new ArrayList<>();
    for (JournalEntry change : changes) {
      change
          .getAffectedList()
          .forEach(inode -> victims.add(new Victim(inode, change.getCaller().getUid())));
    }
    return victims;
  }

  /** Records a loss. Beyond {@link #LOST_MAX}, it displaces the oldest. */
  void lose(Victim victim) {
    take(victim.inode, victim.uid);
    int slot = (int) (load(LOST_COUNT) % LOST_MAX);
    take(load(LOST + slot), (int) load(LOST_UIDS + slot));
    store(LOST_UIDS + slot, Integer.toUnsignedLong(victim.uid));
    store(LOST + slot, victim.inode);
    store(LOST_COUNT, load(LOST_COUNT) + 1);
    index(slot);
  }

  private void index(int slot) {
    slots
        .computeIfAbsent(load(LOST + slot), _ -> new HashMap<>())
        .put((int) load(LOST_UIDS + slot), slot);
  }

  /** Returns true once after this user has lost a change of the inode. */
  boolean take(long inode, int uid) {
    Map<Integer, Integer> users = slots.get(inode);
    if (users == null || !users.containsKey(uid)) {
      return false;
    }
    store(LOST + users.remove(uid), 0);
    if (users.isEmpty()) {
      slots.remove(inode);
    }
    return true;
  }

  /** As {@link #take}, for all users. */
  boolean takeAll(long inode) {
    Map<Integer, Integer> users = slots.remove(inode);
    if (users != null) {
      users.values().forEach(slot -> store(LOST + slot, 0));
    }
    return users != null;
  }

  /** Returns true once after any user has lost a change of the inode. {@link #take} still does. */
  boolean markSeen(long inode) {
    boolean unseen = false;
    for (int slot : slots.getOrDefault(inode, Map.of()).values()) {
      unseen |= (load(LOST_UIDS + slot) & SEEN) == 0;
      store(LOST_UIDS + slot, load(LOST_UIDS + slot) | SEEN);
    }
    return unseen;
  }

  /** Returns the inodes with unreported losses. */
  List<Long> lostInodes() {
    return List.copyOf(slots.keySet());
  }
}

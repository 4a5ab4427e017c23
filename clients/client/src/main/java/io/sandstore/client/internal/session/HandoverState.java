package io.sandstore.client.internal.session;

import io.sandstore.client.internal.transport.ClusterRecord;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;

/**
 * Reads and writes the memory of a {@code Handover}.
 *
 * <p>A process may end between any two of its stores. They are in such an order that what is left
 * is true, or makes a program hear that bytes were lost that were not.
 */
public final class HandoverState {

  /** Of a command that nobody asks for again. */
  static final long NOBODY = -1;

  /** Commands under way, and requests that have no answer: so many of each. */
  static final int REQUESTS_MAX = 512;

  /** The limit on open files. Each one is reported to the cluster periodically. */
  public static final int OPEN_MAX = 65_536;

  private static final long FORMAT = 0x53414e4448000001L; // "SANDH", version 1

  // Of the whole, in steps of 8 bytes.
  private static final int SESSION = 1;
  private static final int NONCE = 2;
  private static final int SEQUENCE = 3;
  private static final int SERIAL = 4;
  private static final int REQUESTS = 8;

  // Of a request. Its name is stored last and removed first: 0 is none.
  private static final int NAME = 0;
  private static final int NUMBER = 1;
  private static final int FILE = 2;
  private static final int END = 3;
  private static final int BYTES_WRITTEN = 4;
  private static final int REQUEST_SIZE = 5;

  // Of an open file. Its id is stored last and removed first: 0 is none.
  private static final int ID = 0;
  private static final int INODE = 1;
  private static final int FLAGS = 2;
  private static final int TAKEN = 3;
  private static final int STORED = 4;
  private static final int KIND = 5;
  private static final int VALUE = 6;
  private static final int FILE_SIZE = 7;

  private static final int FILES = REQUESTS + 2 * REQUESTS_MAX * REQUEST_SIZE;

  /** So much memory it takes, which begins at a multiple of 8. */
  public static final int BYTES = 8 * (FILES + OPEN_MAX * FILE_SIZE);

  private static final int READABLE = 1;
  private static final int WRITABLE = 2;
  private static final int APPENDS = 4;
  private static final int LOCKED = 8;
  private static final int LOST = 16;
  private static final int BORROWS = 32;
  private static final int LAPSED = 64;
  private static final int FAILED = 128;

  /** Above the flags: the request whose answer tells of a loss. No kernel ever makes so many. */
  private static final int TOLD_SHIFT = 8;

  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  private volatile ByteBuffer memory;
  private final ClusterRecord cluster;
  private final LockRecord locks;
  private final Places requestPlaces = new Places(2 * REQUESTS_MAX);
  private final Places filePlaces = new Places(OPEN_MAX);
  private final List<Request> requests = new ArrayList<>();
  private final List<Open> files = new ArrayList<>();

  /** By inode. Each borrows the place of an open file, with the negated inode as its id. */
  private final SequencedMap<Long, Open> directories = new LinkedHashMap<>();

  public HandoverState(ByteBuffer memory, ClusterRecord cluster, LockRecord locks) {
    this.cluster = cluster;
    this.locks = locks;
    if (!memory.isDirect() || memory.capacity() < BYTES) {
      throw new IllegalArgumentException(
          "the handover memory must be a direct buffer of at least %d bytes".formatted(BYTES));
    }
    this.memory = memory;
    if (load(0) != 0 && load(0) != FORMAT) {
      throw new IllegalArgumentException("the handover state was written by a different release");
    }
    store(0, FORMAT);
    for (int place = 2 * REQUESTS_MAX - 1; place >= 0; place--) {
      int at = REQUESTS + place * REQUEST_SIZE;
      if (load(at + NAME) == 0) {
        requestPlaces.give(place);
      } else {
        requests.add(
            new Request(
                place,
                load(at + NAME),
                load(at + NUMBER),
                load(at + FILE),
                load(at + END),
                load(at + BYTES_WRITTEN)));
      }
    }
    for (int place = OPEN_MAX - 1; place >= 0; place--) {
      long id = load(FILES + place * FILE_SIZE + ID);
      if (id == 0) {
        filePlaces.give(place);
      } else if (id < 0) {
        directories.put(-id, new Open(place));
      } else {
        files.add(new Open(place));
      }
    }
    files.sort(Comparator.comparingLong(Open::id));
  }

  /**
   * Takes the memory away from this object, whose client may still write to it.
   *
   * @param stop ends that client, which also lets a store complete that has already begun
   * @return an empty handover in the same memory
   */
  public HandoverState reset(Runnable stop) {
    ByteBuffer shared = memory;
    memory = ByteBuffer.allocateDirect(BYTES).put(0, shared, 0, BYTES);
    stop.run();
    shared.put(0, new byte[BYTES]);
    return new HandoverState(shared, cluster.reset(), locks.reset());
  }

  public ClusterRecord cluster() {
    return cluster;
  }

  public LockRecord locks() {
    return locks;
  }

  private long load(int index) {
    return (long) LONGS.getAcquire(memory, 8 * index);
  }

  /** After all stores before it, whoever finds them. */
  private void store(int index, long value) {
    LONGS.setRelease(memory, 8 * index, value);
  }

  // --- The session ---

  long session() {
    return load(SESSION);
  }

  long nonce() {
    return load(NONCE);
  }

  /** A session without a number is one that was asked for. */
  void setSession(long session, long nonce) {
    store(SESSION, 0);
    store(NONCE, nonce);
    store(SESSION, session);
  }

  /** The highest number that a command had. */
  public long sequence() {
    return load(SEQUENCE);
  }

  void setSequence(long sequence) {
    store(SEQUENCE, sequence);
  }

  /** The highest number that an open file had. */
  public long serial() {
    return load(SERIAL);
  }

  // --- Requests ---

  /**
   * Something that had no answer.
   *
   * @param name of the request of which it is a part; {@link #NOBODY}: of none
   * @param sequence of the command; 0 if it only writes to a file's buffer
   * @param file that it writes to; 0: none
   * @param end how many bytes of that file are taken, or stored, once it is done
   * @param bytes of them its own
   */
  record Request(int place, long name, long sequence, long file, long end, long bytes) {}

  /** What the client before this one left. */
  List<Request> requests() {
    return requests;
  }

  /** Notes something before it is begun; where. */
  int begin(long name, long sequence, long file, long end, long bytes) {
    int place = requestPlaces.take();
    int at = REQUESTS + place * REQUEST_SIZE;
    store(at + NUMBER, sequence);
    store(at + FILE, file);
    store(at + END, end);
    store(at + BYTES_WRITTEN, bytes);
    store(at + NAME, name);
    return place;
  }

  void end(int place) {
    store(REQUESTS + place * REQUEST_SIZE + NAME, 0);
    requestPlaces.give(place);
  }

  // --- Directories ---

  /** Returns the values of {@link #markDirectory} by inode. A kill during that call may leave 0. */
  public synchronized Map<Long, Long> markedDirectories() {
    Map<Long, Long> values = new LinkedHashMap<>();
    directories.forEach((inode, mark) -> values.put(inode, mark.value()));
    return values;
  }

  /**
   * Stores a value for a directory, for as long as open files leave a place for it. Release 0.4
   * takes it for an unused handle, and closes it.
   */
  public synchronized void markDirectory(long inode, long value) {
    Open mark = directories.get(inode);
    if (mark == null) {
      if (filePlaces.isFull()) {
        return;
      }
      mark = open(-inode, inode, new AccessMode(true, false, false));
      directories.put(inode, mark);
    }
    mark.mark(0, value);
  }

  public synchronized void unmarkDirectory(long inode) {
    Open mark = directories.remove(inode);
    if (mark != null) {
      mark.close();
    }
  }

  // --- Open files ---

  /** What the client before this one had open. */
  public List<Open> files() {
    return files;
  }

  /** The client before this one had answered all requests but those. */
  void answeredAllBut(Set<Long> requests) {
    files.forEach(file -> file.forgetLossToldBut(requests));
  }

  public synchronized Open open(long id, long inode, AccessMode mode) {
    store(SERIAL, Math.max(serial(), id));
    if (filePlaces.isFull() && !directories.isEmpty()) {
      directories.pollFirstEntry().getValue().close();
    }
    int place = filePlaces.take();
    int at = FILES + place * FILE_SIZE;
    for (int field = FLAGS; field < FILE_SIZE; field++) {
      store(at + field, 0);
    }
    store(at + INODE, inode);
    int access = (mode.readable() ? READABLE : 0) | (mode.writable() ? WRITABLE : 0);
    store(at + FLAGS, access | (mode.append() ? APPENDS : 0));
    store(at + ID, id);
    return new Open(place);
  }

  /** An open file. Bytes are counted in the order of writing, which is that of storing. */
  public final class Open {

    private final int place;
    private final int at;
    private final long id;
    private boolean closed;

    private Open(int place) {
      this.place = place;
      this.at = FILES + place * FILE_SIZE;
      this.id = load(at + ID);
    }

    private boolean is(int flag) {
      return (load(at + FLAGS) & flag) != 0;
    }

    private synchronized void set(int flag, boolean value) {
      long flags = load(at + FLAGS);
      store(at + FLAGS, value ? flags | flag : flags & ~flag);
    }

    /** Counts the files that clients opened which followed one another; from 1 on. */
    public long id() {
      return id;
    }

    public long inode() {
      return load(at + INODE);
    }

    public AccessMode mode() {
      return new AccessMode(is(READABLE), is(WRITABLE), is(APPENDS));
    }

    public boolean isLocked() {
      return is(LOCKED);
    }

    public synchronized void setLocked(boolean locked) {
      if (!closed && locked != isLocked()) {
        set(LOCKED, locked);
      }
    }

    /** Returns true if its locks are from an expired session, and may not have been reclaimed. */
    public boolean isLapsed() {
      return is(LAPSED);
    }

    public synchronized void setLapsed(boolean lapsed) {
      if (!closed) {
        set(LAPSED, lapsed);
      }
    }

    /** Returns true if it was open when its file lost a lock or buffered data. */
    public boolean hasFailed() {
      return is(FAILED);
    }

    public synchronized void setFailed() {
      if (!closed) {
        set(FAILED, true);
      }
    }

    /** Bytes of which a program was told that they are written. */
    long taken() {
      return load(at + TAKEN);
    }

    public void take(long bytes) {
      store(at + TAKEN, taken() + bytes);
    }

    /** Bytes of them that are part of the file. */
    public long stored() {
      return load(at + STORED);
    }

    public void setStored(long end) {
      store(at + STORED, end);
    }

    /** Records whether writes of this file are unflushed in the buffer of another one. */
    public synchronized void setBorrows(boolean borrows) {
      if (!closed) {
        set(BORROWS, borrows);
      }
    }

    /** What is taken and not stored is lost, and whoever wrote it is to hear of that. */
    synchronized void judge(long unanswered) {
      if (!closed && (is(BORROWS) || taken() - stored() > unanswered)) {
        set(LOST, true);
      }
    }

    /** Counts anew, from where all that counted before is behind it. */
    synchronized void begin() {
      if (!closed) {
        long from = Math.max(taken(), stored());
        store(at + STORED, from);
        store(at + TAKEN, from);
        set(BORROWS, false);
      }
    }

    /**
     * True once if something was lost, or again if the request that was told of it has no answer.
     *
     * @param request that is told; {@link #NOBODY}: none that could come again
     */
    public synchronized boolean takeLoss(long request) {
      long flags = load(at + FLAGS);
      long told = flags >>> TOLD_SHIFT;
      if ((flags & LOST) == 0 || (told != 0 && told != request)) {
        return false;
      }
      store(at + FLAGS, request == NOBODY ? flags & ~LOST : flags | request << TOLD_SHIFT);
      return true;
    }

    /** True if something was lost, and nobody was told of it by {@link #takeLoss}. */
    public boolean hasLoss() {
      long flags = load(at + FLAGS);
      return (flags & LOST) != 0 && flags >>> TOLD_SHIFT == 0;
    }

    /** Of a loss that was told nobody hears again, if the answer arrived. */
    private void forgetLossToldBut(Set<Long> withoutAnswer) {
      long told = load(at + FLAGS) >>> TOLD_SHIFT;
      if (told != 0 && !withoutAnswer.contains(told)) {
        store(at + FLAGS, load(at + FLAGS) & (1 << TOLD_SHIFT) - 1 & ~LOST);
      }
    }

    public long kind() {
      return load(at + KIND);
    }

    public long value() {
      return load(at + VALUE);
    }

    public void mark(long kind, long value) {
      store(at + VALUE, value);
      store(at + KIND, kind);
    }

    public synchronized void close() {
      if (!closed) {
        closed = true;
        store(at + ID, 0);
        filePlaces.give(place);
      }
    }
  }

  /** Which places of a table are free. */
  private static final class Places {

    private final int[] free;
    private int count;

    Places(int all) {
      free = new int[all];
    }

    synchronized boolean isFull() {
      return count == 0;
    }

    synchronized int take() {
      if (count == 0) {
        throw new IllegalStateException("too many requests in flight for the handover state");
      }
      return free[--count];
    }

    synchronized void give(int place) {
      free[count++] = place;
    }
  }
}

package io.sandstore.block;

import io.sandstore.host.Clock;
import io.sandstore.host.NoRoomException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Small blocks on their way from the log to where they stay, or waiting for room there.
 * Thread-safe.
 */
final class StagedBlocks {

  private static final Logger log = LoggerFactory.getLogger(StagedBlocks.class);
  private static final Duration QUIET = Duration.ofSeconds(60);

  /** Puts blocks where they stay. */
  @FunctionalInterface
  interface Writing {
    /**
     * Writes all of them; some may be there already.
     *
     * @throws NoRoomException if there is no room for all
     */
    void write(Map<Long, byte[]> blocks) throws IOException;
  }

  private final Clock clock;
  private final Map<Long, byte[]> staged = new ConcurrentHashMap<>();

  /** Blocks that this memory has no room for either: the log has them, and other members. */
  private final Set<Long> owed = ConcurrentHashMap.newKeySet();

  private final AtomicLong bytes = new AtomicLong();

  /** Fair, so that whoever applies the log does not wait for a series of background writes. */
  private final ReentrantLock writing = new ReentrantLock(true);

  /** Why blocks wait for room; empty if none do. */
  private volatile String waiting = "";

  private long quietUntil;

  StagedBlocks(Clock clock) {
    this.clock = clock;
  }

  void add(long id, byte[] data) {
    byte[] before = staged.put(id, data);
    bytes.addAndGet(data.length - (before == null ? 0 : before.length));
    owed.remove(id);
  }

  byte @Nullable [] get(long id) {
    return staged.get(id);
  }

  boolean has(long id) {
    return staged.containsKey(id);
  }

  /** Those that are here or owed, in no order. */
  Set<Long> ids() {
    Set<Long> ids = new HashSet<>(staged.keySet());
    ids.addAll(owed);
    return ids;
  }

  int count() {
    return staged.size();
  }

  /** Bytes of all of them. */
  long bytes() {
    return bytes.get();
  }

  /** The block is where it stays, in another way. */
  void arrived(long id) {
    owed.remove(id);
  }

  /** The block is garbage. */
  void remove(long id) {
    owed.remove(id);
    unstage(id, staged.get(id));
  }

  private void unstage(long id, byte @Nullable [] data) {
    if (data != null && staged.remove(id, data)) {
      bytes.addAndGet(-data.length);
    }
  }

  /** Why blocks wait for room; empty if none do. */
  String waiting() {
    return waiting;
  }

  boolean waitsForRoom() {
    return !waiting.isEmpty() || !owed.isEmpty();
  }

  boolean owes() {
    return !owed.isEmpty();
  }

  /**
   * Has all of them written. What there is no room for stays, as far as memory allows.
   *
   * @param together bytes that are written at once, or one block if it is larger
   */
  void write(int together, Writing to) throws IOException {
    writing.lock();
    try {
      String why = "";
      for (Map<Long, byte[]> some : groups(together)) {
        if (why.isEmpty()) {
          try {
            to.write(some);
            some.forEach(this::unstage);
            continue;
          } catch (NoRoomException e) {
            why = "small blocks are waiting for free space: " + e.getMessage();
          }
        }
        some.forEach(this::keepOrOwe);
      }
      if (!why.isEmpty() && clock.nanos() - quietUntil >= 0) {
        quietUntil = clock.nanos() + QUIET.toNanos();
        log.warn(
            "{} small blocks are waiting, {} of them not in memory; all are in the log",
            staged.size(),
            owed.size());
      }
      waiting = why;
    } finally {
      writing.unlock();
    }
  }

  /** Has them written one at a time, so that another writer waits for only one. */
  void writeWhile(BooleanSupplier wanted, Writing to) throws IOException {
    for (boolean more = true; more && wanted.getAsBoolean(); ) {
      more = writeOne(to);
    }
  }

  /** Returns false if there is no block, or no room. */
  private boolean writeOne(Writing to) throws IOException {
    writing.lock();
    try {
      Iterator<Map.Entry<Long, byte[]>> blocks = staged.entrySet().iterator();
      if (waitsForRoom() || !blocks.hasNext()) {
        return false;
      }
      Map<Long, byte[]> one = Map.ofEntries(blocks.next());
      to.write(one);
      one.forEach(this::unstage);
      return true;
    } catch (NoRoomException e) {
      write(1, to); // Records that they wait.
      return false;
    } finally {
      writing.unlock();
    }
  }

  private List<Map<Long, byte[]>> groups(int together) {
    List<Map<Long, byte[]>> groups = new ArrayList<>();
    long room = 0;
    for (Map.Entry<Long, byte[]> block : staged.entrySet()) {
      room -= block.getValue().length;
      if (groups.isEmpty() || room < 0) {
        groups.add(new LinkedHashMap<>());
        room = (long) together - block.getValue().length;
      }
      groups.getLast().put(block.getKey(), block.getValue());
    }
    return groups;
  }

  private void keepOrOwe(long id, byte[] data) {
    if (bytes.get() > BlockStore.STAGED_BYTES_MAX) {
      owed.add(id);
      unstage(id, data);
    }
  }

  /**
   * Says whether all came where they stay.
   *
   * @param here true of a block that did
   * @throws NoRoomException if some did not
   */
  void requireNone(LongPredicate here) throws NoRoomException {
    owed.removeIf(here::test);
    if (waitsForRoom()) {
      throw new NoRoomException(waiting.isEmpty() ? "blocks are missing here" : waiting);
    }
  }
}

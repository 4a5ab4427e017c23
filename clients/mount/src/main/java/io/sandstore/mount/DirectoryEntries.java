package io.sandstore.mount;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.sandstore.client.internal.session.HandoverState;
import io.sandstore.host.Clock;
import io.sandstore.rpc.internal.Waits;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Drops the kernel's old entry of a directory that another client has moved. Thread-safe.
 *
 * <p>Linux keeps one entry per directory, and moves it when a lookup finds the directory elsewhere.
 * That fails with ESTALE while the old parent is locked or any rename between directories runs,
 * including the one that made the lookup.
 */
final class DirectoryEntries {

  static final int ENTRIES_MAX = 16_384;

  /** The drop needs the old parent's lock, which the caller's own rename may hold. */
  private static final Duration DROP_WAIT = Duration.ofMillis(200);

  record Entry(long parent, String name) {}

  private final NodeIds ids;
  private final KernelNotifier notifier;
  private final Clock clock;
  private final DirectoryGenerations generations;

  /** Unfinished drops, by the thread whose lookup started them. */
  private final Map<Integer, CompletableFuture<Void>> drops = new ConcurrentHashMap<>();

  /** By inode, least recently used first. */
  @GuardedBy("this")
  private final SequencedMap<Long, Entry> entries = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Map<Entry, Long> inodes = new HashMap<>();

  DirectoryEntries(
      NodeIds ids, KernelNotifier notifier, Clock clock, Optional<HandoverState> handover) {
    this.ids = ids;
    this.notifier = notifier;
    this.clock = clock;
    this.generations =
        new DirectoryGenerations(id -> notifier.invalidateAttributes(ids.node(id)), handover);
  }

  /** Returns the generation for the response to a lookup of a directory. */
  int generation(long inode) {
    return generations.found(inode);
  }

  /** Records an rmdir through this mount. */
  void deleted(Entry entry) {
    Long inode = remove(entry);
    if (inode != null) {
      generations.removed(inode);
    }
  }

  /** Must precede each response that gives the kernel a directory's entry. */
  void found(Entry entry, long inode, int pid) {
    Entry old = put(entry, inode);
    if (old != null && old.parent != entry.parent) {
      CompletableFuture<Void> started = notifier.dropEntry(ids.node(old.parent), old.name);
      drops.put(pid, started);
      var _ = started.whenComplete((_, _) -> drops.remove(pid, started));
    }
    CompletableFuture<Void> drop = drops.get(pid);
    if (drop == null) {
      return;
    }
    try {
      // After ESTALE the kernel unlocks and walks the path once more, which waits here again.
      Waits.succeeds(clock, drop, DROP_WAIT);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Records a rename through this mount, in which the kernel moves the entries itself. */
  synchronized void renamed(Entry from, Entry to, boolean exchange) {
    Long source = remove(from);
    Long target = remove(to);
    if (source != null) {
      put(to, source);
    }
    if (exchange && target != null) {
      put(from, target);
    } else if (target != null) {
      generations.removed(target);
    }
  }

  /** Records that an entry names no directory, and returns the one that it named. */
  synchronized @Nullable Long remove(Entry entry) {
    Long inode = inodes.remove(entry);
    entries.remove(inode);
    return inode;
  }

  /** Returns the directory's previous entry, if it had another one. */
  private synchronized @Nullable Entry put(Entry entry, long inode) {
    remove(entry);
    Entry old = entries.putLast(inode, entry);
    inodes.remove(old);
    inodes.put(entry, inode);
    if (entries.size() > ENTRIES_MAX) {
      remove(entries.firstEntry().getValue());
    }
    assert entries.size() == inodes.size() : "each map is the inverse of the other";
    return old;
  }
}

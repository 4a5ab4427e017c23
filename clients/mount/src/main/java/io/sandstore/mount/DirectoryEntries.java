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
  static final Duration FIRST_WAIT = Duration.ofMillis(200);

  /** For later lookups of the moved directory, which lock at least its new parent. */
  static final Duration LOCKED_WAIT = Duration.ofSeconds(1);

  /** For the path to it, which the kernel walks once more after ESTALE. No wait ends later. */
  static final Duration UNLOCKED_WAIT = Duration.ofSeconds(10);

  record Entry(long parent, String name) {}

  private record Drop(long parent, CompletableFuture<Void> done, long deadlineNanos) {}

  private final NodeIds ids;
  private final KernelNotifier notifier;
  private final Clock clock;
  private final DirectoryGenerations generations;

  private final Map<Long, Drop> dropsByInode = new ConcurrentHashMap<>();
  private final Map<Integer, Drop> dropsByCaller = new ConcurrentHashMap<>();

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
    Duration limit = LOCKED_WAIT;
    if (old != null && old.parent != entry.parent) {
      limit = FIRST_WAIT;
      CompletableFuture<Void> done = notifier.dropEntry(ids.node(old.parent), old.name);
      long deadline = clock.nanos() + UNLOCKED_WAIT.toNanos();
      putUntilDone(dropsByInode, inode, new Drop(old.parent, done, deadline));
    }
    Drop drop = dropsByInode.get(inode);
    if (drop != null) {
      putUntilDone(dropsByCaller, pid, drop);
      await(drop, limit);
      return;
    }
    Drop earlier = dropsByCaller.get(pid);
    if (earlier != null) {
      // A rename looks up its target with both parents locked.
      await(earlier, earlier.parent == entry.parent ? FIRST_WAIT : UNLOCKED_WAIT);
    }
  }

  private static <K> void putUntilDone(Map<K, Drop> drops, K key, Drop drop) {
    drops.put(key, drop);
    var _ = drop.done.whenComplete((_, _) -> drops.remove(key, drop));
  }

  private void await(Drop drop, Duration limit) {
    long nanos = Math.clamp(drop.deadlineNanos - clock.nanos(), 0, limit.toNanos());
    try {
      Waits.succeeds(clock, drop.done, Duration.ofNanos(nanos));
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

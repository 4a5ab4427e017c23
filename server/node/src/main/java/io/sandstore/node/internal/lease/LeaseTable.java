package io.sandstore.node.internal.lease;

import io.sandstore.namespace.Touched;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Which clients keep answers about which files, and which changes wait for them. Time is an
 * argument, all of one monotonic clock. Not thread-safe: {@link Leases} guards it.
 *
 * <p>A lease has the name of the file that it is about, and may rest on others, too: that of a
 * directory's list rests on all that is in it.
 *
 * <p>The rule: a file is either leased or being changed. A change begins by calling back every
 * lease of what it touches, and may go when each was returned or has run out; until it ends, nobody
 * gets one of that.
 */
final class LeaseTable {

  /** Clients that keep something at a time. */
  static final int KEEPERS_MAX = 16_384;

  /** Files on which the leases of one client rest; to have more, it returns the oldest. */
  static final int FILES_MAX = 4096;

  /** Of all clients together: some 100 MB at most. */
  static final int LEASES_MAX = 1 << 20;

  /**
   * @param number its place among those of the client
   * @param files that must not change
   */
  private record Lease(long number, Set<Long> files) {}

  /** Who has a lease, and what it is about. */
  private record Held(Keeper keeper, long about) {}

  /** A client that keeps answers. */
  private static final class Keeper {
    final long id;
    final long grant;
    long until;

    /** By what they are about; the longest leased first. */
    final Map<Long, Lease> leases = new LinkedHashMap<>();

    /** On so many files they rest. */
    int files;

    long lastLease;

    /** What it was asked to return and has not, by file; in the order of their numbers. */
    final SequencedMap<Long, Long> called = new LinkedHashMap<>();

    long lastCall;

    /** It relies on nothing any more. */
    boolean over;

    /** Completed at the next call back. */
    CompletableFuture<Boolean> call = new CompletableFuture<>();

    Keeper(long id, long grant, long until) {
      this.id = id;
      this.grant = grant;
      this.until = until;
    }
  }

  /** A change that has begun and not ended. */
  static final class Change {
    final Touched touched;

    /** Whom it waits for: until they returned what they were called for under this number. */
    private final Map<Keeper, Long> awaited = new LinkedHashMap<>();

    private Change(Touched touched) {
      this.touched = touched;
    }
  }

  /**
   * A lease.
   *
   * @param grant names all leases of this client until it has none any more
   * @param number of this one among them
   * @param shared other clients have some, too
   */
  record Granted(long grant, long number, boolean shared) {}

  /**
   * What a client is told.
   *
   * @param grant 0: nothing of what it had counts
   * @param until of all its leases
   * @param files that it has to return
   * @param number of the last of them
   * @param call completed when there are more; done if there are some already
   */
  record Told(
      long grant, long until, List<Long> files, long number, CompletableFuture<Boolean> call) {

    static final Told NOTHING =
        new Told(0, 0, List.of(), 0, CompletableFuture.completedFuture(true));
  }

  private final Map<Long, Keeper> keepers = new TreeMap<>();
  private final Map<Long, Set<Held>> byFile = new HashMap<>();
  private int held;

  /** When to look again for clients that ended without a word. */
  private long sweepAt = Long.MIN_VALUE;

  // Of changes under way: how many touch a file, look at a name, change a name.
  private final Map<Long, Integer> files = new HashMap<>();
  private final Map<Touched.Name, Integer> looked = new HashMap<>();
  private final Map<Touched.Name, Integer> changed = new HashMap<>();
  private int ofEverything;
  private long ended;

  /** Counts the changes that ended: what was read between two equal counts is of one moment. */
  long ended() {
    return ended;
  }

  /** True if somebody may rely on a lease. */
  boolean anyLive(long at) {
    forgetExpired(at);
    return !keepers.isEmpty();
  }

  /** Returns false only if no leased file matches. Looks at no more than {@code limit} files. */
  boolean mayHaveLeased(LongPredicate files, int limit, long at) {
    return anyLive(at) && (byFile.size() > limit || byFile.keySet().stream().anyMatch(files::test));
  }

  private void forgetExpired(long at) {
    keepers.values().stream()
        .filter(keeper -> keeper.until - at <= 0)
        .toList()
        .forEach(this::forget);
  }

  // --- Leases ---

  /**
   * Gives a client a lease.
   *
   * @param about names it; one that the client has by that name ends
   * @param of files that must not change meanwhile
   * @param fresh names a client that has none yet, or none any more; not 0
   * @param since what {@link #ended} was before the file was looked at
   * @return empty if it gets none now
   */
  Optional<Granted> grant(
      long id, long about, Set<Long> of, long since, long until, long fresh, long at) {
    if (at >= sweepAt) {
      forgetExpired(at);
      sweepAt = until;
    }
    Keeper keeper = live(id, at);
    boolean changes =
        ofEverything > 0 || ended != since || of.stream().anyMatch(files::containsKey);
    boolean full =
        held + of.size() > LEASES_MAX || (keeper == null && keepers.size() >= KEEPERS_MAX);
    if (changes || full || until - at <= 0 || (keeper != null && !keeper.called.isEmpty())) {
      return Optional.empty(); // who has not returned what it should gets no more time, either
    }
    if (keeper == null) {
      keeper = new Keeper(id, fresh, until);
      keepers.put(id, keeper);
    }
    if (keeper.files + of.size() > FILES_MAX) {
      callBackOldest(keeper);
      return Optional.empty();
    }
    keeper.until = Math.max(keeper.until, until);
    release(keeper, about);
    keeper.leases.put(about, new Lease(++keeper.lastLease, of));
    keeper.files += of.size();
    held += of.size();
    Held one = new Held(keeper, about);
    of.forEach(file -> byFile.computeIfAbsent(file, f -> new LinkedHashSet<>()).add(one));
    return Optional.of(new Granted(keeper.grant, keeper.lastLease, keepers.size() > 1));
  }

  private static void callBackOldest(Keeper keeper) {
    int freed = 0;
    for (Map.Entry<Long, Lease> oldest : keeper.leases.entrySet()) {
      if (freed >= FILES_MAX / 4) {
        return;
      }
      freed += oldest.getValue().files.size();
      callBack(keeper, oldest.getKey());
    }
  }

  private @Nullable Keeper live(long id, long at) {
    Keeper keeper = keepers.get(id);
    if (keeper != null && keeper.until - at <= 0) {
      forget(keeper);
      return null;
    }
    return keeper;
  }

  private void forget(Keeper keeper) {
    keepers.remove(keeper.id);
    List.copyOf(keeper.leases.keySet()).forEach(about -> release(keeper, about));
    keeper.over = true;
    keeper.call.complete(true);
  }

  private void release(Keeper keeper, long about) {
    Lease lease = keeper.leases.remove(about);
    if (lease == null) {
      return;
    }
    keeper.called.remove(about);
    keeper.files -= lease.files.size();
    held -= lease.files.size();
    Held one = new Held(keeper, about);
    for (long file : lease.files) {
      Set<Held> others = byFile.get(file);
      if (others != null && others.remove(one) && others.isEmpty()) {
        byFile.remove(file);
      }
    }
  }

  /**
   * A client says that it relies on no lease of a file up to a number. It may say so late, when it
   * has another one.
   */
  void letGo(long id, long grant, long file, long number, long at) {
    Keeper keeper = live(id, at);
    if (keeper != null && keeper.grant == grant) {
      Lease lease = keeper.leases.get(file);
      if (lease != null && lease.number <= number) {
        release(keeper, file);
      }
    }
  }

  /** A client says that it is done. */
  void end(long id, long grant) {
    Keeper keeper = keepers.get(id);
    if (keeper != null && keeper.grant == grant) {
      forget(keeper);
    }
  }

  /** A client returned what it was called back for up to a number. */
  void returned(long id, long grant, long number, long at) {
    Keeper keeper = live(id, at);
    if (keeper != null && keeper.grant == grant) {
      keeper.called.entrySet().stream()
          .takeWhile(call -> call.getValue() <= number)
          .map(Map.Entry::getKey)
          .toList()
          .forEach(file -> release(keeper, file));
    }
  }

  /**
   * Goes on with all leases of a client, unless it has something to return first.
   *
   * @param until may be over: then no time is added
   */
  Told renew(long id, long grant, long until, long at) {
    Keeper keeper = live(id, at);
    if (keeper == null || keeper.grant != grant) {
      return Told.NOTHING;
    }
    if (keeper.called.isEmpty() && ofEverything == 0) {
      keeper.until = Math.max(keeper.until, until);
      if (keeper.call.isDone()) {
        keeper.call = new CompletableFuture<>();
      }
    }
    return new Told(
        keeper.grant,
        keeper.until,
        List.copyOf(keeper.called.keySet()),
        keeper.lastCall,
        keeper.call);
  }

  // --- Changes ---

  /**
   * Begins a change and calls back what it touches.
   *
   * @return empty if one that is under way changes a name that this one rests on, or rests on one
   *     that this one changes: then it must be looked at anew when something has ended
   */
  Optional<Change> begin(Touched touched, long at) {
    boolean waits =
        touched.looked().stream().anyMatch(changed::containsKey)
            || touched.changed().stream()
                .anyMatch(name -> changed.containsKey(name) || looked.containsKey(name));
    if (waits) {
      return Optional.empty();
    }
    touched.inodes().forEach(file -> files.merge(file, 1, Integer::sum));
    touched.looked().forEach(name -> looked.merge(name, 1, Integer::sum));
    touched.changed().forEach(name -> changed.merge(name, 1, Integer::sum));
    Change change = new Change(touched);
    if (touched.everything()) {
      ofEverything++;
      keepers.values().forEach(keeper -> change.awaited.put(keeper, Long.MAX_VALUE));
    }
    for (long file : touched.inodes()) {
      for (Held one : List.copyOf(byFile.getOrDefault(file, Set.of()))) {
        if (one.keeper.until - at <= 0) {
          forget(one.keeper);
        } else {
          change.awaited.merge(one.keeper, callBack(one.keeper, one.about), Math::max);
        }
      }
    }
    return Optional.of(change);
  }

  /** Returns true if a change in flight looks up or changes a name in one of the directories. */
  boolean anyChangeIn(Set<Long> directories) {
    return anyIn(directories, looked.keySet(), changed.keySet());
  }

  static boolean anyIn(Set<Long> directories, Set<Touched.Name> looked, Set<Touched.Name> changed) {
    return !directories.isEmpty()
        && Stream.concat(looked.stream(), changed.stream())
            .anyMatch(name -> directories.contains(name.directory()));
  }

  private static long callBack(Keeper keeper, long about) {
    Long before = keeper.called.get(about);
    if (before != null) {
      return before;
    }
    keeper.called.put(about, ++keeper.lastCall);
    keeper.call.complete(true);
    return keeper.lastCall;
  }

  /** Until when a change has to wait at the most; empty: it may go. */
  Optional<Long> waitsUntil(Change change, long at) {
    change.awaited.entrySet().removeIf(awaited -> isBack(awaited.getKey(), awaited.getValue(), at));
    return change.awaited.keySet().stream().map(keeper -> keeper.until).max(Long::compare);
  }

  private static boolean isBack(Keeper keeper, long number, long at) {
    return keeper.over
        || keeper.until - at <= 0
        || (number < Long.MAX_VALUE
            && (keeper.called.isEmpty() || keeper.called.firstEntry().getValue() > number));
  }

  /** A change was applied here, or will never be. */
  void end(Change change) {
    ended++;
    change.touched.inodes().forEach(file -> less(files, file));
    change.touched.looked().forEach(name -> less(looked, name));
    change.touched.changed().forEach(name -> less(changed, name));
    ofEverything -= change.touched.everything() ? 1 : 0;
  }

  private static <T> void less(Map<T, Integer> counts, T key) {
    counts.computeIfPresent(key, (k, count) -> count == 1 ? null : count - 1);
  }

  /** For tests: on how many files how many leases rest, and changes' marks. */
  List<Integer> sizes() {
    List<Integer> sizes = new ArrayList<>();
    sizes.add(keepers.size());
    sizes.add(held);
    sizes.add(byFile.size());
    sizes.add(files.size() + looked.size() + changed.size());
    return sizes;
  }
}

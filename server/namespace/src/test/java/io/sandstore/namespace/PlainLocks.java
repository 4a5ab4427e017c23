package io.sandstore.namespace;

import io.sandstore.wire.Errno;
import io.sandstore.wire.LockFile;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Advisory locks as one would write them without thinking of ranges: every owner has a cell for the
 * file as such, and one for each byte. The last cell stands for all bytes that there may ever be.
 */
final class PlainLocks {

  /** Ranges that end lie before the last byte; others end with it. */
  static final int BYTES = 12;

  /**
   * What somebody asks for.
   *
   * @param length 0: to the end of whatever there will be
   */
  record Wish(int owner, boolean whole, boolean shared, int start, int length) {
    private int from() {
      return whole ? 0 : 1 + start;
    }

    private int to() {
      return whole ? 1 : 1 + (length == 0 ? BYTES : start + length);
    }

    private boolean excludes(Wish other) {
      return owner != other.owner
          && !(shared && other.shared)
          && from() < other.to()
          && other.from() < to();
    }

    @Override
    public String toString() {
      String what = whole ? "all" : start + "+" + length;
      return owner + (shared ? " shares " : " has ") + what;
    }
  }

  /** Of a file: true where an owner shares, false where it is alone. */
  private static final class Locked {
    final Map<Integer, @Nullable Boolean[]> cells = new TreeMap<>();
    final List<Wish> waiting = new ArrayList<>();

    @Nullable Boolean[] of(int owner) {
      return cells.computeIfAbsent(owner, id -> new Boolean[BYTES + 1]);
    }

    void set(Wish wish, @Nullable Boolean value) {
      Arrays.fill(of(wish.owner), wish.from(), wish.to(), value);
    }

    /** Those who have what a wish excludes. */
    Set<Integer> against(Wish wish) {
      Set<Integer> owners = new HashSet<>();
      cells.forEach(
          (owner, own) -> {
            for (int i = wish.from(); i < wish.to() && owner != wish.owner; i++) {
              Boolean shares = own[i];
              if (shares != null && !(shares && wish.shared)) {
                owners.add(owner);
              }
            }
          });
      return owners;
    }

    /** The same, and those who wait for it before a place in the queue. */
    Set<Integer> inTheWay(Wish wish, int place) {
      Set<Integer> owners = against(wish);
      waiting.subList(0, place).stream()
          .filter(wish::excludes)
          .forEach(other -> owners.add(other.owner));
      return owners;
    }

    /** Whoever nothing is in the way of any more goes on. */
    void wake() {
      for (int i = 0; i < waiting.size(); i++) {
        Wish wish = waiting.get(i);
        if (inTheWay(wish, i).isEmpty()) {
          waiting.remove(i);
          set(wish, wish.shared);
          i = -1;
        }
      }
    }

    /** Runs of equal cells, and waits. */
    int countOf(int owner) {
      Boolean[] own = of(owner);
      int count = (int) waiting.stream().filter(wish -> wish.owner == owner).count();
      for (int i = 0; i <= BYTES; i++) {
        boolean begins = i <= 1 || !Objects.equals(own[i], own[i - 1]);
        count += own[i] != null && begins ? 1 : 0;
      }
      return count;
    }
  }

  private final Map<Object, Locked> files = new IdentityHashMap<>();

  /** Two owners wait as one, the others alone. */
  static int party(int owner) {
    return Math.max(1, owner);
  }

  private Locked of(Object file) {
    return files.computeIfAbsent(file, key -> new Locked());
  }

  /** What a command answers: the state, and how many locks and waits the owner has then. */
  String apply(Object file, LockFile.How how, Wish wish) {
    Locked locked = of(file);
    String state =
        switch (how) {
          case TRY -> attempt(locked, wish);
          case WAIT -> request(locked, wish);
          case UNLOCK -> {
            locked.set(wish, null);
            yield "LOCK_NONE";
          }
          case RELEASE -> {
            locked.cells.remove(wish.owner);
            locked.waiting.removeIf(other -> other.owner == wish.owner);
            yield "LOCK_NONE";
          }
          case UNRECOGNIZED -> throw new IllegalArgumentException("not generated");
        };
    locked.wake();
    return state.startsWith("LOCK") ? state + " " + locked.countOf(wish.owner) : state;
  }

  private static boolean hasExactly(Locked locked, Wish wish) {
    Boolean own = locked.of(wish.owner)[0];
    return wish.whole && own != null && own == wish.shared;
  }

  private String attempt(Locked locked, Wish wish) {
    boolean free = locked.against(wish).isEmpty() && !overtakesWhomItWaitsFor(locked, wish);
    if (free) {
      locked.set(wish, wish.shared);
    } else if (wish.whole && !hasExactly(locked, wish)) {
      locked.set(wish, null);
    }
    return free ? "LOCK_GRANTED" : "LOCK_REFUSED";
  }

  private String request(Locked locked, Wish wish) {
    if (files.values().stream().anyMatch(f -> isWaiting(f, wish.owner))) {
      return Errno.EINVAL.name();
    }
    if (hasExactly(locked, wish)) {
      return "LOCK_GRANTED";
    }
    boolean free = locked.against(wish).isEmpty();
    Set<Integer> inTheWay = locked.inTheWay(wish, locked.waiting.size());
    boolean circle = waitForIt(inTheWay, wish.owner);
    if (circle && (!free || overtakesWhomItWaitsFor(locked, wish))) {
      return Errno.EDEADLK.name();
    }
    if (inTheWay.isEmpty() || circle) {
      locked.set(wish, wish.shared);
      return "LOCK_GRANTED";
    }
    if (wish.whole) {
      locked.set(wish, null);
    }
    locked.waiting.add(wish);
    return "LOCK_QUEUED";
  }

  private static boolean isWaiting(Locked locked, int owner) {
    return locked.waiting.stream().anyMatch(wish -> wish.owner == owner);
  }

  private boolean overtakesWhomItWaitsFor(Locked locked, Wish wish) {
    return locked.waiting.stream()
        .filter(wish::excludes)
        .anyMatch(other -> waitForIt(Set.of(wish.owner), other.owner));
  }

  /** True if one of some owners is of another one's party, or waits for it, in the end. */
  private boolean waitForIt(Set<Integer> some, int owner) {
    Set<Integer> seen = new HashSet<>();
    ArrayDeque<Integer> next = new ArrayDeque<>(some);
    while (!next.isEmpty()) {
      int at = next.removeFirst();
      if (party(at) == party(owner)) {
        return true;
      }
      if (seen.add(at)) {
        for (Locked locked : files.values()) {
          for (int i = 0; i < locked.waiting.size(); i++) {
            if (party(locked.waiting.get(i).owner) == party(at)) {
              next.addAll(locked.inTheWay(locked.waiting.get(i), i));
            }
          }
        }
      }
    }
    return false;
  }

  /** What a cancelled wait answers. */
  String cancel(Object file, int owner) {
    Locked locked = of(file);
    boolean waited = locked.waiting.removeIf(wish -> wish.owner == owner);
    locked.wake();
    return (waited ? "LOCK_NONE " : "LOCK_GRANTED ") + locked.countOf(owner);
  }

  /** One that there is, or that waits behind those that were loaded before. */
  void load(Object file, Wish wish, boolean waits) {
    if (waits) {
      of(file).waiting.add(wish);
    } else {
      of(file).set(wish, wish.shared);
    }
  }

  /** A file is gone. */
  void remove(Object file) {
    files.remove(file);
  }

  /** The one session that all owners belong to ended. */
  void clear() {
    files.clear();
  }

  /** Cells of the owners that have some, and who waits, in order. */
  String describe(Object file) {
    StringBuilder text = new StringBuilder();
    of(file)
        .cells
        .forEach(
            (owner, own) -> {
              if (Arrays.stream(own).anyMatch(cell -> cell != null)) {
                text.append(' ').append(owner).append(':');
                Arrays.stream(own)
                    .forEach(cell -> text.append(cell == null ? '-' : cell ? 's' : 'x'));
              }
            });
    return text + " " + of(file).waiting;
  }
}

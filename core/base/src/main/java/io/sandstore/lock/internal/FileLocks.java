package io.sandstore.lock.internal;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongPredicate;

/**
 * The locks of one file, and those who wait for one, in the order in which they came. Immutable.
 *
 * <p>An owner has at most one lock on the whole file (flock), and on each byte at most one of
 * ranges (fcntl); the two kinds do not see each other. Ranges of an owner that touch and are of one
 * type are one lock, as POSIX has it.
 *
 * <p>While a session has a delegation, its entries in {@code held} are those from the time of the
 * grant, and only its client knows the current ones.
 */
public record FileLocks(
    List<Held> held, List<Waiter> waiters, List<Delegation> delegations, List<Lapsed> lapsed) {

  public static final FileLocks NONE = new FileLocks(List.of(), List.of(), List.of());

  public FileLocks(List<Held> held, List<Waiter> waiters, List<Delegation> delegations) {
    this(held, waiters, delegations, List.of());
  }

  /**
   * Who has a lock: one open file of one client.
   *
   * @param id of the client's choice
   */
  public record Owner(long session, long id) implements Comparable<Owner> {
    @Override
    public int compareTo(Owner other) {
      int bySession = Long.compare(session, other.session);
      return bySession != 0 ? bySession : Long.compare(id, other.id);
    }
  }

  /**
   * A lock that somebody has or wants.
   *
   * @param party whoever waits for this one waits for all owners of the same; by itself the owner
   * @param whole of the file as such (flock); else of a range of it
   * @param end last byte; {@link Long#MAX_VALUE}: whatever there will be
   */
  public record Held(
      Owner owner, Owner party, boolean whole, boolean shared, long start, long end) {

    public Held(Owner owner, boolean whole, boolean shared, long start, long end) {
      this(owner, owner, whole, shared, start, end);
    }

    public static Held whole(Owner owner, boolean shared) {
      return new Held(owner, true, shared, 0, Long.MAX_VALUE);
    }

    public Held of(Owner newParty) {
      return new Held(owner, newParty, whole, shared, start, end);
    }

    /** True if the two cannot be held at the same time. */
    public boolean conflicts(Held other) {
      return !owner.equals(other.owner)
          && whole == other.whole
          && !(shared && other.shared)
          && overlaps(other);
    }

    public boolean overlaps(Held other) {
      return start <= other.end && other.start <= end;
    }

    private boolean touches(Held other) {
      boolean behind = other.end != Long.MAX_VALUE && start == other.end + 1;
      boolean before = end != Long.MAX_VALUE && other.start == end + 1;
      return overlaps(other) || behind || before;
    }

    private Held between(long newStart, long newEnd) {
      return new Held(owner, party, whole, shared, newStart, newEnd);
    }
  }

  /**
   * One that waits.
   *
   * @param ticket by which its client knows it, of the client's choice
   */
  public record Waiter(Held wanted, long ticket) {}

  /**
   * A session's right to take locks on the file without telling the cluster. It excludes whatever
   * any of those locks could.
   *
   * @param id the sequence number of the command that requested it
   * @param shared whether it covers only shared locks
   */
  public record Delegation(long session, long id, boolean shared) {

    /** The most locks that a session can hold under one delegation. */
    public static final int LOCKS_MAX = 32;

    public boolean conflicts(Held lock) {
      return session != lock.owner.session && !(shared && lock.shared);
    }

    public boolean conflicts(Delegation other) {
      return session != other.session && !(shared && other.shared);
    }

    /** Identifies a wait for its end. It is negative, unlike the tickets of waiters. */
    public long ticket() {
      return ~id;
    }
  }

  /**
   * The locks and the delegation of an expired session. They block no request.
   *
   * @param nonce of that session; the next session with this nonce reclaims them
   * @param ctimeMs of the file when the session expired
   */
  public record Lapsed(long session, long nonce, long ctimeMs, FileLocks locks) {
    /** Returns true if a lock, waiter or delegation of the file conflicts with these. */
    public boolean isContestedIn(FileLocks file) {
      return file.held.stream().anyMatch(locks::isHeldAgainst)
          || file.waiters.stream().map(Waiter::wanted).anyMatch(locks::isHeldAgainst)
          || file.delegations.stream().anyMatch(this::conflicts);
    }

    private boolean conflicts(Delegation other) {
      return locks.held.stream().anyMatch(other::conflicts)
          || locks.delegations.stream().anyMatch(other::conflicts);
    }
  }

  public FileLocks withLapsed(List<Lapsed> all) {
    return new FileLocks(held, waiters, delegations, List.copyOf(all));
  }

  public boolean isEmpty() {
    return held.isEmpty() && waiters.isEmpty() && delegations.isEmpty() && lapsed.isEmpty();
  }

  public int size() {
    return held.size() + waiters.size();
  }

  /** Locks and waits of an owner. */
  public int countOf(Owner owner) {
    int count = 0;
    for (Held one : held) {
      count += one.owner.equals(owner) ? 1 : 0;
    }
    for (Waiter one : waiters) {
      count += one.wanted.owner.equals(owner) ? 1 : 0;
    }
    return count;
  }

  public boolean isHeldAgainst(Held wanted) {
    for (Held one : held) {
      if (wanted.conflicts(one)) {
        return true;
      }
    }
    return !delegations.isEmpty() && isDelegatedAgainst(wanted);
  }

  public boolean isDelegatedAgainst(Held wanted) {
    return delegations.stream().anyMatch(delegation -> delegation.conflicts(wanted));
  }

  public List<Held> heldBy(long session) {
    return held.stream().filter(one -> one.owner.session == session).toList();
  }

  public Optional<Delegation> delegationOf(long session) {
    return delegations.stream().filter(one -> one.session == session).findFirst();
  }

  /** Replaces the session's delegation, if it has one. */
  public FileLocks withDelegation(Delegation granted) {
    List<Delegation> after = new ArrayList<>(withoutDelegation(granted.session).delegations);
    after.add(granted);
    return new FileLocks(held, waiters, List.copyOf(after), lapsed);
  }

  public FileLocks withoutDelegation(long session) {
    return new FileLocks(
        held, waiters, delegations.stream().filter(one -> one.session != session).toList(), lapsed);
  }

  /** Removes a session's locks, but not its waiters. */
  public FileLocks withoutHeldBy(long session) {
    return new FileLocks(withoutThoseOf(session, _ -> true).held, waiters, delegations, lapsed);
  }

  /** With a lock that conflicts with none: it takes the place of what the owner had there. */
  public FileLocks with(Held granted) {
    List<Held> after = new ArrayList<>(held.size() + 1);
    Held merged = granted;
    for (Held one : held) {
      if (!one.owner.equals(granted.owner) || one.whole != granted.whole) {
        after.add(one);
      } else if (one.shared == granted.shared && one.touches(granted)) {
        merged = merged.between(Math.min(merged.start, one.start), Math.max(merged.end, one.end));
      } else {
        carve(one, granted, after);
      }
    }
    after.add(merged);
    return new FileLocks(List.copyOf(after), waiters, delegations, lapsed);
  }

  /** Without what this owner has in a range; {@code range} says which, and of which kind. */
  public FileLocks without(Held range) {
    List<Held> after = new ArrayList<>(held.size() + 1);
    for (Held one : held) {
      if (one.owner.equals(range.owner) && one.whole == range.whole) {
        carve(one, range, after);
      } else {
        after.add(one);
      }
    }
    return new FileLocks(List.copyOf(after), waiters, delegations, lapsed);
  }

  private static void carve(Held one, Held range, List<Held> rest) {
    if (!one.overlaps(range)) {
      rest.add(one);
      return;
    }
    if (one.start < range.start) {
      rest.add(one.between(one.start, range.start - 1));
    }
    if (one.end > range.end) {
      rest.add(one.between(range.end + 1, one.end));
    }
  }

  public FileLocks withWaiter(Waiter waiter) {
    List<Waiter> after = new ArrayList<>(waiters);
    after.add(waiter);
    return new FileLocks(held, List.copyOf(after), delegations, lapsed);
  }

  public FileLocks withoutWaiter(Waiter waiter) {
    return new FileLocks(
        held, waiters.stream().filter(one -> !one.equals(waiter)).toList(), delegations, lapsed);
  }

  /** Without the locks and waits of a session, or of one owner of it. */
  public FileLocks withoutThoseOf(long session, LongPredicate ids) {
    return new FileLocks(
        held.stream().filter(one -> !isOf(one.owner, session, ids)).toList(),
        waiters.stream().filter(one -> !isOf(one.wanted.owner, session, ids)).toList(),
        delegations,
        lapsed);
  }

  private static boolean isOf(Owner owner, long session, LongPredicate ids) {
    return owner.session == session && ids.test(owner.id);
  }
}

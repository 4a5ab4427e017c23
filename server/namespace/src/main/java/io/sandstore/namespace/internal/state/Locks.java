package io.sandstore.namespace.internal.state;

import io.sandstore.lock.internal.FileLocks;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.FileLocks.Owner;
import io.sandstore.lock.internal.FileLocks.Waiter;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.Errno;
import io.sandstore.wire.LockState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Advisory locks of files. They belong to sessions and go with them.
 *
 * <p>Who asks and does not wait gets a lock if nobody holds one against it, as on Linux. Who waits
 * comes behind all that wait already for something that conflicts, so that nobody is overtaken by
 * others that wait. A request that would wait for one that waits, in the end, for the same party is
 * refused (EDEADLK); if only others that wait are in its way, it is granted instead. Who does not
 * wait overtakes nobody that its party waits for. So there is never a circle among those that wait,
 * and the first of them goes on when its holders are gone. An owner waits for one lock at a time, a
 * party for as many as it has owners.
 *
 * <p>Bounds, beyond which ENOLCK is the answer: {@link #FILE_MAX} locks of a file, {@link
 * #WAITERS_MAX} that wait for one, {@link #SESSION_MAX} locks and waits of a session. A lock that
 * was waited for may exceed the first and the last by two, for what is left at its sides of one of
 * the other type.
 *
 * <p>A delegation stands for locks that only its client knows. A waiter queues behind it. A request
 * whose result depends on those locks is refused with EAGAIN, and repeated after the return. A
 * delegation counts as {@link Delegation#LOCKS_MAX} locks of its session, and its return may exceed
 * the file's bound by as many.
 */
public final class Locks implements LapsedLocks.Table {

  /** Locks of one file. */
  static final int FILE_MAX = 4096;

  /** Requests that wait for locks of one file. */
  static final int WAITERS_MAX = 256;

  /** Locks and waits of one session: one for each file that a client may have open. */
  static final int SESSION_MAX = 65_536;

  /** Delegations of one file. */
  static final int DELEGATIONS_MAX = 256;

  /** Locks and waits that are looked at to find a circle; a request that takes more is refused. */
  static final int SEARCH_MAX = 1_000_000;

  private static final TreeMap<Owner, Long> NOBODY = new TreeMap<>();

  public final FrozenMap<Long, FileLocks> files = new FrozenMap<>(Weights::locks);

  public final LapsedLocks lapsed = new LapsedLocks(this);

  // What follows from the files.

  /** Locks and waits of a session on a file. */
  private final TreeMap<Keys.Request, Integer> uses = new TreeMap<>();

  private final Map<Long, Integer> ofSession = new HashMap<>();

  /** Owners that wait for a lock. */
  private final Set<Owner> waits = new HashSet<>();

  /** Those of a party that wait, and the file that each waits for a lock of. */
  private final Map<Owner, TreeMap<Owner, Long>> waiting = new HashMap<>();

  /** Waits and delegations that ended since they were taken: by (session, ticket). */
  private List<Keys.Request> ended = new ArrayList<>();

  @Override
  public FileLocks of(long inode) {
    FileLocks found = files.get(inode);
    return found == null ? FileLocks.NONE : found;
  }

  /** Asks for a lock, and does not wait for it. */
  public LockState attempt(long inode, Held wanted) {
    FileLocks before = of(inode);
    if (before.isDelegatedAgainst(wanted)) {
      throw new Refused(Errno.EAGAIN, Reason.LOCKS_DELEGATED);
    }
    if (overtakesWhomItWaitsFor(before, wanted)) {
      replace(inode, before, converting(before, wanted));
      return LockState.LOCK_REFUSED;
    }
    return attemptAsBeforeDeadlocks(inode, wanted);
  }

  /** Below {@code FeatureLevel.DEADLOCKS}, where it does not matter whom it overtakes. */
  public LockState attemptAsBeforeDeadlocks(long inode, Held wanted) {
    FileLocks before = of(inode);
    if (hasExactly(before, wanted)) {
      return LockState.LOCK_GRANTED;
    }
    FileLocks file = converting(before, wanted);
    if (file.isHeldAgainst(wanted)) {
      replace(inode, before, file);
      return LockState.LOCK_REFUSED;
    }
    replace(inode, before, bounded(before, file.with(wanted), wanted.owner()));
    return LockState.LOCK_GRANTED;
  }

  /**
   * Asks for a lock, and waits for it if need be.
   *
   * @throws Refused EDEADLK, ENOLCK; EINVAL if the owner waits already
   */
  public LockState request(long inode, Held wanted, long ticket) {
    if (waits.contains(wanted.owner())) {
      throw new Refused(Errno.EINVAL, Reason.LOCK_ALREADY_WAITING);
    }
    FileLocks before = of(inode);
    if (hasExactly(before, wanted)) {
      return LockState.LOCK_GRANTED;
    }
    FileLocks file = converting(before, wanted);
    boolean held = file.isHeldAgainst(wanted);
    boolean behind = file.waiters().stream().anyMatch(w -> wanted.conflicts(w.wanted()));
    long session = wanted.owner().session();
    requireNoHiddenCycle(file, wanted, session);
    boolean circle =
        (held || behind)
            && waitFor(
                inTheWay(file, wanted, file.waiters().size()), Set.of(wanted.party()), session);
    if (circle && (held || overtakesWhomItWaitsFor(file, wanted))) {
      throw new Refused(Errno.EDEADLK, Reason.LOCK_DEADLOCK);
    }
    if (!held && (!behind || circle)) {
      replace(inode, before, bounded(before, file.with(wanted), wanted.owner()));
      return LockState.LOCK_GRANTED;
    }
    if (file.waiters().size() >= WAITERS_MAX) {
      throw new Refused(Errno.ENOLCK, Reason.TOO_MANY_WAITERS, WAITERS_MAX);
    }
    Waiter waiter = new Waiter(wanted, ticket);
    replace(inode, before, bounded(before, file.withWaiter(waiter), wanted.owner()));
    return LockState.LOCK_QUEUED;
  }

  private static boolean hasExactly(FileLocks file, Held wanted) {
    return wanted.whole() && file.held().contains(wanted);
  }

  /** As on Linux, a lock of the whole file that is to be of another type is dropped first. */
  private static FileLocks converting(FileLocks file, Held wanted) {
    return wanted.whole() ? file.without(wanted) : file;
  }

  private FileLocks bounded(FileLocks before, FileLocks after, Owner owner) {
    int more = after.size() - before.size();
    if (more > 0 && after.held().size() > Math.max(FILE_MAX, before.held().size())) {
      throw new Refused(Errno.ENOLCK, Reason.TOO_MANY_FILE_LOCKS, FILE_MAX);
    }
    if (more > 0 && ofSession.getOrDefault(owner.session(), 0) + more > SESSION_MAX) {
      throw new Refused(Errno.ENOLCK, Reason.TOO_MANY_CLIENT_LOCKS, SESSION_MAX);
    }
    return after;
  }

  /**
   * Gives up what the owner has in a range.
   *
   * @throws Refused ENOLCK if the rest would be one lock too many
   */
  public void unlock(long inode, Held range) {
    FileLocks before = of(inode);
    replace(inode, before, bounded(before, before.without(range), range.owner()));
  }

  /** Gives up all that an owner has or waits for of a file. */
  public void release(long inode, Owner owner) {
    FileLocks before = of(inode);
    replace(inode, before, before.withoutThoseOf(owner.session(), id -> id == owner.id()));
  }

  /** A client does not wait any longer; false if it did not. */
  public boolean cancel(long inode, long session, long ticket) {
    FileLocks before = of(inode);
    Optional<Waiter> waiter = waiter(before, session, ticket);
    waiter.ifPresent(w -> replace(inode, before, before.withoutWaiter(w)));
    return waiter.isPresent();
  }

  public boolean isWaiting(long inode, long session, long ticket) {
    return waiter(of(inode), session, ticket).isPresent();
  }

  private static Optional<Waiter> waiter(FileLocks file, long session, long ticket) {
    return file.waiters().stream()
        .filter(w -> w.ticket() == ticket && w.wanted().owner().session() == session)
        .findFirst();
  }

  @Override
  public boolean isWithinBounds(FileLocks file) {
    return file.held().size() <= FILE_MAX && file.delegations().size() <= DELEGATIONS_MAX;
  }

  @Override
  public List<Long> filesOf(long session) {
    return uses
        .subMap(new Keys.Request(session, 0), new Keys.Request(session, Long.MAX_VALUE))
        .keySet()
        .stream()
        .map(Keys.Request::sequence)
        .toList();
  }

  /** A session ended. */
  void endSession(long session) {
    for (long inode : filesOf(session)) {
      FileLocks before = of(inode);
      replace(inode, before, before.withoutThoseOf(session, id -> true).withoutDelegation(session));
    }
  }

  /** A file is gone, and nobody has it open. */
  void removeFile(long inode) {
    replace(inode, of(inode), FileLocks.NONE);
  }

  /** Sessions that have locks or wait for one. */
  Set<Long> sessions() {
    return ofSession.keySet();
  }

  public boolean isUsedBy(long session) {
    return ofSession.containsKey(session);
  }

  /** Those that waited and do not any more, since this was asked. */
  public List<Keys.Request> takeEnded() {
    List<Keys.Request> taken = ended;
    ended = new ArrayList<>();
    return taken;
  }

  // --- Delegations ---

  /** Grants a delegation unless the file is contended or a bound is reached. */
  public boolean delegate(long inode, Delegation wanted) {
    FileLocks file = of(inode);
    long session = wanted.session();
    List<Held> own = file.heldBy(session);
    boolean contended =
        !file.waiters().isEmpty()
            || file.held().stream().anyMatch(wanted::conflicts)
            || file.delegations().stream().anyMatch(wanted::conflicts);
    boolean covers = !wanted.shared() || own.stream().allMatch(Held::shared);
    boolean fits =
        own.size() <= Delegation.LOCKS_MAX
            && file.held().size() + Delegation.LOCKS_MAX <= FILE_MAX
            && file.delegations().size() < DELEGATIONS_MAX
            && ofSession.getOrDefault(session, 0) + Delegation.LOCKS_MAX <= SESSION_MAX;
    // A request that timed out may arrive after its successor.
    boolean late = file.delegationOf(session).filter(has -> has.id() > wanted.id()).isPresent();
    if (contended || !covers || !fits || late) {
      return false;
    }
    replace(inode, file, file.withDelegation(wanted));
    return true;
  }

  /** Ends a delegation that was not used, and keeps the session's locks. */
  public void cancelDelegation(long inode, Delegation delegation) {
    FileLocks before = of(inode);
    replace(inode, before, before.withoutDelegation(delegation.session()));
  }

  /**
   * Replaces a delegation and its session's locks with the locks that the client now holds.
   *
   * @throws Refused EINVAL if the delegation did not allow them
   */
  public void returnDelegation(long inode, Delegation delegation, List<Held> locks) {
    FileLocks before = of(inode);
    FileLocks after =
        before.withoutDelegation(delegation.session()).withoutHeldBy(delegation.session());
    for (Held lock : locks) {
      if ((delegation.shared() && !lock.shared()) || after.isHeldAgainst(lock)) {
        throw new Refused(Errno.EINVAL, Reason.RETURNED_LOCKS_CONFLICT);
      }
      after = after.with(lock);
    }
    if (after.heldBy(delegation.session()).size() > Delegation.LOCKS_MAX) {
      throw new Refused(Errno.EINVAL, Reason.RETURNED_LOCKS_CONFLICT); // They split each other.
    }
    replace(inode, before, after);
  }

  // --- Those that wait ---

  @Override
  public void replace(long inode, FileLocks before, FileLocks after) {
    if (before.equals(after)) {
      return;
    }
    FileLocks settled = LapsedLocks.withoutContested(grant(after));
    if (settled.isEmpty()) {
      files.remove(inode);
    } else {
      files.put(inode, settled);
    }
    index(inode, before, settled);
  }

  /** Gives those that wait what nobody is in the way of any more, in their order. */
  private static FileLocks grant(FileLocks file) {
    FileLocks now = file;
    boolean granted = true;
    while (granted) { // again, since what is granted may be less than its owner had there
      granted = false;
      List<Held> ahead = new ArrayList<>();
      for (Waiter waiter : now.waiters()) {
        Held wanted = waiter.wanted();
        if (now.isHeldAgainst(wanted) || ahead.stream().anyMatch(wanted::conflicts)) {
          ahead.add(wanted);
        } else {
          now = now.withoutWaiter(waiter).with(wanted);
          granted = true;
        }
      }
    }
    return now;
  }

  /** True if somebody would wait for this lock whom its party waits for, in the end. */
  private boolean overtakesWhomItWaitsFor(FileLocks file, Held wanted) {
    Set<Owner> overtaken = new HashSet<>();
    for (Waiter waiter : file.waiters()) {
      if (wanted.conflicts(waiter.wanted())) {
        overtaken.add(waiter.wanted().party());
      }
    }
    return !overtaken.isEmpty()
        && waitFor(Set.of(wanted.party()), overtaken, wanted.owner().session());
  }

  /** True if one of some parties is one of some others, or waits for one, in the end. */
  private boolean waitFor(Set<Owner> some, Set<Owner> others, long requester) {
    Set<Owner> seen = new HashSet<>(some);
    ArrayDeque<Owner> next = new ArrayDeque<>(some);
    int looked = some.size();
    while (!next.isEmpty()) {
      Owner party = next.removeFirst();
      if (others.contains(party)) {
        return true;
      }
      for (Map.Entry<Owner, Long> one : waiting.getOrDefault(party, NOBODY).entrySet()) {
        FileLocks file = of(one.getValue());
        int place = 0;
        while (!file.waiters().get(place).wanted().owner().equals(one.getKey())) {
          place++;
        }
        Held waited = file.waiters().get(place).wanted();
        requireNoHiddenCycle(file, waited, requester);
        looked += file.held().size() + place;
        if (looked > SEARCH_MAX) {
          throw new Refused(Errno.ENOLCK, Reason.LOCK_GRAPH_TOO_LARGE);
        }
        inTheWay(file, waited, place).stream().filter(seen::add).forEach(next::addLast);
      }
    }
    return false;
  }

  /**
   * Refuses to search past a delegation whose unknown locks could be part of a cycle. That takes a
   * session that waits, or is about to.
   */
  private void requireNoHiddenCycle(FileLocks file, Held waited, long requester) {
    for (Delegation delegation : file.delegations()) {
      long holder = delegation.session();
      if (delegation.conflicts(waited)
          && (holder == requester || waits.stream().anyMatch(owner -> owner.session() == holder))) {
        throw new Refused(Errno.EAGAIN, Reason.LOCKS_DELEGATED);
      }
    }
  }

  /** Parties of holders, and of those that wait before a place in the queue. */
  private static Set<Owner> inTheWay(FileLocks file, Held wanted, int place) {
    Set<Owner> owners = new LinkedHashSet<>();
    file.held().stream().filter(wanted::conflicts).forEach(one -> owners.add(one.party()));
    file.waiters().stream()
        .limit(place)
        .filter(w -> wanted.conflicts(w.wanted()))
        .forEach(w -> owners.add(w.wanted().party()));
    return owners;
  }

  // --- What follows from the files ---

  private void index(long inode, FileLocks before, FileLocks after) {
    lapsed.index(inode, before, after);
    Map<Long, Integer> change = new TreeMap<>();
    count(before, -1, change);
    count(after, 1, change);
    change.forEach(
        (session, more) -> {
          if (more != 0) {
            uses.merge(new Keys.Request(session, inode), more, Locks::sum);
            ofSession.merge(session, more, Locks::sum);
          }
        });
    for (Delegation delegation : before.delegations()) {
      if (!after.delegations().contains(delegation)) {
        ended.add(new Keys.Request(delegation.session(), delegation.ticket()));
      }
    }
    Set<Waiter> still = new HashSet<>(after.waiters());
    for (Waiter waiter : before.waiters()) {
      if (!still.contains(waiter)) {
        waits.remove(waiter.wanted().owner());
        waiting.computeIfPresent(
            waiter.wanted().party(),
            (party, owners) -> {
              owners.remove(waiter.wanted().owner());
              return owners.isEmpty() ? null : owners;
            });
        ended.add(new Keys.Request(waiter.wanted().owner().session(), waiter.ticket()));
      }
    }
    for (Waiter waiter : after.waiters()) {
      Held wanted = waiter.wanted();
      waits.add(wanted.owner());
      waiting.computeIfAbsent(wanted.party(), party -> new TreeMap<>()).put(wanted.owner(), inode);
    }
  }

  private static void count(FileLocks file, int sign, Map<Long, Integer> change) {
    file.held().forEach(one -> change.merge(one.owner().session(), sign, Integer::sum));
    file.waiters().forEach(w -> change.merge(w.wanted().owner().session(), sign, Integer::sum));
    file.delegations()
        .forEach(one -> change.merge(one.session(), sign * Delegation.LOCKS_MAX, Integer::sum));
  }

  private static @Nullable Integer sum(Integer a, Integer b) {
    return a + b == 0 ? null : (Integer) (a + b);
  }

  /** Of a snapshot. */
  public void load(long inode, FileLocks locks) {
    files.put(inode, locks);
    index(inode, FileLocks.NONE, locks);
  }

  public void clear() {
    for (Map.Entry<Long, FileLocks> file : files.live.entrySet()) {
      index(file.getKey(), file.getValue(), FileLocks.NONE);
    }
    files.clear();
  }
}

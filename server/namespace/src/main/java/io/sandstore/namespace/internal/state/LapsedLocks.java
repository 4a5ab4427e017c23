package io.sandstore.namespace.internal.state;

import io.sandstore.lock.internal.FileLocks;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.lock.internal.FileLocks.Held;
import io.sandstore.lock.internal.FileLocks.Lapsed;
import io.sandstore.lock.internal.LockMessages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.TreeSet;
import java.util.function.LongUnaryOperator;

/**
 * Remembers the locks of expired sessions until their client returns (decision 93). A conflicting
 * lock or a change of the file ends all that the session had on that file.
 *
 * <p>Beyond {@link #LOCKS_MAX} locks in total, or {@link #SESSIONS_PER_FILE_MAX} sessions on one
 * file, the oldest are forgotten.
 */
public final class LapsedLocks {
  /** A delegation counts as {@link Delegation#LOCKS_MAX} locks. */
  static final int LOCKS_MAX = 16_384;

  static final int SESSIONS_PER_FILE_MAX = 256;

  private record Entry(long session, long nonce, long inode) {}

  private static final Comparator<Entry> OLDEST_FIRST =
      Comparator.comparingLong(Entry::session).thenComparingLong(Entry::inode);

  /** The lock table, which stores the lapsed locks with their files. */
  interface Table {
    FileLocks of(long inode);

    /** Returns the files on which a session has locks, waiters or a delegation. */
    List<Long> filesOf(long session);

    boolean isWithinBounds(FileLocks file);

    void replace(long inode, FileLocks before, FileLocks after);
  }

  private final Table locks;

  // Derived from the lock table.
  private final TreeSet<Entry> byAge = new TreeSet<>(OLDEST_FIRST);
  private final TreeSet<Entry> byNonce =
      new TreeSet<>(Comparator.comparingLong(Entry::nonce).thenComparing(OLDEST_FIRST));
  private int count;

  LapsedLocks(Table locks) {
    this.locks = locks;
  }

  /**
   * Frees the locks of a session that is about to expire, and cancels its waiters.
   *
   * @param ctimeOf returns the ctime of an inode
   */
  public void lapse(long session, long nonce, LongUnaryOperator ctimeOf) {
    for (long inode : locks.filesOf(session)) {
      FileLocks before = locks.of(inode);
      FileLocks own =
          new FileLocks(
              before.heldBy(session), List.of(), before.delegationOf(session).stream().toList());
      List<Lapsed> all = new ArrayList<>(before.lapsed());
      if (!own.isEmpty()) {
        all.add(new Lapsed(session, nonce, ctimeOf.applyAsLong(inode), own));
      }
      if (all.size() > SESSIONS_PER_FILE_MAX) {
        all.removeFirst();
      }
      locks.replace(
          inode,
          before,
          before.withoutThoseOf(session, _ -> true).withoutDelegation(session).withLapsed(all));
    }
    while (count > LOCKS_MAX) {
      take(byAge.first());
    }
  }

  /** Gives a new session the lapsed locks with its nonce, on the files that have not changed. */
  public void reclaim(long session, long nonce, LongUnaryOperator ctimeOf) {
    for (Entry entry :
        List.copyOf(byNonce.subSet(new Entry(0, nonce, 0), new Entry(session, nonce, 0)))) {
      Lapsed lapsed = take(entry);
      FileLocks before = locks.of(entry.inode);
      FileLocks after = before;
      for (Held lock : lapsed.locks().held()) {
        after =
            after.with(LockMessages.held(LockMessages.message(lock).setSession(session).build()));
      }
      for (Delegation old : lapsed.locks().delegations()) {
        after = after.withDelegation(new Delegation(session, old.id(), old.shared()));
      }
      if (lapsed.ctimeMs() == ctimeOf.applyAsLong(entry.inode) && locks.isWithinBounds(after)) {
        locks.replace(entry.inode, before, after);
      }
    }
  }

  private Lapsed take(Entry entry) {
    FileLocks before = locks.of(entry.inode);
    List<Lapsed> rest = new ArrayList<>(before.lapsed());
    Lapsed taken =
        rest.stream().filter(one -> one.session() == entry.session).findFirst().orElseThrow();
    rest.remove(taken);
    locks.replace(entry.inode, before, before.withLapsed(rest));
    return taken;
  }

  static FileLocks withoutContested(FileLocks file) {
    return file.lapsed().isEmpty()
        ? file
        : file.withLapsed(file.lapsed().stream().filter(one -> !one.isContestedIn(file)).toList());
  }

  void index(long inode, FileLocks before, FileLocks after) {
    if (before.lapsed().equals(after.lapsed())) {
      return;
    }
    for (Lapsed lapsed : before.lapsed()) {
      Entry entry = new Entry(lapsed.session(), lapsed.nonce(), inode);
      byAge.remove(entry);
      byNonce.remove(entry);
      count -= size(lapsed.locks());
    }
    for (Lapsed lapsed : after.lapsed()) {
      Entry entry = new Entry(lapsed.session(), lapsed.nonce(), inode);
      byAge.add(entry);
      byNonce.add(entry);
      count += size(lapsed.locks());
    }
  }

  private static int size(FileLocks own) {
    return own.held().size() + Delegation.LOCKS_MAX * own.delegations().size();
  }
}

package io.sandstore.namespace.internal;

import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.namespace.CacheStates;
import io.sandstore.namespace.Touched;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.ReservationConflicts;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.namespace.internal.query.CacheStateQuery;
import io.sandstore.namespace.internal.query.Consulted;
import io.sandstore.namespace.internal.query.Queries;
import io.sandstore.namespace.internal.state.LockWaits;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Ask;
import io.sandstore.wire.Command;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.WriteBackTerms;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;

/** The view of a namespace that grants and recalls leases and lock delegations. Thread-safe. */
@NullMarked
public final class LeaseView {

  private final NamespaceState state;
  private final Queries queries;
  private final LockWaits lockWaits;
  private final Lock readLock;

  public LeaseView(NamespaceState state, Queries queries, LockWaits lockWaits, Lock readLock) {
    this.state = state;
    this.queries = queries;
    this.lockWaits = lockWaits;
    this.readLock = readLock;
  }

  /** Runs a query on the local state. */
  public Answer ask(Ask ask) {
    return reading(_ -> queries.answer(ask));
  }

  /** Returns true if this member still has the outcome of this exact request. */
  public boolean hasAnswered(Command command) {
    return reading(n -> n.sessions.hasAnswered(command));
  }

  /** Returns an inode's uid, or 0 if it does not exist. */
  public int ownerOf(long inode) {
    return find(inode).map(Inode::uid).orElse(0);
  }

  /** Returns the files that a command may change if it is applied to the current state. */
  public Touched touched(Command command) {
    return reading(n -> Operations.of(command).touched(n));
  }

  /** Returns the directories on whose names and files a query's answer depends. */
  public Set<Long> consulted(Ask ask) {
    return reading(n -> Consulted.by(ask.getQuery(), queries.answer(ask), n.tree));
  }

  /** Returns the directories that a command reads, beyond what it has {@link #touched}. */
  public Set<Long> consulted(Command command) {
    return reading(n -> Consulted.by(Operations.of(command)::consult, n.tree));
  }

  /** Returns the directories below which a query reads everything. */
  public Set<Long> consultedTrees(Ask ask) {
    return reading(
        n ->
            Consulted.tops(
                n, Consulted.trees(ask.getQuery()), ask.hasCredentials(), ask.getCredentials()));
  }

  /** Returns the directories below which a command reads everything. */
  public Set<Long> consultedTrees(Command command) {
    return reading(
        n ->
            Consulted.tops(
                n,
                Operations.of(command).treesRead(),
                command.hasCredentials(),
                command.getCredentials()));
  }

  /** Returns true if a client that knows no {@link #writeBackTerms} may write back. */
  public boolean allowsWriteBack(long directory, int uid) {
    return writeBackTerms(directory, uid).equals(Optional.of(WriteBackTerms.getDefaultInstance()));
  }

  /** Returns the rules for a user's local changes in a directory, or empty if it may make none. */
  public Optional<WriteBackTerms> writeBackTerms(long directory, int uid) {
    return reading(n -> new WriteBackQuotas(n).terms(directory, uid));
  }

  /** Returns the sessions whose reservations could make a quota reject a request. */
  public Set<Long> reservationsInTheWay(Mutate request) {
    return reading(n -> ReservationConflicts.sessions(n, request));
  }

  /** Returns true if a directory quota covers this inode. */
  public boolean isUnderQuota(long inode) {
    return find(inode).filter(found -> found.project() != 0).isPresent();
  }

  /** Returns the uid and groups that apply to these credentials, or empty if none do. */
  public Optional<Credentials> identity(Credentials credentials) {
    return reading(n -> Callers.identity(n, credentials));
  }

  /** Returns the states of inodes and names for a client's cache. */
  public CacheStates cacheStates(
      Optional<Credentials> caller, Collection<Long> inodes, Collection<Touched.Name> names) {
    return reading(n -> CacheStateQuery.of(n, queries, caller, inodes, names));
  }

  /**
   * Returns the directories whose leases can cover an inode: its {@code InodeState.scope}, then the
   * ancestors of that.
   */
  public List<Long> scopes(long inode, int limit) {
    return reading(n -> n.tree.scopes(inode, limit));
  }

  /** Returns the delegations of a file's locks. */
  public List<Delegation> delegations(long inode) {
    return reading(n -> n.locks.of(inode).delegations());
  }

  /**
   * Returns a future that completes when a delegation may have ended. The caller must release it
   * with {@link #forgetWait}.
   */
  public CompletableFuture<Boolean> delegationEnds(long inode, Delegation delegation) {
    CompletableFuture<Boolean> ends =
        lockWaits.add(new Keys.Request(delegation.session(), delegation.ticket()));
    if (!delegations(inode).contains(delegation)) {
      ends.complete(true);
    }
    return ends;
  }

  public void forgetWait(Delegation delegation, CompletableFuture<Boolean> ends) {
    lockWaits.remove(new Keys.Request(delegation.session(), delegation.ticket()), ends);
  }

  private Optional<Inode> find(long inode) {
    return reading(n -> Optional.ofNullable(n.tree.inodes.get(inode)));
  }

  private <T> T reading(Function<NamespaceState, T> read) {
    readLock.lock();
    try {
      return read.apply(state);
    } finally {
      readLock.unlock();
    }
  }
}

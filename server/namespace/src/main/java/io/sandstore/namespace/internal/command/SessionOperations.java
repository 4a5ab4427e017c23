package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.command.Checks.checkIds;
import static io.sandstore.namespace.internal.table.Limits.checkCount;

import io.sandstore.host.Subject.Role;
import io.sandstore.lock.internal.FileLocks.Delegation;
import io.sandstore.lock.internal.LockMessages;
import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.PartialUploads;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Sessions;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.wire.CancelLock;
import io.sandstore.wire.CloseSession;
import io.sandstore.wire.Command;
import io.sandstore.wire.DelegateLocks;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ExpireLocks;
import io.sandstore.wire.ExpireSessions;
import io.sandstore.wire.FileLock;
import io.sandstore.wire.KeepSession;
import io.sandstore.wire.LockFile;
import io.sandstore.wire.OpenSession;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReapOrphans;
import io.sandstore.wire.ReserveInodes;
import io.sandstore.wire.RetainOrphans;
import io.sandstore.wire.ReturnLocks;
import java.util.Set;

/** The commands for what a client holds: its session, inode numbers, locks and unlinked files. */
final class SessionOperations {
  private SessionOperations() {}

  /** A client's command that changes what it holds, but no file that has a name. */
  abstract static class OnSession<T> extends Operation<T> {
    OnSession(Command command, T op, Set<Role> roles, Charge cost) {
      super(command, op, roles, cost, Trait.UNAUDITED);
    }

    @Override
    public void checkScope(Confined user) {}

    @Override
    final void footprint(CommandFootprint footprint) {}
  }

  static final class OpenSessionOp extends OnSession<OpenSession> {
    OpenSessionOp(Command command, OpenSession op) {
      super(command, op, READERS, FREES);
    }

    @Override
    public void validate() {}

    /** Takes heap even though the command itself has no session. */
    @Override
    public Charge cost() {
      return charge(Charge.Growth.FREES, 0);
    }

    @Override
    public Outcome apply(Effects effects) {
      NamespaceState state = effects.state();
      int owner = Callers.sessionOwner(state, command);
      int limit =
          state.semantics().allowsMoreSessions()
              ? Sessions.OF_ONE_MAX
              : Sessions.OF_ONE_MAX_BEFORE_0_5;
      long session = state.sessions.open(op.getNonce(), owner, limit, state.time.ageMs());
      effects.locks().reclaim(session, op.getNonce());
      return Outcomes.value(session);
    }
  }

  static final class KeepSessionOp extends OnSession<KeepSession> {
    KeepSessionOp(Command command, KeepSession op) {
      super(command, op, READERS, FREES);
    }

    @Override
    public void validate() {
      checkSession(command);
    }

    @Override
    public Outcome apply(Effects effects) {
      return Outcome.getDefaultInstance(); // Every command renews its session.
    }
  }

  static final class CloseSessionOp extends OnSession<CloseSession> {
    CloseSessionOp(Command command, CloseSession op) {
      super(command, op, READERS, FREES);
    }

    @Override
    public void validate() {
      checkId("session", op.getSession());
    }

    @Override
    public Outcome apply(Effects effects) {
      effects.state().sessions.close(op.getSession(), op.getNonce());
      return Outcome.getDefaultInstance();
    }
  }

  static final class ExpireSessionsOp extends NodeOperation.Bookkeeping<ExpireSessions> {
    ExpireSessionsOp(Command command, ExpireSessions op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkTime(op.getUnusedSinceMs());
    }

    @Override
    public Outcome apply(Effects effects) {
      effects.state().sessions.expire(op.getUnusedSinceMs(), _ -> true);
      return Outcome.getDefaultInstance();
    }
  }

  static final class ReserveInodesOp extends OnSession<ReserveInodes> {
    /** Numbers that one {@code ReserveInodes} may take. */
    private static final int RESERVED_MAX = 4096;

    ReserveInodesOp(Command command, ReserveInodes op) {
      super(command, op, WRITERS, grows(0));
    }

    @Override
    public void validate() {
      checkId("session", command.getSession());
      checkCount("inodes", op.getCount(), 1, RESERVED_MAX);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.compounds().reserveInodes(command);
    }
  }

  static final class LockFileOp extends OnSession<LockFile> {
    LockFileOp(Command command, LockFile op) {
      super(command, op, rolesFor(op), costOf(op));
    }

    @Override
    public void validate() {
      checkSession(command);
      checkId("inode", op.getInode());
      if (op.getHow() == LockFile.How.UNRECOGNIZED) {
        throw new Refused(Errno.EPROTO, Reason.UNKNOWN_LOCK_MODE);
      }
      if (LockMessages.isNoRange(op.getStart(), op.getLength())) {
        throw new Refused(Errno.EINVAL, Reason.LOCK_RANGE_INVALID);
      }
    }

    @Override
    public void checkScope(Confined user) {
      if (acquires(op)) {
        user.requireOpen(
            op.getInode(), op.getShared() || op.getWhole() ? Access.READ : Access.WRITE);
      }
    }

    private static Charge costOf(LockFile op) {
      boolean maySplitLock = !op.getWhole() && op.getStart() != 0 && op.getLength() != 0;
      return switch (op.getHow()) {
        case TRY, WAIT -> grows(0);
        case UNLOCK -> maySplitLock ? adjusts(0) : FREES;
        case RELEASE, UNRECOGNIZED -> FREES;
      };
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.locks().lock(command);
    }

    @Override
    public Errno errnoIfFull() {
      return Errno.ENOLCK;
    }

    private static Set<Role> rolesFor(LockFile op) {
      return acquires(op) && !op.getShared() ? WRITERS : READERS;
    }

    private static boolean acquires(LockFile op) {
      return op.getHow() == LockFile.How.TRY || op.getHow() == LockFile.How.WAIT;
    }
  }

  static final class CancelLockOp extends OnSession<CancelLock> {
    CancelLockOp(Command command, CancelLock op) {
      super(command, op, READERS, FREES);
    }

    @Override
    public void validate() {
      checkSession(command);
      checkId("inode", op.getInode());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.locks().cancel(command);
    }
  }

  static final class DelegateLocksOp extends OnSession<DelegateLocks> {

    /** The locks in the stored outcome. */
    private static final int OUTCOME_BYTES = 64 * Delegation.LOCKS_MAX;

    DelegateLocksOp(Command command, DelegateLocks op) {
      super(
          command,
          op,
          op.getShared() ? READERS : WRITERS,
          grows(Weights.DELEGATION + OUTCOME_BYTES));
    }

    @Override
    public void validate() {
      checkSession(command);
      checkId("inode", op.getInode());
      checkId("sequence", command.getSequence());
    }

    @Override
    public void checkScope(Confined user) {
      user.requireOpen(op.getInode(), op.getShared() ? Access.READ : Access.READ | Access.WRITE);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.locks().delegate(command);
    }
  }

  /** Frees heap, because a delegation's weight includes the locks that may replace it. */
  static final class ReturnLocksOp extends OnSession<ReturnLocks> {
    ReturnLocksOp(Command command, ReturnLocks op) {
      super(command, op, READERS, FREES);
    }

    @Override
    public void validate() {
      checkSession(command);
      checkId("inode", op.getInode());
      checkCount("locks", op.getLocksCount(), 0, Delegation.LOCKS_MAX);
      for (FileLock lock : op.getLocksList()) {
        if (LockMessages.isNoRange(lock.getStart(), lock.getLength())
            || (lock.getWhole() && (lock.getStart() != 0 || lock.getLength() != 0))) {
          throw new Refused(Errno.EINVAL, Reason.LOCK_RANGE_INVALID);
        }
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.locks().returnDelegation(command);
    }
  }

  static final class ExpireLocksOp extends NodeOperation.Bookkeeping<ExpireLocks> {
    ExpireLocksOp(Command command, ExpireLocks op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkTime(op.getUnusedSinceMs());
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.locks().expire(op);
    }
  }

  static final class RetainOrphansOp extends OnSession<RetainOrphans> {
    /** Files that one {@code RetainOrphans} may name. */
    private static final int RETAINED_MAX = 4096;

    RetainOrphansOp(Command command, RetainOrphans op) {
      Set<Role> roles = op.getLowestBlock() == 0 ? READERS : WRITERS;
      super(command, op, roles, FREES);
    }

    @Override
    public void validate() {
      checkCount("files", op.getInodesCount(), 0, RETAINED_MAX);
      checkIds("inode", op.getInodesList());
      if (op.getLowestBlock() < 0) {
        throw new Refused(Errno.EINVAL, Reason.NO_SUCH_BLOCK, op.getLowestBlock());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      effects.reaper().retain(op);
      return Outcome.getDefaultInstance();
    }
  }

  static final class ReapOrphansOp extends NodeOperation.Bookkeeping<ReapOrphans> {
    private static final int TRIMMED_ROWS_MAX = 2048;
    private static final int SMALL_TRIMMED_ROWS_MAX = 256;

    ReapOrphansOp(Command command, ReapOrphans op) {
      super(command, op);
    }

    @Override
    public void validate() {
      checkTime(op.getUnusedSinceMs());
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.reaped(op.getUnusedSinceMs());
    }

    @Override
    public Outcome apply(Effects effects) {
      if (op.getPartialUploadsCount() > 0) {
        PartialUploads.releaseIdle(effects.state(), op.getPartialUploadsList());
        return Outcome.getDefaultInstance();
      }
      if (op.getSnapshots()) {
        effects.state().history.trim(op.getSmallStep() ? SMALL_TRIMMED_ROWS_MAX : TRIMMED_ROWS_MAX);
        return Outcome.getDefaultInstance();
      }
      return Outcomes.value(effects.reaper().reap(op));
    }
  }

  private static void checkSession(Command command) {
    if (command.getSession() == 0) {
      throw new Refused(Errno.EINVAL, Reason.LOCK_WITHOUT_SESSION);
    }
  }

  private static void checkTime(long timeMs) {
    if (timeMs == Long.MIN_VALUE || timeMs == Long.MAX_VALUE) {
      throw new Refused(Errno.EINVAL, Reason.TIME_OUT_OF_RANGE);
    }
  }
}

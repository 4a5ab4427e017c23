package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.command.Checks.checkLimit;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.ProjectWalk;
import io.sandstore.namespace.internal.effect.QuotaCommands;
import io.sandstore.namespace.internal.effect.WriteBackQuotas;
import io.sandstore.wire.AdvanceQuotas;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.ReserveQuota;

/** The commands that reserve space in quotas, and that count large trees. */
final class QuotaOperations {
  private QuotaOperations() {}

  static final class ReserveQuotaOp extends SessionOperations.OnSession<ReserveQuota> {
    private static final int RESERVATION_BYTES = 1024;

    ReserveQuotaOp(Command command, ReserveQuota op) {
      Charge cost = op.getDirectory() == 0 ? FREES : grows(RESERVATION_BYTES);
      super(command, op, WRITERS, cost);
    }

    @Override
    public void validate() {
      checkId("session", command.getSession());
      checkLimit("directory", op.getDirectory(), Long.MAX_VALUE);
    }

    @Override
    public void checkScope(Confined user) {
      user.requireOpen(op.getDirectory(), 0);
    }

    @Override
    public Outcome apply(Effects effects) {
      return new WriteBackQuotas(effects.state()).reserve(command.getSession(), op);
    }
  }

  static final class AdvanceQuotasOp extends Operation<AdvanceQuotas> {
    AdvanceQuotasOp(Command command, AdvanceQuotas op) {
      Charge cost = adjusts(ProjectWalk.STEP_BYTES);
      super(command, op, ADMINS, cost, Trait.INVISIBLE, Trait.UNAUDITED);
    }

    @Override
    public void validate() {
      checkLimit("directory", op.getDirectory(), Long.MAX_VALUE);
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    /** Clients do not cache project numbers. */
    @Override
    void footprint(CommandFootprint footprint) {}

    @Override
    public Outcome apply(Effects effects) {
      return new QuotaCommands(effects.state()).advance(op);
    }
  }
}

package io.sandstore.namespace.internal.command;

import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.snapshot.CloneBases;
import io.sandstore.namespace.internal.snapshot.SteppedClones;
import io.sandstore.wire.Command;
import io.sandstore.wire.ContinueClone;
import io.sandstore.wire.Outcome;

/** Copies a part of a large clone, gives it its name, or abandons it. */
final class ContinueCloneOp extends Operation<ContinueClone> {
  ContinueCloneOp(Command command, ContinueClone op) {
    super(command, op, WRITERS, costOf(op), Trait.LOADS_ROWS);
  }

  private static Charge costOf(ContinueClone op) {
    if (op.getAbandon()) {
      return FREES;
    }
    return grows(op.hasTarget() ? CloneBases.HEAP_BYTES : SteppedClones.STEP_HEAP_BYTES);
  }

  @Override
  public void validate() {
    Checks.checkLocation(op.getTarget());
  }

  /** Only its creator can continue a clone, and the target is given by path. */
  @Override
  public void checkScope(Confined user) {}

  /** No client can reach the copies before the clone has its name. */
  @Override
  void footprint(CommandFootprint footprint) {
    if (op.hasTarget()) {
      footprint.newName(op.getTarget());
    }
  }

  @Override
  public Outcome apply(Effects effects) {
    return new SteppedClones(effects.state(), effects.names()).proceed(op);
  }
}

package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkExtent;
import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.command.Checks.checkLimit;
import static io.sandstore.namespace.internal.table.Limits.checkCount;

import io.sandstore.namespace.Steps;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Write;
import java.io.IOException;
import java.util.List;
import java.util.function.Function;

/** A command whose steps are other commands, which may share one block. */
final class CompoundOp extends Operation<Compound> {
  private final Function<Command, Operation<?>> operations;

  CompoundOp(Command command, Function<Command, Operation<?>> operations) {
    super(command, command.getCompound(), WRITERS, FREES, Trait.UNAUDITED);
    this.operations = operations;
  }

  private Operation<?> of(Compound.Step step) {
    return operations.apply(Steps.command(step).build());
  }

  @Override
  public void validate() {
    checkCount("steps", op.getStepsCount(), 1, Limits.stepsMax(op));
    if (op.hasBlock()) {
      checkExtent(op.getBlock());
    }
    checkCount("inline bytes", op.getData().size(), 0, op.hasBlock() ? 0 : Limits.INLINE_BYTES_MAX);
    int sharedBytes = op.getBlock().getLength() + op.getData().size();
    for (Compound.Step step : op.getStepsList()) {
      if (step.hasPublish() != Steps.publishes(op) || step.getPublish().getInode() != 0) {
        throw new Refused(Errno.EINVAL, Reason.STEPS_MIXED);
      }
      if (op.getAtomic() && (!step.hasPublish() || step.getPublish().getWhileLinked() != 0)) {
        throw new Refused(Errno.EINVAL, Reason.STEP_NOT_ATOMIC);
      }
      checkCount("nanoseconds", step.getMtimeNs(), 0, 999_999);
      check(step, sharedBytes);
    }
  }

  private void check(Compound.Step step, int sharedBytes) {
    of(step).validate();
    if (!step.hasPublish()) {
      checkId("inode", CompoundCommands.inode(step));
    }
    for (Location name : CompoundCommands.names(step)) {
      checkId("directory", name.getBase());
      if (name.getPath().isEmpty() || name.getPath().contains("/")) {
        throw new Refused(Errno.EINVAL, Reason.STEP_HAS_PATH);
      }
    }
    if (step.hasCreate() && (!step.getCreate().getExclusive() || step.getCreate().getNoCreate())) {
      throw new Refused(Errno.EINVAL, Reason.STEP_NOT_EXCLUSIVE);
    }
    checkCount("extents of a step", step.getWrite().getExtentsCount(), 0, 0);
    checkCount("extents of a step", step.getPublish().getExtentsCount(), 0, 0);
    checkCount("ranges of a step", step.getWrite().getInlineRangesCount(), 0, 0);
    checkLimit("time of a step's write", step.getWrite().getTimeMs(), 0);
    boolean lacksData =
        (step.hasWrite() && step.getWrite().getInlineData().isEmpty())
            || (step.hasPublish() && step.getPublish().getData().isEmpty());
    int shared = lacksData ? sharedBytes : 0;
    checkCount("bytes in the shared block", step.getBlockLength(), 0, shared);
    checkCount(
        "offset in the shared block", step.getBlockOffset(), 0, shared - step.getBlockLength());
  }

  /** Each step is checked when it is applied. */
  @Override
  public void checkScope(Confined user) {}

  /** Adds the costs of the steps. */
  @Override
  public Charge cost() {
    Charge.Growth growth = extra.growth();
    long stepBytes = 0;
    for (Compound.Step step : op.getStepsList()) {
      Charge cost = of(step).cost();
      growth = cost.growth().compareTo(growth) < 0 ? cost.growth() : growth;
      stepBytes += cost.heapBytes();
    }
    return charge(growth, stepBytes);
  }

  @Override
  void footprint(CommandFootprint footprint) {
    for (Compound.Step step : op.getStepsList()) {
      if (step.hasPublish()) {
        of(step).footprint(footprint); // No earlier step can change where its path leads.
      } else {
        footprint.step(step);
      }
    }
  }

  @Override
  public Outcome apply(Effects effects) {
    return effects.compounds().apply(command);
  }

  @Override
  int inlineBytes() {
    int bytes = op.getData().size();
    for (Compound.Step step : op.getStepsList()) {
      bytes += step.getWrite().getInlineData().size() + step.getPublish().getData().size();
    }
    return bytes;
  }

  @Override
  public AffectedRows.Estimate affectedRows(boolean onDisk) {
    if (Steps.publishes(op)) {
      return AffectedRows.NONE;
    }
    return rows ->
        op.getStepsList().stream()
            .filter(step -> onDisk || step.hasRename())
            .mapToLong(step -> affectedBytes(step, rows, onDisk))
            .sum();
  }

  private long affectedBytes(Compound.Step step, AffectedRows rows, boolean onDisk) {
    Write write = step.getWrite();
    return step.getBlockLength() > 0
        ? rows.cut(write.getInode(), write.getInlineOffset(), step.getBlockLength())
        : rows.of(of(step).affectedRows(onDisk));
  }

  @Override
  void forecast(QuotaForecast quotas, long sharedBytes) {
    op.getStepsList().forEach(step -> of(step).forecastInScope(quotas, step.getBlockLength()));
  }

  @Override
  public boolean changesPermissions() {
    return op.getStepsList().stream()
        .anyMatch(step -> step.hasSetAttributes() && of(step).changesPermissions());
  }

  @Override
  public boolean hasNewBlocks() {
    return op.hasBlock();
  }

  @Override
  public Command withReplicas(Replicator replicator) throws IOException, InterruptedException {
    Compound.Builder updated = op.toBuilder();
    replicator.topUp(List.of(updated.getBlockBuilder()));
    return command.toBuilder().setCompound(updated).build();
  }
}

package io.sandstore.namespace;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.command.Checks;
import io.sandstore.namespace.internal.command.CompoundCommands;
import io.sandstore.namespace.internal.command.Effects;
import io.sandstore.namespace.internal.command.Operation;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.command.SavingCost;
import io.sandstore.namespace.internal.effect.CacheEviction;
import io.sandstore.namespace.internal.effect.Contents;
import io.sandstore.namespace.internal.effect.LockCommands;
import io.sandstore.namespace.internal.effect.Names;
import io.sandstore.namespace.internal.effect.OrphanReaper;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.fault.StoredFaults;
import io.sandstore.namespace.internal.snapshot.CloneCommands;
import io.sandstore.namespace.internal.snapshot.SnapshotCommands;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.FrozenMap;
import io.sandstore.replication.BlockSink;
import io.sandstore.wire.Batch;
import io.sandstore.wire.Command;
import io.sandstore.wire.Outcome;

/**
 * Applies commands to a {@link NamespaceState}: validates each one, suppresses duplicates through
 * the caller's session, and dispatches it to the class that implements it.
 *
 * <p>Deterministic and not thread-safe; only the applying thread uses it.
 */
final class CommandExecutor {

  /** On in tests, so that every test of a command also tests its {@link Cost}. */
  private static final boolean CHECK_COSTS = CommandExecutor.class.desiredAssertionStatus();

  private final NamespaceState state;
  final Effects effects;

  CommandExecutor(NamespaceState state, BlockSink sink) {
    this.state = state;
    Contents contents = new Contents(state, sink);
    Names names = new Names(state, contents);
    CompoundCommands compounds =
        new CompoundCommands(
            state,
            names,
            contents,
            this::execute,
            (step, user) -> Operations.of(step).checkScope(user));
    this.effects =
        new Effects(
            state,
            names,
            contents,
            new CacheEviction(state, names),
            new LockCommands(state),
            new OrphanReaper(state, names),
            new SnapshotCommands(state, names),
            new CloneCommands(state, names),
            compounds);
  }

  /**
   * Checks that this release can apply every command of a batch.
   *
   * @throws LaterReleaseException if it cannot
   */
  void requireKnown(long index, Batch batch) {
    for (Command command : batch.getCommandsList()) {
      int needed = Operations.of(command).levelToSupport(state);
      if (needed > state.known.number()) {
        throw new LaterReleaseException(
            "entry %d: %s"
                .formatted(index, FeatureLevel.tooOld("this node", state.known.number(), needed)));
      }
      // A command without any field belongs to no release, so every member rejects it.
      boolean empty = command.getUnknownFields().asMap().isEmpty();
      if (command.getOpCase() == Command.OpCase.OP_NOT_SET && !empty) {
        throw new LaterReleaseException(
            ("entry %d has a command that this release does"
                    + " not support (field %s): upgrade this node")
                .formatted(index, command.getUnknownFields().asMap().keySet()));
      }
    }
  }

  /** Applies one command. A rejected command changes no file and yields a fault. */
  Outcome apply(Command command) {
    long before = CHECK_COSTS ? state.liveBytes() + SavingCost.heapBytes(state, command) : 0;
    Outcome outcome = applyOnce(command);
    // On disk a deleted name frees no heap to pay for its orphan; the budget allows for that.
    if (CHECK_COSTS
        && state.tree.inodes.stored() instanceof FrozenMap<?, ?>
        && state.liveBytes() - before > Cost.of(command).heapBytes()) {
      throw new AssertionError(
          "%s took %d bytes, more than its %s"
              .formatted(command.getOpCase(), state.liveBytes() - before, Cost.of(command)));
    }
    return outcome;
  }

  private Outcome applyOnce(Command command) {
    try {
      Checks.checkNumbering(command);
      if (command.getSession() == 0) {
        return respond(execute(command));
      }
      state.sessions.requireOwn(command.getSession(), Callers.sessionOwner(state, command));
      return state
          .sessions
          .admit(command, state.time.ageMs())
          .orElseGet(() -> executeOnce(command));
    } catch (Refused refused) {
      return respond(Outcomes.fault(refused));
    }
  }

  private Outcome executeOnce(Command command) {
    Outcome outcome;
    try {
      outcome = execute(command);
    } catch (Refused refused) {
      outcome = Outcomes.fault(refused);
    }
    state.sessions.remember(command, StoredFaults.toStored(outcome, state.level));
    return respond(outcome);
  }

  private Outcome respond(Outcome coded) {
    return StoredFaults.toResponse(coded, state.level);
  }

  private Outcome execute(Command command) {
    Operation<?> operation = Operations.of(command);
    operation.validate();
    if (!state.semantics().applies(operation.level())) {
      throw Refused.levelTooLow(state.level, operation.level());
    }
    state.caller = Callers.identify(state, command.hasCredentials(), command.getCredentials());
    if (state.caller instanceof Confined user) {
      operation.checkScope(user);
    }
    return operation.apply(effects);
  }
}

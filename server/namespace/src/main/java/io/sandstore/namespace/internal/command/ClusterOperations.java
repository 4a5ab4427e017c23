package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkId;
import static io.sandstore.namespace.internal.table.Limits.checkCount;
import static io.sandstore.namespace.internal.table.Limits.checkRange;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Accounts;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.Tree;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.namespace.internal.table.Weights;
import io.sandstore.replication.Configurations;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Evict;
import io.sandstore.wire.Member;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaiseLevel;
import io.sandstore.wire.SetAccount;
import java.util.HashSet;
import java.util.stream.Collectors;

/** The commands for accounts, cache eviction and the feature level. */
final class ClusterOperations {
  private ClusterOperations() {}

  static final class SetAccountOp extends Operation<SetAccount> {
    SetAccountOp(Command command, SetAccount op) {
      Charge cost = op.getRevoke() ? FREES : adjusts(Weights.account("", op.getAccount()));
      super(command, op, ADMINS, cost, Trait.GLOBAL);
    }

    @Override
    public void validate() {
      Accounts.check(op);
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.everything();
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.state().accounts.set(op, effects.state().level);
    }
  }

  static final class EvictOp extends NodeOperation<Evict> {
    EvictOp(Command command, Evict op) {
      super(command, op, FREES);
    }

    @Override
    public void validate() {
      checkCount("files", op.getEntriesCount(), 1, Limits.EVICTED_MAX);
      for (Evict.Entry entry : op.getEntriesList()) {
        checkId("directory", entry.getDirectory());
        checkId("inode", entry.getInode());
        checkRange(entry.getSize(), 0);
        if (entry.getName().isEmpty() || entry.getName().length() > Tree.NAME_BYTES_MAX) {
          throw new Refused(Errno.EINVAL, Reason.EVICT_NAME_INVALID);
        }
      }
    }

    @Override
    void footprint(CommandFootprint footprint) {
      op.getEntriesList().forEach(footprint::evicted);
    }

    @Override
    public Outcome apply(Effects effects) {
      return effects.cache().evict(op);
    }
  }

  static final class RaiseLevelOp extends NodeOperation<RaiseLevel> {
    private static final int LEVEL_MAX = 1 << 16;

    RaiseLevelOp(Command command, RaiseLevel op) {
      super(command, op, FREES, Trait.GLOBAL);
    }

    @Override
    public void validate() {
      checkCount("feature level", op.getLevel(), 1, LEVEL_MAX);
      checkCount("members", op.getMembersCount(), 1, Configurations.SLOTS_MAX);
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.everything();
    }

    @Override
    public Outcome apply(Effects effects) {
      NamespaceState state = effects.state();
      if (!listsCurrentMembers(state)) {
        throw new Refused(Errno.EAGAIN, Reason.MEMBERSHIP_CHANGED);
      }
      FeatureLevel raised = FeatureLevel.numbered(op.getLevel()).orElseThrow();
      state.setLevel(state.level.includes(raised) ? state.level : raised);
      return Outcomes.value(state.level.number());
    }

    @Override
    public int levelToSupport(NamespaceState state) {
      try {
        Checks.checkNumbering(command);
        validate();
      } catch (Refused invalid) {
        return 0; // Every release rejects it.
      }
      return listsCurrentMembers(state) ? op.getLevel() : 0;
    }

    private boolean listsCurrentMembers(NamespaceState state) {
      return new HashSet<>(op.getMembersList())
          .equals(
              state.blocks.configuration().getMembersList().stream()
                  .map(Member::getId)
                  .collect(Collectors.toSet()));
    }
  }

  /** An empty command, or one of a later release. */
  static final class UnknownOp extends Operation<Command> {
    UnknownOp(Command command) {
      super(command, command, WRITERS, FREES);
    }

    @Override
    public void validate() {
      throw new Refused(Errno.EPROTO, Reason.UNKNOWN_COMMAND);
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    @Override
    void footprint(CommandFootprint footprint) {}

    @Override
    public Outcome apply(Effects effects) {
      throw new Refused(Errno.EPROTO, Reason.UNKNOWN_COMMAND);
    }
  }
}

package io.sandstore.namespace.internal.command;

import static io.sandstore.namespace.internal.command.Checks.checkLocation;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.internal.auth.Confined;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.snapshot.ScheduleCommands;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RemoveSchedule;
import io.sandstore.wire.RunSchedule;
import io.sandstore.wire.SetSchedule;
import io.sandstore.wire.TriggerSchedule;
import java.time.Duration;
import java.util.List;
import java.util.Set;

/** The commands for snapshot schedules. */
final class ScheduleOperations {
  private ScheduleOperations() {}

  /** A command that may take one snapshot of a directory. */
  abstract static class Taking<T> extends TreeOperation<T> {
    private final Location directory;

    /**
     * @param checked the directory that the caller must be able to change
     */
    Taking(Command command, T op, Set<Role> roles, Location directory, Location checked) {
      Charge cost = grows(copies(command).heapBytes() + ScheduleCommands.EXTRA_HEAP_BYTES);
      super(command, op, roles, cost, List.of(checked));
      this.directory = directory;
    }

    @Override
    public List<Location> treesRead() {
      return List.of(directory, trees.getFirst());
    }

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.snapshot(directory);
    }
  }

  static final class SetScheduleOp extends Taking<SetSchedule> {
    /** Two rounds of the job that runs schedules. */
    private static final long EVERY_MS_MIN = 10_000;

    private static final long KEEP_MS_MAX = Duration.ofDays(36_525).toMillis();

    SetScheduleOp(Command command, SetSchedule op) {
      super(command, op, WRITERS, op.getDirectory(), op.getDirectory());
    }

    @Override
    public void validate() {
      super.validate();
      if (op.getEveryMs() < EVERY_MS_MIN) {
        throw new Refused(
            Errno.EINVAL, Reason.SCHEDULE_INTERVAL_INVALID, op.getEveryMs(), EVERY_MS_MIN);
      }
      if (op.getKeepMs() < op.getEveryMs() || op.getKeepMs() > KEEP_MS_MAX) {
        throw new Refused(Errno.EINVAL, Reason.SCHEDULE_LIFETIME_INVALID, op.getKeepMs());
      }
    }

    @Override
    public Outcome apply(Effects effects) {
      return commands(effects, command).set(op, command.getCredentials());
    }
  }

  static final class RunScheduleOp extends Taking<RunSchedule> {
    RunScheduleOp(Command command, RunSchedule op) {
      super(command, op, NODES, inode(op.getDirectory()), inode(op.getDirectory()));
    }

    @Override
    public void checkScope(Confined user) {
      throw Confined.notForUsers();
    }

    @Override
    public Outcome apply(Effects effects) {
      return commands(effects, command).run(op);
    }
  }

  static final class TriggerScheduleOp extends Taking<TriggerSchedule> {
    TriggerScheduleOp(Command command, TriggerSchedule op) {
      super(command, op, WRITERS, inode(op.getDirectory()), op.getChanged());
    }

    @Override
    public Outcome apply(Effects effects) {
      return commands(effects, command).trigger(op);
    }
  }

  static final class RemoveScheduleOp extends Operation<RemoveSchedule> {
    RemoveScheduleOp(Command command, RemoveSchedule op) {
      super(command, op, WRITERS, FREES);
    }

    @Override
    public void validate() {
      checkLocation(op.getDirectory());
    }

    @Override
    public void checkScope(Confined user) {}

    @Override
    void footprint(CommandFootprint footprint) {
      footprint.content(0, op.getDirectory());
    }

    @Override
    public Outcome apply(Effects effects) {
      return commands(effects, command).remove(op);
    }
  }

  private static ScheduleCommands commands(Effects effects, Command command) {
    return new ScheduleCommands(effects.state(), effects.snapshots(), command.getHeapBytesMax());
  }

  private static Location inode(long directory) {
    return Location.newBuilder().setBase(directory).build();
  }
}

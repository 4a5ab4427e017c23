package io.sandstore.namespace.internal.snapshot;

import io.sandstore.namespace.internal.auth.Callers;
import io.sandstore.namespace.internal.effect.BoundedWalk;
import io.sandstore.namespace.internal.effect.Outcomes;
import io.sandstore.namespace.internal.effect.SnapshotDirectories;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.state.Access;
import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.state.ScheduleTable;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RemoveSchedule;
import io.sandstore.wire.RunSchedule;
import io.sandstore.wire.ScheduleRecord;
import io.sandstore.wire.SetSchedule;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import io.sandstore.wire.TriggerSchedule;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/** Sets, removes and runs snapshot schedules. A schedule acts as its creator (decision 75). */
public final class ScheduleCommands {
  /** The heap beyond that of the snapshot: a schedule's record, and its path in the snapshot's. */
  public static final int EXTRA_HEAP_BYTES = 32 << 10;

  public static final int PER_USER_MAX = 100;
  public static final int OF_ROOT_MAX = 10_000;

  /** Per directory. Bounds what users can add to the snapshots of an admin's schedule. */
  public static final int TRIGGERED_MAX = 256;

  private final NamespaceState state;
  private final ScheduleTable schedules;
  private final SnapshotCommands snapshots;
  private final SnapshotDirectories directories;
  private final long heapBytesMax;

  public ScheduleCommands(NamespaceState state, SnapshotCommands snapshots, long heapBytesMax) {
    this.state = state;
    this.schedules = state.schedules;
    this.snapshots = snapshots;
    this.heapBytesMax = heapBytesMax;
    this.directories = new SnapshotDirectories(state);
  }

  /** The first snapshot is part of the command, so the directory is never without one. */
  public Outcome set(SetSchedule op, Credentials credentials) {
    Inode directory = BoundedWalk.directoryToChange(state, op.getDirectory(), state.caller);
    ScheduleRecord schedule =
        ScheduleRecord.newBuilder()
            .setDirectory(directory.id())
            .setCreator(Callers.ids(state.caller).uid())
            .setEveryMs(op.getEveryMs())
            .setKeepMs(op.getKeepMs())
            .setPath(op.getDirectory().getPath())
            .setCredentials(credentials.toBuilder().clearScratch())
            .build();
    requireRoom(schedule);
    TreeRecord snapshot = take(schedule, false);
    recordRun(schedule, snapshot);
    return Outcomes.attributes(state.tree.inode(snapshot.getRoot()));
  }

  private void requireRoom(ScheduleRecord wanted) {
    ScheduleTable.Key key = ScheduleTable.Key.of(wanted);
    long kept = keptSnapshots(wanted);
    int own = 0;
    for (ScheduleRecord other : schedules.records.live.values()) {
      if (!ScheduleTable.Key.of(other).equals(key)) {
        boolean competes =
            other.getDirectory() == key.directory()
                && (key.creator() != 0 || other.getCreator() == 0);
        kept += competes ? keptSnapshots(other) : 0;
        own += other.getCreator() == key.creator() ? 1 : 0;
      }
    }
    if (kept > SnapshotCommands.PER_DIRECTORY_MAX) {
      throw new Refused(
          Errno.EMLINK, Reason.SCHEDULES_KEEP_TOO_MANY, kept, SnapshotCommands.PER_DIRECTORY_MAX);
    }
    int ownMax = key.creator() == 0 ? OF_ROOT_MAX : PER_USER_MAX;
    if (own >= ownMax) {
      throw new Refused(Errno.EDQUOT, Reason.TOO_MANY_SCHEDULES, ownMax);
    }
  }

  /** A new snapshot is taken before the oldest one is deleted. */
  private static long keptSnapshots(ScheduleRecord schedule) {
    return Math.ceilDiv(schedule.getKeepMs(), schedule.getEveryMs()) + 1;
  }

  public Outcome remove(RemoveSchedule op) {
    Inode directory = BoundedWalk.directoryToChange(state, op.getDirectory(), state.caller);
    List<ScheduleRecord> matching =
        schedules.of(directory.id()).stream()
            .filter(each -> op.getEveryMs() == 0 || op.getEveryMs() == each.getEveryMs())
            .toList();
    if (matching.isEmpty()) {
      throw new Refused(Errno.ENOENT, Reason.NO_SUCH_SCHEDULE);
    }
    List<ScheduleRecord> allowed =
        matching.stream().filter(each -> mayRemove(directory, each)).toList();
    if (allowed.isEmpty()) {
      throw new Refused(Errno.EPERM, Reason.SCHEDULE_NOT_OWNED);
    }
    allowed.forEach(schedules::remove);
    return Outcome.getDefaultInstance();
  }

  private boolean mayRemove(Inode directory, ScheduleRecord schedule) {
    return Callers.ids(state.caller).uid() == schedule.getCreator()
        || (schedule.getCreator() != 0 && state.caller.owns(directory));
  }

  public Outcome run(RunSchedule op) {
    ScheduleRecord schedule =
        schedules.records.get(
            new ScheduleTable.Key(op.getDirectory(), op.getCreator(), op.getEveryMs()));
    if (schedule == null || state.time.ageMs() < ScheduleTable.dueAgeMs(schedule)) {
      return Outcome.getDefaultInstance();
    }
    Optional<Access> creator = creator(schedule);
    if (creator.isEmpty()) {
      schedules.remove(schedule);
      return Outcomes.fault(new Refused(Errno.EACCES, Reason.UNKNOWN_USER));
    }
    state.caller = creator.get();
    Inode directory = BoundedWalk.directoryToChange(state, location(schedule), state.caller);

    TreeRecord snapshot =
        newest(state, directory, schedule)
            .filter(state.history::isUnchangedSince)
            .map(newest -> SnapshotCommands.extend(state, newest, schedule.getKeepMs()))
            .orElseGet(() -> take(schedule, false));
    recordRun(schedule, snapshot);
    return Outcome.getDefaultInstance();
  }

  /**
   * Returns true if a run will extend the newest snapshot, or replace one that has expired, so that
   * the number of snapshots stays the same.
   */
  public static boolean keepsSnapshotCount(NamespaceState state, RunSchedule op) {
    ScheduleRecord schedule =
        state.schedules.records.get(
            new ScheduleTable.Key(op.getDirectory(), op.getCreator(), op.getEveryMs()));
    Inode directory = state.tree.inodes.get(op.getDirectory());
    return schedule != null
        && directory != null
        && newest(state, directory, schedule)
            .filter(
                last ->
                    last.getExpiresAgeMs() <= state.time.ageMs()
                        || state.history.isUnchangedSince(last))
            .isPresent();
  }

  private static Optional<TreeRecord> newest(
      NamespaceState state, Inode directory, ScheduleRecord schedule) {
    return new SnapshotDirectories(state)
        .find(directory, schedule.getNewest())
        .filter(last -> last.getScheduled() && last.getCreator() == schedule.getCreator());
  }

  public Outcome trigger(TriggerSchedule op) {
    Inode changed = BoundedWalk.directoryToChange(state, op.getChanged(), state.caller);
    ScheduleRecord schedule =
        schedules.of(op.getDirectory()).stream()
            .filter(each -> state.tree.isAbove(state.tree.inode(each.getDirectory()), changed))
            .filter(each -> creator(each).isPresent())
            .findFirst()
            .orElseThrow(() -> new Refused(Errno.ENOENT, Reason.NO_SUCH_SCHEDULE));
    Inode directory = state.tree.inode(schedule.getDirectory());
    if (directories.of(directory, "").filter(TreeRecord::getTriggered).count() >= TRIGGERED_MAX) {
      throw new Refused(Errno.EMLINK, Reason.TOO_MANY_TRIGGERED, TRIGGERED_MAX);
    }
    state.caller = creator(schedule).orElseThrow();
    return Outcomes.value(take(schedule, true).getCreatedMs());
  }

  /** Returns empty if the creator was revoked, even if another user now has its name. */
  private Optional<Access> creator(ScheduleRecord schedule) {
    try {
      return Optional.of(Callers.identify(state, true, schedule.getCredentials()))
          .filter(access -> Callers.ids(access).uid() == schedule.getCreator());
    } catch (Refused revoked) {
      return Optional.empty();
    }
  }

  private TreeRecord take(ScheduleRecord schedule, boolean triggered) {
    // The snapshots of users must not stop an admin's schedule. Its lifetime bounds its own.
    int countMax = state.caller.isRoot() ? Integer.MAX_VALUE : SnapshotCommands.PER_DIRECTORY_MAX;
    CreateSnapshot op =
        CreateSnapshot.newBuilder()
            .setDirectory(location(schedule))
            .setName(unusedName(state.tree.inode(schedule.getDirectory())))
            .setTtlMs(schedule.getKeepMs())
            .setPurpose(SnapshotPurpose.SCHEDULED)
            .build();
    long root =
        snapshots.apply(snapshots.plan(op, heapBytesMax, countMax)).getAttributes().getInode();
    return store(
        Objects.requireNonNull(state.copies.get(root)).toBuilder()
            .setSourcePath(schedule.getPath())
            .setScheduled(true)
            .setTriggered(triggered));
  }

  /** A name that a user has taken must not stop the schedule. */
  private String unusedName(Inode directory) {
    String time = Instant.ofEpochSecond(state.time.dateMs() / 1000).toString();
    String base =
        SnapshotPurposes.prefix(SnapshotPurpose.SCHEDULED) + time.replace("-", "").replace(":", "");
    String name = base;
    for (int number = 2; directories.find(directory, name).isPresent(); number++) {
      name = base + "-" + number;
    }
    return name;
  }

  private TreeRecord store(TreeRecord.Builder changed) {
    TreeRecord snapshot = changed.build();
    state.copies.put(snapshot.getRoot(), snapshot);
    return snapshot;
  }

  private void recordRun(ScheduleRecord schedule, TreeRecord snapshot) {
    schedules.put(
        schedule.toBuilder()
            .setRanAgeMs(state.time.ageMs())
            .setRanMs(state.time.dateMs())
            .setNewest(snapshot.getName())
            .build());
  }

  private static Location location(ScheduleRecord schedule) {
    return Location.newBuilder().setBase(schedule.getDirectory()).build();
  }
}

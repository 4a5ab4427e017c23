package io.sandstore.namespace.internal;

import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.ScheduleRecord;
import java.util.List;

/** The part of the namespace that the housekeeping job reads. Thread-safe. */
public interface ExpiryView {

  boolean isOnDisk();

  long ageMs();

  long blockFloor();

  List<DeleteSnapshot> expiredSnapshots(long ageMs);

  /** Returns the schedules that have not run in their current interval, longest overdue first. */
  List<ScheduleRecord> dueSchedules(long ageMs);

  boolean anyOrphanUnusedSince(long ageMs);

  boolean anySnapshotToTrim();

  boolean anySessionUnusedSince(long ageMs);

  boolean anyLockUnusedSince(long ageMs);

  /** Returns true if {@code AdvanceQuotas} would have an effect at this age. */
  boolean anyQuotaWorkAt(long ageMs);
}

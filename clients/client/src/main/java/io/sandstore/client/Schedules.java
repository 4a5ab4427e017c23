package io.sandstore.client;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.internal.metadata.MetadataClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListSchedules;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.RemoveSchedule;
import io.sandstore.wire.ScheduleRecord;
import io.sandstore.wire.SetSchedule;
import io.sandstore.wire.TriggerSchedule;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * Schedules by which the cluster takes expiring {@link Snapshots} of a directory. A schedule acts
 * with its creator's rights, follows the directory when it is renamed, and ends when the directory
 * is removed or the creator is revoked.
 *
 * <p>Thread-safe.
 */
public final class Schedules {

  /**
   * Describes a schedule.
   *
   * @param directory the inode
   * @param path the directory's path when the schedule was set
   * @param creator a uid
   * @param lastRun when the schedule last took a snapshot, or found the newest one up to date
   * @param overCache the directory is in a cache or contains one
   */
  public record Schedule(
      long directory,
      String path,
      int creator,
      Duration every,
      Duration keep,
      Instant lastRun,
      boolean overCache) {}

  private final SandstoreClient client;
  private final MetadataClient metadata;

  public Schedules(SandstoreClient client) {
    this.client = client;
    this.metadata = client.metadata();
  }

  /**
   * Adds or replaces the caller's schedule with this interval, and takes its first snapshot.
   *
   * @param every at least 10 seconds
   * @param keep the lifetime of each snapshot; at least {@code every}
   * @throws PosixException EMLINK if the directory's schedules would keep over 1,000 snapshots
   */
  public void set(String directory, Duration every, Duration keep) throws IOException {
    var op = SetSchedule.newBuilder().setDirectory(location(directory));
    metadata.copyTree(
        Command.newBuilder().setSetSchedule(op.setEveryMs(millis(every)).setKeepMs(millis(keep))));
  }

  /** Returns the caller's schedules, or all for root. */
  public List<Schedule> list() throws IOException {
    return list(ListSchedules.newBuilder());
  }

  /** Returns the schedules of a directory and of its ancestors. */
  public List<Schedule> covering(String directory) throws IOException {
    return list(ListSchedules.newBuilder().setDirectory(location(directory)));
  }

  private List<Schedule> list(ListSchedules.Builder op) throws IOException {
    List<Schedule> all = new ArrayList<>();
    boolean more = true;
    while (more) {
      Answer page = metadata.query(Query.newBuilder().setListSchedules(op));
      for (ScheduleRecord schedule : page.getSchedulesList()) {
        all.add(describe(schedule));
        op.setAfter(schedule);
      }
      more = page.getMore();
    }
    return all;
  }

  private static Schedule describe(ScheduleRecord schedule) {
    return new Schedule(
        schedule.getDirectory(),
        schedule.getPath(),
        schedule.getCreator(),
        Duration.ofMillis(schedule.getEveryMs()),
        Duration.ofMillis(schedule.getKeepMs()),
        Instant.ofEpochMilli(schedule.getRanMs()),
        schedule.getOverCache());
  }

  /**
   * Removes those of a directory's schedules that the caller may remove: its own, and as the
   * directory's owner all but root's. Their snapshots stay until they expire.
   *
   * @param every the interval of the schedules to remove, or zero for all
   * @throws PosixException ENOENT if there is none; EPERM if the caller may remove none
   */
  public void remove(String directory, Duration every) throws IOException {
    remove(location(directory), millis(every));
  }

  private void remove(Location directory, long everyMs) throws IOException {
    var op = RemoveSchedule.newBuilder().setDirectory(directory).setEveryMs(everyMs);
    metadata.mutate(Command.newBuilder().setRemoveSchedule(op));
  }

  /**
   * Removes a directory's schedules, if it has any, and deletes the snapshots that schedules took
   * of it. Not atomic; repeating an interrupted call completes it.
   *
   * @throws PosixException EPERM if the caller may not delete one of them
   */
  public void purge(SandDirectory directory) throws IOException {
    Location location = location(directory.inode());
    Attempts.run(() -> remove(location, 0), Errno.ENOENT);
    for (Snapshots.Details snapshot : new Snapshots(client).listWithoutSizes(directory)) {
      if (snapshot.scheduled()) {
        var op = DeleteSnapshot.newBuilder().setDirectory(location).setName(snapshot.name());
        Attempts.run(
            () -> metadata.mutate(Command.newBuilder().setDeleteSnapshot(op)), Errno.ENOENT);
      }
    }
  }

  /**
   * Takes an additional snapshot of a scheduled directory before a deletion. It belongs to root's
   * most frequent schedule there, or else to a user's, and has that schedule's lifetime.
   *
   * @param scheduled the inode of the directory
   * @param changed that directory or one below it, which the caller may change
   * @return the time of the snapshot
   * @throws PosixException EMLINK if the directory has 256 such snapshots
   */
  public Instant trigger(long scheduled, String changed) throws IOException {
    var op = TriggerSchedule.newBuilder().setDirectory(scheduled).setChanged(location(changed));
    return Instant.ofEpochMilli(
        metadata.copyTree(Command.newBuilder().setTriggerSchedule(op)).getValue());
  }

  private static long millis(Duration duration) {
    return TimeUnit.MILLISECONDS.convert(duration);
  }
}

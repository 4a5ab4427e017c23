package io.sandstore.cli.internal.transfer;

import io.sandstore.cli.internal.connection.ClusterFiles;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.output.Text;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.text.Escapes;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/**
 * Takes a snapshot before a command deletes files under a schedule, and prints how to undo the
 * deletion. One command takes at most one snapshot of each scheduled directory.
 */
public final class UndoSnapshots {
  @Option(
      names = "--no-snapshot",
      description = "under a snapshot schedule, take no snapshot before deleting")
  boolean disabled;

  private final Map<Long, Instant> taken = new HashMap<>();

  /**
   * Call this before deleting a path or entries below it.
   *
   * @param changed the directory in which entries will be deleted
   * @param path what {@code undelete} should be given: that directory or one of its entries
   * @throws PosixException if the snapshot fails; the caller must then delete nothing
   */
  public void take(SandstoreClient client, String changed, String path) throws IOException {
    if (disabled) {
      return;
    }
    Schedules schedules = new Schedules(client);
    Set<Long> scheduled =
        schedules.covering(changed).stream()
            .map(Schedules.Schedule::directory)
            .collect(Collectors.toSet());
    if (scheduled.isEmpty()) {
      return;
    }
    long directory = nearest(client, changed, scheduled);
    if (!taken.containsKey(directory)) {
      trigger(schedules, directory, changed, path).ifPresent(time -> taken.put(directory, time));
    }
    if (taken.containsKey(directory)) {
      Output.error(
          Escapes.value(
              "to undo the deletion: sandstore undelete %s --at %s"
                  .formatted(Text.shellWord(path), taken.get(directory))));
    }
  }

  /** As {@link #take}, for a path that may be a directory with a schedule of its own. */
  public void takeIfScheduled(SandstoreClient client, String path) throws IOException {
    FileStat stat = client.lstat(path);
    if (!disabled
        && stat.isDirectory()
        && new Schedules(client)
            .covering(path).stream().anyMatch(schedule -> schedule.directory() == stat.inode())) {
      take(client, path, path);
    }
  }

  private static long nearest(SandstoreClient client, String directory, Set<Long> scheduled)
      throws IOException {
    for (String at = directory; scheduled.size() > 1 && !at.isEmpty(); ) {
      long inode = client.stat(at).inode();
      if (scheduled.contains(inode)) {
        return inode;
      }
      at = ClusterFiles.parent(at);
    }
    return scheduled.iterator().next();
  }

  /** Returns empty if the schedule has ended, or has reached its limit. */
  private static Optional<Instant> trigger(
      Schedules schedules, long directory, String changed, String path) throws IOException {
    try {
      return Attempts.get(() -> schedules.trigger(directory, changed), Errno.ENOENT);
    } catch (PosixException e) {
      if (e.errno() == Errno.EMLINK) {
        // A script that deletes often would otherwise fail until the snapshots expire.
        Output.error(
            Escapes.value("deleting %s without a snapshot: %s".formatted(path, e.getMessage())));
        return Optional.empty();
      }
      throw new PosixException(
          e.errno(),
          "%s was not changed, because its snapshot failed: %s; use --no-snapshot to go without"
              .formatted(path, e.getMessage()));
    }
  }
}

package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.Undo;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The {@link Protection} of a cluster below feature level 13, where a snapshot prevents the removal
 * of its directory. Only files that a schedule covers are saved. Not thread-safe.
 */
final class ScheduledProtection {
  private static final Duration TTL_MIN = Duration.ofHours(1);

  private final SandstoreClient client;
  private final Protection.Listener listener;
  private final boolean optional;

  /** By the inode of the scheduled directory. */
  private final Map<Long, Instant> taken = new HashMap<>();

  /**
   * @param optional without space, the regular snapshots suffice
   */
  ScheduledProtection(SandstoreClient client, Protection.Listener listener, boolean optional) {
    this.client = client;
    this.listener = listener;
    this.optional = optional;
  }

  /**
   * Has the nearest schedule at or above a directory take an additional snapshot.
   *
   * @param changed the directory below which entries will be deleted or replaced
   * @param subject the path to report: that directory or one of its entries
   * @throws PosixException if the snapshot fails; the caller must then change nothing
   */
  void before(String changed, String subject) throws IOException {
    Set<Long> scheduled =
        new Schedules(client)
            .covering(changed).stream()
                .map(Schedules.Schedule::directory)
                .collect(Collectors.toSet());
    if (scheduled.isEmpty()) {
      return;
    }
    long directory = nearest(changed, scheduled);
    if (!taken.containsKey(directory)) {
      trigger(directory, changed, subject).ifPresent(time -> taken.put(directory, time));
    }
    Optional.ofNullable(taken.get(directory)).ifPresent(time -> report(changed, subject, time));
  }

  /** Saves the parent of a tree whose own scheduled snapshots will be deleted with it. */
  void beforeScheduledTree(String parent, String subject, Duration ttl) throws IOException {
    AutomaticSnapshots snapshots = new AutomaticSnapshots(client);
    Duration kept = Collections.max(List.of(ttl, TTL_MIN));
    try {
      String name = snapshots.take(parent, SnapshotPurpose.BEFORE_DELETE, kept);
      snapshots.list(parent, SnapshotPurpose.BEFORE_DELETE).stream()
          .filter(snapshot -> snapshot.getName().equals(name))
          .forEach(
              snapshot -> report(parent, subject, Instant.ofEpochMilli(snapshot.getCreatedMs())));
    } catch (PosixException e) {
      throw Protection.failed(subject, e);
    }
  }

  /**
   * Rejects a tree whose snapshots undo an earlier recursive delete. A new one cannot replace them.
   */
  void requireNoDeletedTrees(NamedEntry tree) throws IOException {
    Map<Long, Boolean> empty = new HashMap<>();
    for (AutomaticSnapshots.Found found :
        new AutomaticSnapshots(client).inside(tree.path(), tree.stat())) {
      TreeRecord snapshot = found.snapshot();
      if (!empty.containsKey(snapshot.getSource())) {
        empty.put(snapshot.getSource(), isEmpty(snapshot.getSource()));
      }
      if (SnapshotPurposes.of(snapshot) == SnapshotPurpose.BEFORE_DELETE
          || (snapshot.getScheduled()
              && empty.getOrDefault(snapshot.getSource(), false)
              && !isEmpty(snapshot.getRoot()))) {
        throw new PosixException(
            Errno.ENOTEMPTY,
            "the snapshots of %s hold files that were deleted earlier: to destroy those too, use 'sandstore rm -r --no-snapshot'"
                .formatted(found.directory().below(tree.path())));
      }
    }
  }

  private boolean isEmpty(long directory) throws IOException {
    return client.directory(directory).readdir("", 1).entries().isEmpty();
  }

  private long nearest(String directory, Set<Long> scheduled) throws IOException {
    for (String at = directory;
        scheduled.size() > 1 && !at.equals("/");
        at = ClusterPaths.absoluteParent(at)) {
      long inode = client.stat(at).inode();
      if (scheduled.contains(inode)) {
        return inode;
      }
    }
    return Collections.max(scheduled);
  }

  /** Returns empty if the schedule has ended, or has reached its limit. */
  private Optional<Instant> trigger(long directory, String changed, String subject)
      throws IOException {
    try {
      return Attempts.get(() -> new Schedules(client).trigger(directory, changed), Errno.ENOENT);
    } catch (PosixException e) {
      boolean full = e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT;
      if (e.errno() != Errno.EMLINK && !(full && optional)) {
        throw Protection.failed(subject, e);
      }
      // A script that deletes often would otherwise fail until the snapshots expire.
      listener.warn("changing %s without a snapshot: %s".formatted(subject, e.getMessage()));
      return Optional.empty();
    }
  }

  /** The name of a triggered snapshot is unknown, and an undelete needs none. */
  private void report(String directory, String subject, Instant time) {
    listener.saved(new Undo(directory, "", subject, time, true));
  }
}

package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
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
 * The rule for the snapshot before a recursive delete or a restore: files that a schedule covers
 * are saved first, in a snapshot that outlives the change. Other files are not, so that deleting
 * them frees their space.
 *
 * <p>One instance takes at most one snapshot for each schedule. Not thread-safe.
 */
public final class Protection {
  private static final Duration TTL_MIN = Duration.ofHours(1);

  /** Receives what a front end should show to its user. */
  public interface Listener {
    /** Reports that a snapshot of this time has the previous state of the path. */
    default void saved(String path, Instant time) {}

    default void warn(String message) {}
  }

  private enum Mode {
    REQUIRED,
    IF_SPACE,
    NONE
  }

  private final SandstoreClient client;
  private final Listener listener;
  private final Mode mode;

  /** By the inode of the scheduled directory. */
  private final Map<Long, Instant> taken = new HashMap<>();

  /** For callers whose users cannot opt out: without space, the regular snapshots must suffice. */
  public Protection(SandstoreClient client) {
    this(client, new Listener() {}, Mode.IF_SPACE);
  }

  public Protection(SandstoreClient client, Listener listener) {
    this(client, listener, Mode.REQUIRED);
  }

  private Protection(SandstoreClient client, Listener listener, Mode mode) {
    this.client = client;
    this.listener = listener;
    this.mode = mode;
  }

  /** Returns a protection that takes no snapshots. */
  public static Protection none(SandstoreClient client) {
    return none(client, new Listener() {});
  }

  public static Protection none(SandstoreClient client, Listener listener) {
    return new Protection(client, listener, Mode.NONE);
  }

  /**
   * Has the nearest schedule at or above a directory take an additional snapshot.
   *
   * @param changed the directory below which entries will be deleted or replaced
   * @param subject the path to report: that directory or one of its entries
   * @throws PosixException if the snapshot fails; the caller must then change nothing
   */
  public void before(String changed, String subject) throws IOException {
    if (mode == Mode.NONE) {
      return;
    }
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
    Optional.ofNullable(taken.get(directory)).ifPresent(time -> listener.saved(subject, time));
  }

  /** Saves the parent of a tree whose own scheduled snapshots will be deleted with it. */
  void beforeScheduledTree(String parent, String subject, Duration ttl) throws IOException {
    if (mode == Mode.NONE) {
      return;
    }
    AutomaticSnapshots snapshots = new AutomaticSnapshots(client);
    Duration kept = Collections.max(List.of(ttl, TTL_MIN));
    try {
      String name = snapshots.take(parent, SnapshotPurpose.BEFORE_DELETE, kept);
      snapshots.list(parent, SnapshotPurpose.BEFORE_DELETE).stream()
          .filter(snapshot -> snapshot.getName().equals(name))
          .forEach(
              snapshot -> listener.saved(subject, Instant.ofEpochMilli(snapshot.getCreatedMs())));
    } catch (PosixException e) {
      throw failed(subject, e);
    }
  }

  /**
   * Rejects a tree whose snapshots undo an earlier recursive delete. A new one cannot replace them.
   */
  void requireNoDeletedTrees(NamedEntry tree) throws IOException {
    if (mode == Mode.NONE) {
      return;
    }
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

  void reportDeleted(String path, int snapshots) {
    if (snapshots > 0) {
      listener.warn("deleted %d automatic snapshot(s) with %s".formatted(snapshots, path));
    }
  }

  private long nearest(String directory, Set<Long> scheduled) throws IOException {
    for (String at = directory;
        scheduled.size() > 1 && !at.equals("/");
        at = NamedEntry.directoryOf(at)) {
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
      if (e.errno() != Errno.EMLINK && !(full && mode == Mode.IF_SPACE)) {
        throw failed(subject, e);
      }
      // A script that deletes often would otherwise fail until the snapshots expire.
      listener.warn("changing %s without a snapshot: %s".formatted(subject, e.getMessage()));
      return Optional.empty();
    }
  }

  private static PosixException failed(String subject, PosixException cause) {
    return new PosixException(
        cause.errno(),
        "%s was not changed, because its snapshot failed: %s; on the command line, use --no-snapshot to go without"
            .formatted(subject, cause.getMessage()));
  }
}

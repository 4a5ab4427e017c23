package io.sandstore.mcp;

import io.sandstore.client.Quotas;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Chooses where the snapshot before a tool call is taken, and rotates those. Not thread-safe. */
final class AutoSnapshots {
  static final SnapshotPurpose PURPOSE = SnapshotPurpose.BEFORE_TOOL_CALL;
  static final String PREFIX = SnapshotPurposes.prefix(PURPOSE);

  /** Half of the eight full copies that a quota allows, which leaves space for named snapshots. */
  private static final int PER_DIRECTORY_MAX = 4;

  /** Below feature level 11, where snapshots are copies: about 34 MB of each node's heap. */
  private static final int FILES_MAX = 100_000;

  private static final int PER_SERVER_MAX = 16;

  /**
   * The directory that a change affects.
   *
   * @param widen prefer the enclosing workspace, because a snapshot blocks the removal of its
   *     directory
   * @param needed the name of a snapshot that the change reads, or ""
   */
  record Scope(String directory, boolean widen, String needed) {
    static Optional<Scope> containing(String path) {
      return Optional.of(new Scope(ClusterPaths.absoluteParent(path), true, ""));
    }

    static Optional<Scope> exactly(String directory, String needed) {
      return Optional.of(new Scope(directory, false, needed));
    }
  }

  record Taken(String directory, String name) {
    String path() {
      return Snapshots.path(directory, name);
    }
  }

  private final Cluster cluster;
  private final Duration ttl;

  /** The snapshots of this process, oldest first. */
  private final Deque<Taken> recent = new ArrayDeque<>();

  private Optional<Taken> undo = Optional.empty();

  AutoSnapshots(Cluster cluster, Duration ttl) {
    this.cluster = cluster;
    this.ttl = ttl;
  }

  /** Records the snapshot that the client library has taken for the running action. */
  void recordUndo(String directory, String name) {
    undo = Optional.of(new Taken(directory, name));
  }

  void recordUndo(Undo saved) {
    recordUndo(saved.directory(), saved.snapshot());
  }

  /** Returns the way back from the last action that lasts seven days, if it has one. */
  Optional<Taken> undo() {
    return undo;
  }

  /** Takes a snapshot and runs an action. Without a snapshot the action does not run. */
  Taken around(Scope scope, IoTask action) throws IOException {
    undo = Optional.empty();
    Taken taken = take(scope);
    recent.addLast(taken);
    try {
      action.run();
    } catch (IOException e) {
      if (Tool.errno(e) != Errno.ETIMEDOUT && deleteIfUnchanged(taken)) {
        throw e;
      }
      rotate(taken);
      throw new PosixException(
          Tool.errno(e), e.getMessage() + "; the previous state is in " + taken.path());
    }
    rotate(taken);
    return taken;
  }

  private Taken take(Scope scope) throws IOException {
    Deque<String> candidates = candidates(scope);
    while (true) {
      String directory = candidates.getFirst();
      try {
        AutomaticSnapshots snapshots = new AutomaticSnapshots(cluster.client());
        return new Taken(
            directory,
            withSpace(directory, scope.needed(), () -> snapshots.take(directory, PURPOSE, ttl)));
      } catch (PosixException e) {
        candidates.removeFirst();
        if (candidates.isEmpty()
            || !List.of(Errno.EACCES, Errno.EPERM, Errno.E2BIG).contains(e.errno())) {
          throw new PosixException(
              e.errno(),
              "nothing was changed, because the automatic snapshot of %s failed: %s"
                  .formatted(directory, e.getMessage()));
        }
      }
    }
  }

  /**
   * Returns the directories from the nearest clone, the root or a top-level directory down to the
   * scope.
   */
  private Deque<String> candidates(Scope scope) throws IOException {
    String root = cluster.resolve("");
    String at = scope.directory();
    Deque<String> candidates = new ArrayDeque<>(List.of(at));
    while (scope.widen()
        && !at.equals(root)
        && !ClusterPaths.absoluteParent(at).equals("/")
        && cluster.origin(at).isEmpty()) {
      at = ClusterPaths.absoluteParent(at);
      candidates.addFirst(at);
    }
    return candidates;
  }

  /** Creates a snapshot, deleting automatic ones other than {@code needed} until it fits. */
  private <T> T withSpace(String directory, String needed, IoCall<T> creation) throws IOException {
    while (true) {
      try {
        return creation.run();
      } catch (PosixException e) {
        if (!List.of(Errno.EDQUOT, Errno.ENOSPC, Errno.EMLINK).contains(e.errno())
            || !evictOldest(directory, needed)) {
          throw e;
        }
      }
    }
  }

  private boolean evictOldest(String directory, String needed) throws IOException {
    List<Taken> victims = new ArrayList<>();
    automatic(directory).forEach(snapshot -> victims.add(new Taken(directory, snapshot.getName())));
    // Deleting snapshots under other quotas would make no room.
    Set<Long> limits = quotasAt(directory);
    for (Taken other : recent) {
      if (!Collections.disjoint(limits, quotasAt(other.directory()))) {
        victims.add(other);
      }
    }
    for (Taken victim : victims) {
      if (!victim.name().equals(needed) && delete(victim)) {
        return true;
      }
    }
    return false;
  }

  private Set<Long> quotasAt(String directory) throws IOException {
    return cluster.find(directory).isEmpty()
        ? Set.of()
        : new Quotas(cluster.client())
            .at(directory).stream().map(Quotas.Quota::directory).collect(Collectors.toSet());
  }

  /** Keeps rejected changes from rotating useful snapshots out. */
  private boolean deleteIfUnchanged(Taken taken) {
    try {
      return cluster.workspaces().diff(taken.path(), taken.directory()).isEmpty() && delete(taken);
    } catch (IOException _) {
      return false;
    }
  }

  private void rotate(Taken newest) {
    try {
      int count = 0;
      long files = 0;
      for (TreeRecord snapshot : automatic(newest.directory()).reversed()) {
        count++;
        files += snapshot.getFiles();
        if ((count > PER_DIRECTORY_MAX || files > FILES_MAX)
            && !snapshot.getName().equals(newest.name())) {
          delete(new Taken(newest.directory(), snapshot.getName()));
        }
      }
      while (recent.size() > PER_SERVER_MAX) {
        delete(recent.getFirst());
      }
    } catch (IOException _) {
      // The caller needs the outcome of its change. The next rotation or the expiry deletes these.
    }
  }

  private List<TreeRecord> automatic(String directory) throws IOException {
    return new AutomaticSnapshots(cluster.client()).list(directory, PURPOSE);
  }

  /** Returns false if the snapshot is gone or belongs to another user. */
  boolean delete(Taken taken) throws IOException {
    recent.remove(taken);
    IoTask deletion = () -> cluster.snapshots().delete(taken.directory(), taken.name());
    return Attempts.run(deletion, Errno.ENOENT, Errno.ENOTDIR, Errno.EPERM, Errno.EACCES);
  }
}

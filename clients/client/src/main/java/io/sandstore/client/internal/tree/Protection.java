package io.sandstore.client.internal.tree;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Undo;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.PosixException;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Takes the snapshot that undoes a recursive delete, a discard or an overwriting copy (decision
 * 124). If it cannot be taken, the caller must change nothing. A promotion and a snapshot restore
 * take theirs in the same command.
 *
 * <p>A removal passes the inode of the snapshot's top as {@code saved_in}, so that it destroys
 * nothing that other clients have written since. That number is 0 if no snapshot was taken, and
 * below feature level 13.
 *
 * <p>Use one instance for one command of a user. Not thread-safe.
 */
public final class Protection {
  /** Receives what a front end should show to its user. */
  public interface Listener {
    default void saved(Undo undo) {}

    default void warn(String message) {}
  }

  /** A command that removes a tree or changes nothing. */
  public interface Removal {
    void run(long savedIn) throws IOException;
  }

  private record Saved(Undo undo, long root) {}

  private static final Listener SILENT = new Listener() {};

  private final SandstoreClient client;
  private final Listener listener;
  private final Undo.Mode mode;
  private final ScheduledProtection scheduled;
  private final List<Undo> undos = new ArrayList<>();

  /** The snapshots of {@link #before}, by directory. */
  private final Map<String, AutomaticSnapshots.Taken> taken = new HashMap<>();

  public Protection(SandstoreClient client) {
    this(client, Undo.Mode.SNAPSHOT);
  }

  public Protection(SandstoreClient client, Undo.Mode mode) {
    this(client, SILENT, mode);
  }

  public Protection(SandstoreClient client, Listener listener, Undo.Mode mode) {
    this.client = client;
    this.listener = listener;
    this.mode = mode;
    this.scheduled = new ScheduledProtection(client, listener, listener.equals(SILENT));
  }

  /** Returns a protection that takes no snapshots, and lets a delete destroy the automatic ones. */
  public static Protection none(SandstoreClient client) {
    return new Protection(client, Undo.Mode.NO_SNAPSHOT);
  }

  /** Returns the ways back so far, oldest first. Empty below feature level 13. */
  public List<Undo> undos() {
    return List.copyOf(undos);
  }

  boolean isWaived() {
    return mode == Undo.Mode.NO_SNAPSHOT;
  }

  /** Returns true if the cluster's snapshots outlive their directories. */
  boolean isLasting() throws IOException {
    return client.parts().level().includes(ClusterLevel.RELEASE_0_6);
  }

  /**
   * Saves a directory, once, before entries below it are deleted.
   *
   * @param changed that directory; for anything else, its parent is saved
   * @param subject the path to report: that directory or one of its entries
   * @return the top of the snapshot, or 0
   */
  public long before(String changed, String subject) throws IOException {
    if (isWaived()) {
      return 0;
    }
    if (!isLasting()) {
      scheduled.before(changed, subject);
      return 0;
    }
    String directory = directoryAt(changed);
    AutomaticSnapshots.Taken snapshot = taken.get(directory);
    if (snapshot == null) {
      snapshot = take(directory, SnapshotPurpose.BEFORE_DELETE, subject);
      taken.put(directory, snapshot);
    }
    report(new Undo(directory, snapshot.name(), subject, snapshot.time(), true));
    return snapshot.root();
  }

  /**
   * Saves a directory before files in it are overwritten.
   *
   * @return empty if the snapshot is waived, and below feature level 13
   */
  public Optional<Undo> beforeReplacing(String path) throws IOException {
    if (isWaived() || !isLasting()) {
      var _ = before(path, path);
      return Optional.empty();
    }
    String directory = directoryAt(path);
    AutomaticSnapshots.Taken snapshot = take(directory, SnapshotPurpose.BEFORE_RESTORE, path);
    Undo undo = new Undo(directory, snapshot.name(), path, snapshot.time(), false);
    report(undo);
    return Optional.of(undo);
  }

  /**
   * Runs a command that removes a tree or changes nothing, after a snapshot of that tree. The
   * cluster moves the snapshot to the tree's parent.
   */
  public void aroundRemoval(String tree, Removal removal) throws IOException {
    Optional<Saved> saved =
        isWaived() || !isLasting() ? Optional.empty() : Optional.of(ofTree(tree));
    Optional<Undo> undo = saved.map(Saved::undo);
    try {
      removal.run(saved.map(Saved::root).orElse(0L));
    } catch (PosixException e) {
      if (undo.isPresent() && e.errno() != Errno.ETIMEDOUT) {
        drop(undo.get(), e);
      }
      throw e;
    }
    undo.ifPresent(this::report);
  }

  /**
   * Saves a tree that will be removed, perhaps in steps. Needs feature level 13.
   *
   * @return the top of the snapshot, or 0
   */
  long beforeRemoval(String tree) throws IOException {
    if (isWaived()) {
      return 0;
    }
    Saved saved = ofTree(tree);
    report(saved.undo);
    return saved.root;
  }

  private Saved ofTree(String tree) throws IOException {
    String parent = ClusterPaths.absoluteParent(tree.replaceFirst("(?<=[^/])/+\\z", ""));
    AutomaticSnapshots.Taken snapshot;
    try {
      snapshot = take(tree, SnapshotPurpose.BEFORE_DELETE, tree);
    } catch (PosixException e) {
      // It has an ordinary entry named .snapshots, or it is read-only.
      if (e.errno() != Errno.EEXIST && e.errno() != Errno.EACCES) {
        throw e;
      }
      snapshot = take(parent, SnapshotPurpose.BEFORE_DELETE, tree);
    }
    return new Saved(
        new Undo(parent, snapshot.name(), tree, snapshot.time(), true), snapshot.root());
  }

  private String directoryAt(String path) throws IOException {
    return client.stat(path).isDirectory() ? path : ClusterPaths.absoluteParent(path);
  }

  private AutomaticSnapshots.Taken take(String directory, SnapshotPurpose purpose, String subject)
      throws IOException {
    try {
      return new AutomaticSnapshots(client).takeUndo(directory, purpose);
    } catch (PosixException e) {
      throw failed(subject, e);
    }
  }

  void report(Undo undo) {
    if (!undos.contains(undo)) {
      undos.add(undo);
      listener.saved(undo);
    }
  }

  /** Deletes the snapshot of a command that has changed nothing. */
  private void drop(Undo undo, PosixException failure) {
    try {
      new AutomaticSnapshots(client).delete(undo.path(), undo.snapshot());
    } catch (IOException e) {
      failure.addSuppressed(e); // It expires.
    }
  }

  /** Below feature level 13: saves the parent of a tree whose schedule ends with it. */
  void beforeScheduledTree(String parent, String subject, Duration ttl) throws IOException {
    if (!isWaived() && !isLasting()) {
      scheduled.beforeScheduledTree(parent, subject, ttl);
    }
  }

  /** Below feature level 13: rejects a tree whose snapshots undo an earlier delete. */
  void requireNoDeletedTrees(NamedEntry tree) throws IOException {
    if (!isWaived() && !isLasting()) {
      scheduled.requireNoDeletedTrees(tree);
    }
  }

  void reportDeleted(String path, int snapshots) throws IOException {
    if (snapshots > 0 && !isLasting()) {
      listener.warn("deleted %d automatic snapshot(s) with %s".formatted(snapshots, path));
    }
  }

  /** Adds the way out to the error of a command that takes its snapshot itself. */
  public static PosixException withWaiver(PosixException e) {
    String message = String.valueOf(e.getMessage());
    boolean mayHelp =
        e.errno() == Errno.ENOSPC
            || message.contains("would undo")
            || message.contains("named .snapshots");
    if (!mayHelp) {
      return e;
    }
    PosixException extended =
        new PosixException(
            e.errno(),
            message + "; on the command line, --no-snapshot skips the snapshot that undoes it");
    extended.initCause(e.getCause());
    return extended;
  }

  /** Returns the error of a command whose snapshot has failed, with the way out. */
  static PosixException failed(String subject, PosixException cause) {
    if (cause.errno() == Errno.ETIMEDOUT || cause.errno() == Errno.ENOENT) {
      return cause;
    }
    return new PosixException(
        cause.errno(),
        "%s was not changed, because its snapshot failed: %s; on the command line, use --no-snapshot to go without"
            .formatted(subject, cause.getMessage()));
  }
}

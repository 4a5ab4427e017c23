package io.sandstore.backup.internal.write;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeReader;
import io.sandstore.client.internal.transport.FromWire;
import io.sandstore.client.internal.tree.AutomaticSnapshots;
import io.sandstore.client.internal.tree.Outages;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.host.Host;
import io.sandstore.host.internal.IoCall;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The tree that one backup reads. It is a snapshot that is named after the backup, or if the
 * cluster rejects that, the live tree.
 */
public final class BackupSource implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(BackupSource.class);

  /** Long enough for a weekly backup to find the previous one's snapshot. */
  private static final Duration SNAPSHOT_TTL = Duration.ofDays(8);

  private static final String PREFIX = SnapshotPurposes.prefix(SnapshotPurpose.BACKUP);

  /** The cluster is full, the directory has too many snapshots, or a file has their name. */
  private static final Set<Errno> READ_LIVE_AFTER =
      Set.of(Errno.ENOSPC, Errno.EDQUOT, Errno.E2BIG, Errno.EMLINK, Errno.EEXIST);

  private final SandstoreClient client;
  private final String path;
  private final Outages outages;
  private final Consumer<String> warnings;
  private final long directory;
  private final TreeReader liveTree;
  private TreeReader reader;
  private boolean live;
  private @Nullable TreeRecord snapshot;

  /** The snapshot that {@link #close} deletes. It may exist as soon as it has been requested. */
  private @Nullable String unfinished;

  BackupSource(SandstoreClient client, String path, Outages outages, Consumer<String> warnings)
      throws IOException {
    this.client = client;
    this.path = path;
    this.outages = outages;
    this.warnings = warnings;
    this.directory = outages.get(() -> client.openDirectory(path)).inode();
    this.liveTree = new TreeReader(client, directory);
    this.reader = liveTree;
  }

  /** Returns a source for a snapshot in this tree. It needs no {@link #close}. */
  BackupSource of(TreeRecord kept) {
    return new BackupSource(this, kept);
  }

  private BackupSource(BackupSource whole, TreeRecord kept) {
    this.client = whole.client;
    this.path = Snapshots.path(kept.getSourcePath(), kept.getName());
    this.outages = whole.outages;
    this.warnings = whole.warnings;
    this.directory = kept.getSource();
    this.liveTree = new TreeReader(client, directory);
    this.reader = new TreeReader(client, kept.getRoot());
    this.snapshot = kept;
  }

  String path() {
    return path;
  }

  public static String snapshotName(String backup) {
    return PREFIX + backup;
  }

  /** Returns the name of the backup that took a snapshot, or an empty string. */
  static String backupOf(TreeRecord snapshot) {
    String name = snapshot.getName();
    return name.startsWith(PREFIX) ? name.substring(PREFIX.length()) : "";
  }

  /** Fixes the point in time. */
  void capture(String backup) throws IOException {
    try {
      takeSnapshot(backup);
    } catch (PosixException e) {
      if (!READ_LIVE_AFTER.contains(e.errno())) {
        throw e;
      }
      live = true;
      unfinished = null;
      warnings.accept(
          ("cannot take a snapshot of %s (%s), so the backup reads the live tree; files that"
                  + " change or move meanwhile can be inconsistent, missing or present twice")
              .formatted(path, e.getMessage()));
    }
  }

  private void takeSnapshot(String backup) throws IOException {
    String name = snapshotName(backup);
    liveTree.root(); // Fails unless the caller is root.
    unfinished = name;
    // A directory that is read-only is in a snapshot already.
    if (Attempts.run(
        () ->
            new AutomaticSnapshots(client).take(path, SnapshotPurpose.BACKUP, backup, SNAPSHOT_TTL),
        Errno.EROFS)) {
      TreeRecord taken =
          findSnapshot(record -> record.getName().equals(name)).orElseThrow(this::gone);
      snapshot = taken;
      reader = new TreeReader(client, taken.getRoot());
    } else {
      unfinished = null;
    }
  }

  private Optional<TreeRecord> findSnapshot(Predicate<TreeRecord> wanted) throws IOException {
    return read(liveTree::snapshots).stream().filter(wanted).findFirst();
  }

  /** Returns the live inode of the top directory. */
  long directory() {
    return directory;
  }

  /** Reads from the cluster, and again after an outage. Thread-safe. */
  <T> T read(IoCall<T> action) throws IOException {
    return outages.get(action);
  }

  /** Like {@link #read}, but returns nothing if the file or directory no longer exists. */
  <T> Optional<T> readUnlessGone(IoCall<T> action) throws IOException {
    return Attempts.get(() -> read(action), Errno.ESTALE, Errno.ENOENT);
  }

  Host host() {
    return client.parts().host();
  }

  TreeReader reader() {
    return reader;
  }

  /** Lists a directory of a source that is not live, with contents. */
  TreeWalk walk(DirectoryEntry top) {
    return new TreeWalk(client.parts(), path, FromWire.stat(top.getAttributes()))
        .withContents()
        .immutable();
  }

  boolean isLive() {
    return live;
  }

  /** Returns the snapshot that was taken for this backup. */
  Optional<TreeRecord> snapshot() {
    return Optional.ofNullable(snapshot);
  }

  /** Returns the snapshots of the directory that belong to earlier backups, latest first. */
  List<TreeRecord> earlierSnapshots(Set<String> backups) throws IOException {
    TreeRecord own = snapshot;
    return own == null
        ? List.of()
        : snapshotsOf(backups).stream().filter(other -> other.getRoot() < own.getRoot()).toList();
  }

  private List<TreeRecord> snapshotsOf(Set<String> backups) throws IOException {
    return read(liveTree::snapshots).stream()
        .filter(record -> backups.contains(backupOf(record)))
        .sorted(Comparator.comparingLong(TreeRecord::getRoot).reversed())
        .toList();
  }

  /** Returns an entry as it is stored: without extents, and equal in two snapshots if unchanged. */
  DirectoryEntry metadata(DirectoryEntry entry) {
    DirectoryEntry.Builder stored = entry.toBuilder().clearExtents().clearUnchanged();
    if (snapshot != null) {
      long base = snapshot.getRoot() - snapshot.getSource();
      stored.getAttributesBuilder().setInode(entry.getAttributes().getInode() - base);
    }
    return stored.build();
  }

  boolean exists(long inode) throws IOException {
    return readUnlessGone(() -> client.directory(inode).readdir("", 1)).isPresent();
  }

  /** Throws unless the tree has existed until now, so that all that was read of it is valid. */
  void requirePresent() throws IOException {
    TreeRecord own = snapshot;
    if (own == null) {
      read(reader::root);
    } else if (!hasSnapshot(own)) {
      throw gone();
    }
  }

  /** Returns true if the directory still has a snapshot. */
  boolean hasSnapshot(TreeRecord wanted) throws IOException {
    return readUnlessGone(liveTree::snapshots).orElse(List.of()).stream()
        .anyMatch(record -> record.getRoot() == wanted.getRoot());
  }

  /** Returns the error for a tree that disappeared during the backup. */
  PosixException gone() {
    return new PosixException(
        Errno.ESTALE,
        "%s or its snapshot was removed during the backup: run the backup again to resume it"
            .formatted(path));
  }

  /**
   * Deletes the snapshots of complete backups, whose data the repository has.
   *
   * @param backups the backups of the repository, including this one
   * @param keepLatest leave the latest snapshot as the base of the next backup
   */
  void deleteSnapshots(Set<String> backups, boolean keepLatest) throws IOException {
    List<TreeRecord> complete = snapshotsOf(backups);
    complete.stream()
        .skip(keepLatest ? 1 : 0)
        .forEach(record -> delete(record.getName(), warnings));
    unfinished = null;
    if (keepLatest && !complete.isEmpty()) {
      new AutomaticSnapshots(client).keepAsBase(complete.getFirst());
    }
  }

  private void delete(String name, Consumer<String> failure) {
    try {
      Attempts.run(() -> liveTree.deleteSnapshot(name), Errno.ENOENT);
    } catch (IOException e) {
      failure.accept(
          "cannot delete the snapshot %s of %s (%s); it expires %d days after its creation"
              .formatted(name, path, e.getMessage(), SNAPSHOT_TTL.toDays()));
    }
  }

  /** Releases the snapshot of a backup that failed. */
  @Override
  public void close() {
    boolean interrupted = Thread.interrupted();
    if (unfinished != null) {
      delete(unfinished, LOG::warn); // A failed backup has no report.
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}

package io.sandstore.backup.internal.restore;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.ExtendedAttributes;
import io.sandstore.client.FileStat;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.internal.tree.ModeLimit;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.SnapshotPurpose;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Recreates the snapshots of one directory. It gives the directory the contents of each in turn, by
 * writing what differs from the one before, and takes the snapshot. It leaves the entries that the
 * live tree shares with the last one. Every step can be repeated.
 */
final class DirectoryReplay {

  /** The settings of a restore that its replays need. */
  record Settings(
      Manifest manifest,
      EntryRules rules,
      boolean exactModes,
      boolean takesSnapshots,
      Progress progress) {}

  private final RestoreParts parts;
  private final SandstoreClient client;
  private final Settings settings;
  private final RestoredDirectory directory;
  private final ExistingEntries own;

  DirectoryReplay(RestoreParts parts, Settings settings, RestoredDirectory directory) {
    this.parts = parts;
    this.client = parts.client;
    this.settings = settings;
    this.directory = directory.withEntries();
    this.own =
        new ExistingEntries(
            client, ExistingEntries.Keep.FOREIGN, true, 0, Optional.empty(), parts.log);
  }

  /**
   * @param start a tree of which the directory has some entries, or none
   * @param live the directory in the backup's live tree
   */
  void run(ReplayMarker marker, Entry start, List<Manifest.Snapshot> snapshots, Entry live)
      throws IOException, InterruptedException {
    ExtendedAttributes xattrs = client.inode(directory.handle().inode()).xattrs();
    Attempts.run(() -> xattrs.remove(RestoreMarker.XATTR), Errno.ENODATA);
    Attributes before = marker.before();

    Entry present = start;
    boolean complete = false;
    for (Manifest.Snapshot snapshot : snapshots) {
      Entry next = settings.rules.apply(snapshot.root(), false);
      next = limited(limited(next, before), live.metadata().getAttributes());
      remove(present, next);
      if (settings.takesSnapshots) {
        complete = recreate(snapshot, next, complete ? Optional.of(present) : Optional.empty());
      }
      present = next;
    }
    remove(present, live);

    AttributeChange original = AttributeChange.NONE.withOwner(before.getUid(), before.getGid());
    client.inode(directory.handle().inode()).setattr(original.withMode(before.getMode()));
    Optional<RestoreMarker> ofTarget = marker.ofTarget();
    if (ofTarget.isPresent()) {
      ofTarget.get().write(xattrs);
    }
  }

  /** The directory has a snapshot's mode for a while, which must not open it. */
  private Entry limited(Entry top, Attributes limit) {
    if (settings.exactModes || (limit.getMode() & 01777) == ExistingEntries.UNFINISHED_DIRECTORY) {
      return top;
    }
    DirectoryEntry.Builder metadata = top.metadata().toBuilder();
    Attributes.Builder attributes = metadata.getAttributesBuilder();
    int allowed =
        attributes.getGid() == limit.getGid()
            ? limit.getMode()
            : ModeLimit.forAnyGroup(limit.getMode());
    attributes.setMode(attributes.getMode() & (allowed | ~077));
    return top.with(metadata.build());
  }

  private void remove(Entry present, Entry next) throws IOException, InterruptedException {
    new TreeRemoval(parts, own).run(settings.manifest.difference(present, next), directory);
  }

  /**
   * Returns true if the snapshot was taken.
   *
   * @param previous the tree that the directory had completely
   */
  private boolean recreate(Manifest.Snapshot snapshot, Entry top, Optional<Entry> previous)
      throws IOException, InterruptedException {
    TreePath path = directory.path().resolve(Snapshots.DIRECTORY).resolve(snapshot.name());
    long failures = parts.log.failureCount();
    Manifest whole = settings.manifest.treeOf(top);
    Manifest changes =
        previous.map(other -> settings.manifest.difference(top, other)).orElse(whole);
    // The other names of a file can be among the unchanged entries.
    Manifest entries = previous.isPresent() && changes.hasLinks(parts.repository) ? whole : changes;
    var at = new RestoredDirectory(directory.handle(), path, directory.before(), false, true);
    try (TreeRestore tree = new TreeRestore(parts, at, own, settings.progress)) {
      tree.run(entries, RestoreListener.NONE);
    }
    boolean complete = parts.log.failureCount() == failures;
    try {
      if (!complete) {
        throw new PosixException(
            Errno.EIO, "the snapshot would be incomplete; --path restores its other files");
      }
      if (countEntries() != top.below().names()) {
        throw new PosixException(
            Errno.EEXIST, "another client has changed " + directory.path() + " during the restore");
      }
      take(snapshot, top);
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      parts.log.fail(path.toString(), e);
      return false;
    }
    return true;
  }

  private long countEntries() throws IOException {
    FileStat top = client.inode(directory.handle().inode()).stat();
    TreeWalk walk = new TreeWalk(client.parts(), directory.path().toString(), top);
    long count = -1; // The top is no entry.
    while (walk.next() != null) {
      count++;
    }
    return count;
  }

  /** Only an admin deletes an admin's snapshot, so the one of a user is taken as that user. */
  private void take(Manifest.Snapshot snapshot, Entry top) throws IOException {
    var op =
        CreateSnapshot.newBuilder()
            .setDirectory(location(directory.handle().inode()))
            .setName(snapshot.name())
            .setPurpose(SnapshotPurpose.NAMED);
    int uid = settings.rules.user(snapshot.record().getCreator());
    if (uid != 0 && client.effectiveIdentity().uid() == 0) {
      var creator = client.as(Identity.of(uid, top.metadata().getAttributes().getGid())).parts();
      if (Attempts.run(
          () -> creator.metadata().copyTree(Command.newBuilder().setCreateSnapshot(op)),
          Errno.EACCES,
          Errno.EPERM,
          Errno.EDQUOT)) {
        return;
      }
      parts.log.warn(
          "%s: uid %s may not take the snapshot %s, so only an admin can delete it"
              .formatted(directory.path(), Integer.toUnsignedString(uid), snapshot.name()));
    }
    client.parts().metadata().copyTree(Command.newBuilder().setCreateSnapshot(op));
  }
}

package io.sandstore.backup.internal.restore;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.Progress;
import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.Manifest.Snapshot;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.backup.internal.restore.RestoredDirectory.Name;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.TreeReader;
import io.sandstore.client.internal.tree.TreeEntry;
import io.sandstore.client.internal.tree.TreeWalk;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.trees.model.Repository;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Errno;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Recreates the snapshots of a backup before its live tree, outer directories first (decision 149).
 * A {@link DirectoryReplay} changes its directory, so it gets only one that no client relies on: a
 * new or empty one, or the working copy of a model.
 */
public final class SnapshotReplay {

  /** The options of the restore. */
  public record Options(
      String backup, boolean overwrite, boolean exactModes, boolean takesSnapshots) {}

  /** A directory of the live tree. */
  private static final class Directory {
    final @Nullable Directory parent;
    final Entry entry;
    final TreePath path;
    @Nullable Plan plan;

    Directory(@Nullable Directory parent, Entry entry, TreePath path) {
      this.parent = parent;
      this.entry = entry;
      this.path = path;
    }

    /** Returns the directories from below the top down to this one. */
    ArrayDeque<Directory> fromTop() {
      ArrayDeque<Directory> chain = new ArrayDeque<>();
      for (Directory at = this; at.parent != null; at = at.parent) {
        chain.addFirst(at);
      }
      return chain;
    }
  }

  /** The replay of one directory. */
  private static final class Plan {
    final Directory directory;
    final List<Snapshot> missing = new ArrayList<>();
    Entry start;
    @Nullable ReplayMarker marker;
    boolean clears;

    /** An earlier run has gone on to a directory inside this one. */
    boolean done;

    Plan(Directory directory) {
      this.directory = directory;
      this.start = directory.entry;
    }
  }

  private final RestoreParts parts;
  private final SandstoreClient client;
  private final Manifest manifest;
  private final EntryRules rules;
  private final Options options;
  private final List<Plan> plans = new ArrayList<>();
  private RestoredDirectory top;
  private ExistingEntries existing;
  private Progress progress = Progress.NONE;

  public SnapshotReplay(
      RestoreParts parts,
      Manifest manifest,
      EntryRules rules,
      Options options,
      RestoredDirectory top,
      ExistingEntries existing) {
    this.parts = parts;
    this.client = parts.client;
    this.manifest = manifest;
    this.rules = rules;
    this.options = options;
    this.top = top;
    this.existing = existing;
  }

  /** Chooses the snapshots to recreate, and counts the files that only they have. */
  public void plan(Survey survey, RestoreListener listener)
      throws IOException, InterruptedException {
    if (manifest.snapshots().isEmpty()) {
      return;
    }
    Finder finder = new Finder();
    manifest.walk(parts.repository, finder.add(null, manifest.root(), top.path()), finder);
    for (Directory directory : finder.found) {
      try {
        plan(directory, Objects.requireNonNull(finder.snapshots.get(directory.entry.inode())));
      } catch (PosixException e) {
        parts.log.failOrThrow("the snapshots of " + directory.path, e);
      }
    }
    for (Plan plan : plans) {
      Entry next = plan.directory.entry;
      for (Snapshot snapshot : plan.missing.reversed()) {
        survey.add(manifest.difference(snapshot.root(), next), listener);
        next = snapshot.root();
      }
    }
    progress = survey.progressSoFar();
  }

  private void plan(Directory directory, List<Snapshot> stored) throws IOException {
    FileStat found = find(directory);
    Plan plan = new Plan(directory);
    Map<String, TreeRecord> present = new HashMap<>();
    if (found != null) {
      new TreeReader(client, found.inode()).snapshots().forEach(s -> present.put(s.getName(), s));
      plan.marker =
          ReplayMarker.latest(client, found.inode())
              .filter(each -> each.isOf(options.backup))
              .orElse(null);
    }
    for (Snapshot snapshot : stored) {
      TreeRecord same = present.get(snapshot.name());
      if (same != null
          && plan.marker != null
          && same.getRoot() > plan.marker.snapshot().getRoot()) {
        plan.start = snapshot.root();
        plan.missing.clear(); // These have failed, and the directory has moved on.
      } else if (same != null) {
        warnIfOther(directory, snapshot, same);
      } else if (SnapshotPurposes.isRelocated(snapshot.record())) {
        skip(directory, List.of(snapshot), "it is of a removed directory");
      } else {
        plan.missing.add(snapshot);
      }
    }
    boolean inReplay = false;
    for (Directory above = directory.parent; above != null; above = above.parent) {
      if (above.plan != null) {
        inReplay = true;
        above.plan.done |= plan.marker != null;
      }
    }
    boolean replaceable =
        options.overwrite && Repository.isWorkingCopy(TreePath.names(directory.path.toString()));
    if (plan.marker == null) {
      if (plan.missing.isEmpty() || !options.takesSnapshots) {
        return;
      } else if (!inReplay && !replaceable && found != null && hasEntries(directory, found)) {
        skip(directory, plan.missing, "the directory is not empty");
        return;
      }
    }
    plan.clears = replaceable;
    directory.plan = plan;
    plans.add(plan);
  }

  /** Returns the directory that has this path in the cluster, without following links. */
  private @Nullable FileStat find(Directory directory) throws IOException {
    FileStat at = top.before();
    for (Directory next : directory.fromTop()) {
      var parent = client.directory(at.inode());
      at = Attempts.get(() -> parent.lstat(next.entry.name()), Errno.ENOENT).orElse(null);
      if (at == null || !at.isDirectory()) {
        return null;
      }
    }
    return at;
  }

  private boolean hasEntries(Directory directory, FileStat found) throws IOException {
    TreeWalk walk = new TreeWalk(client.parts(), directory.path.toString(), found).maxDepth(1);
    walk.next(); // The directory itself.
    return walk.next() != null;
  }

  private void warnIfOther(Directory directory, Snapshot stored, TreeRecord present)
      throws IOException {
    FileStat wanted = StoredMetadata.stat(stored.root().metadata());
    if (!client.inode(present.getRoot()).stat().mtime().equals(wanted.mtime())) {
      skip(directory, List.of(stored), "another one has that name");
    }
  }

  private void skip(Directory directory, List<Snapshot> snapshots, String reason) {
    for (Snapshot snapshot : snapshots) {
      parts.log.warn(
          "%s: the snapshot %s was not recreated (%s); get its files with --path DIR/%s/%s"
              .formatted(
                  directory.path, snapshot.name(), reason, Snapshots.DIRECTORY, snapshot.name()));
    }
  }

  /** Recreates the snapshots, and returns the restore that completes the live tree. */
  public TreeRestore run() throws IOException, InterruptedException {
    var settings =
        new DirectoryReplay.Settings(
            manifest, rules, options.exactModes, options.takesSnapshots, progress);
    if (!plans.isEmpty() && top.wasEmpty()) {
      takeOverTop();
    }
    for (Plan plan : plans) {
      try {
        replay(plan, settings);
      } catch (PosixException e) {
        parts.log.failOrThrow("the snapshots of " + plan.directory.path, e);
      }
    }
    for (Plan plan : plans) {
      if (plan.marker != null) {
        existing = existing.writtenSince(plan.marker.snapshot().getCreatedMs());
        plan.marker.delete();
      }
    }
    if (!plans.isEmpty()) {
      FileStat now = client.inode(top.handle().inode()).stat();
      top = new RestoredDirectory(top.handle(), top.path(), now, false, true);
    }
    return new TreeRestore(parts, top, existing);
  }

  /** An existing target gets the backup's owner only while it is empty. */
  private void takeOverTop() throws IOException {
    if (!ExistingEntries.isUnfinished(top.before())) {
      Attributes wanted = existing.finalAttributes(top, manifest.root().metadata()).getAttributes();
      AttributeChange change =
          AttributeChange.NONE
              .withOwner(wanted.getUid(), wanted.getGid())
              .withMode(wanted.getMode() | ExistingEntries.OWNER_ACCESS);
      Attempts.run(() -> client.inode(top.handle().inode()).setattr(change), Errno.EPERM);
    }
  }

  private void replay(Plan plan, DirectoryReplay.Settings settings)
      throws IOException, InterruptedException {
    if (plan.done) {
      return;
    }
    DirectoryBatches directories =
        new DirectoryBatches(client, existing, parts.log, RestoreListener.NONE);
    RestoredDirectory at = top;
    for (Directory next : plan.directory.fromTop()) {
      at = directories.createOrReuse(new Name(at.withEntries(), next.entry.name()), next.entry);
    }
    ReplayMarker marker = plan.marker;
    if (marker == null) {
      marker = ReplayMarker.create(client, at.handle().inode(), options.backup);
      plan.marker = marker;
    }
    if (plan.clears) {
      clear(at);
    }
    new DirectoryReplay(parts, settings, at)
        .run(marker, plan.start, plan.missing, plan.directory.entry);
  }

  private void clear(RestoredDirectory directory) throws IOException {
    TreeWalk walk =
        new TreeWalk(client.parts(), directory.path().toString(), directory.before())
            .revisitDirectories();
    for (TreeEntry entry = walk.next(); entry != null; entry = walk.next()) {
      if (!entry.stat().isDirectory()) {
        client.directory(entry.parent()).unlink(entry.name());
      } else if (entry.leaving() && entry.depth() > 0) {
        client.directory(entry.parent()).rmdir(entry.name());
      }
    }
  }

  /** Finds the directories that have snapshots, each before those inside it. */
  private final class Finder implements Manifest.Visitor<Directory> {
    final Map<Long, List<Snapshot>> snapshots =
        manifest.snapshots().stream()
            .collect(Collectors.groupingBy(each -> each.record().getSource()));
    final List<Directory> found = new ArrayList<>();

    Directory add(@Nullable Directory parent, Entry entry, TreePath path) {
      Directory directory = new Directory(parent, entry, path);
      if (snapshots.containsKey(entry.inode()) && (parent != null || !manifest.isPartial())) {
        found.add(directory);
      }
      return directory;
    }

    @Override
    public Directory enter(Directory parent, Entry directory) {
      return add(parent, directory, parent.path.resolve(directory.name()));
    }

    @Override
    public void file(Directory parent, Entry file) {}

    @Override
    public void leave(Directory directory, Entry entry) {}

    @Override
    public void damaged(Directory directory, DamagedBackupException error) {
      // The restore of the live tree reports it.
    }
  }
}

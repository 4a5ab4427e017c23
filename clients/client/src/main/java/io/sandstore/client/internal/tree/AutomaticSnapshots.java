package io.sandstore.client.internal.tree;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.task.internal.OrderedTasks;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Location;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.Query;
import io.sandstore.wire.RemoveSchedule;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Takes, finds and deletes the snapshots that no user has named. Thread-safe. */
public final class AutomaticSnapshots {
  /** A snapshot of a directory that a walk has reached. */
  public record Found(TreeEntry directory, TreeRecord snapshot) {}

  /** A snapshot that was just taken, with the inode of its top directory. */
  record Taken(String name, Instant time, long root) {}

  private final ClientParts parts;

  public AutomaticSnapshots(SandstoreClient client) {
    this.parts = client.parts();
  }

  /** Takes a snapshot under a new name, and returns that name. */
  public String take(String directory, SnapshotPurpose purpose, Duration ttl) throws IOException {
    return take(directory, purpose, newSuffix(), ttl);
  }

  String newSuffix() {
    return parts.host().clock().millis()
        + "-"
        + HexFormat.of().toHexDigits(parts.host().random().nextInt());
  }

  /** Takes the snapshot that undoes a command. Needs feature level 13, which returns the time. */
  Taken takeUndo(String directory, SnapshotPurpose purpose) throws IOException {
    long ttlMs = SnapshotPurposes.UNDO_LIFETIME.toMillis();
    CreateSnapshot op = SnapshotPurposes.request(location(directory), purpose, newSuffix(), ttlMs);
    Outcome outcome = parts.metadata().copyTree(Command.newBuilder().setCreateSnapshot(op));
    return new Taken(
        op.getName(), Instant.ofEpochMilli(outcome.getValue()), outcome.getAttributes().getInode());
  }

  /** Takes a snapshot, and returns its name: the prefix of the purpose, and the suffix. */
  public String take(String directory, SnapshotPurpose purpose, String suffix, Duration ttl)
      throws IOException {
    CreateSnapshot op =
        SnapshotPurposes.request(location(directory), purpose, suffix, Math.max(1, ttl.toMillis()));
    parts.metadata().copyTree(Command.newBuilder().setCreateSnapshot(op));
    return op.getName();
  }

  /** Returns a directory's snapshots of one purpose, oldest first. */
  public List<TreeRecord> list(String directory, SnapshotPurpose purpose) throws IOException {
    return all(location(directory)).stream()
        .filter(snapshot -> SnapshotPurposes.of(snapshot) == purpose)
        .sorted(Comparator.comparingLong(TreeRecord::getRoot))
        .toList();
  }

  /** Finds a snapshot of any purpose, without listing the others. */
  Optional<TreeRecord> find(String directory, String name) throws IOException {
    int end = name.isEmpty() ? 0 : name.offsetByCodePoints(name.length(), -1);
    String stem = name.substring(0, end);
    var op = ListSnapshots.newBuilder().setDirectory(location(directory)).setWithoutSizes(true);
    for (op.setAfter(stem); ; ) {
      Answer page = parts.metadata().query(Query.newBuilder().setListSnapshots(op));
      List<TreeRecord> listed = page.getTreesList();
      Optional<TreeRecord> found =
          listed.stream().filter(each -> each.getName().equals(name)).findAny();
      if (found.isPresent() || !page.getMore() || !listed.getLast().getName().startsWith(stem)) {
        return found;
      }
      op.setAfter(listed.getLast().getName());
    }
  }

  private List<TreeRecord> all(Location directory) throws IOException {
    List<TreeRecord> all = new ArrayList<>();
    var op = ListSnapshots.newBuilder().setDirectory(directory).setWithoutSizes(true);
    for (boolean more = true; more; ) {
      op.setAfter(all.isEmpty() ? "" : all.getLast().getName());
      Answer page = parts.metadata().query(Query.newBuilder().setListSnapshots(op));
      all.addAll(page.getTreesList());
      more = page.getMore();
    }
    return all;
  }

  /** Returns all snapshots in a tree, also named ones. Skips what the caller may not list. */
  public List<Found> inside(String path, FileStat top) throws IOException {
    List<Found> found = new ArrayList<>();
    OrderedTasks<List<Found>> queries = OrderedTasks.ofQueries(parts.host(), found::addAll);
    TreeWalk walk = new TreeWalk(parts, path, top).onUnreadable((_, _) -> {});
    for (TreeEntry next = walk.next(); next != null; next = walk.next()) {
      TreeEntry entry = next;
      if (entry.stat().isDirectory()) {
        queries.add(() -> of(entry));
      }
    }
    queries.finish();
    return found;
  }

  List<Found> of(TreeEntry directory) throws IOException {
    return Attempts.get(() -> all(location(directory.stat().inode())), Errno.ESTALE, Errno.EACCES)
        .orElse(List.of())
        .stream()
        .map(snapshot -> new Found(directory, snapshot))
        .toList();
  }

  /** Returns true if none of a directory's snapshots prevents its removal. */
  public boolean allYield(String directory) throws IOException {
    boolean lasting = parts.level().includes(ClusterLevel.RELEASE_0_6);
    return all(location(directory)).stream().allMatch(snapshot -> givesWay(snapshot, lasting));
  }

  /**
   * @param lasting the cluster has feature level 13
   */
  static boolean givesWay(TreeRecord snapshot, boolean lasting) {
    return lasting
        ? SnapshotPurposes.isUndo(snapshot) || SnapshotPurposes.isRelocated(snapshot)
        : SnapshotPurposes.yields(snapshot);
  }

  /**
   * Ends the schedules in a tree, and deletes the automatic snapshots that would prevent its
   * removal in steps.
   *
   * @param purge also deletes those that would outlive it, as far as the caller may
   */
  void releaseInside(String path, FileStat top, boolean purge) throws IOException {
    boolean lasting = parts.level().includes(ClusterLevel.RELEASE_0_6);
    Set<Long> ended = new HashSet<>();
    for (Found found : inside(path, top)) {
      TreeRecord snapshot = found.snapshot;
      if (snapshot.getScheduled() && ended.add(snapshot.getSource())) {
        var op = RemoveSchedule.newBuilder().setDirectory(location(snapshot.getSource()));
        Command.Builder command = Command.newBuilder().setRemoveSchedule(op);
        Attempts.run(() -> parts.metadata().mutate(command), Errno.ENOENT);
      }
      if (!SnapshotPurposes.isDisposable(snapshot)) {
        continue;
      }
      if (lasting
          && snapshot.getInodes() != 0
          && snapshot.getPurpose() != SnapshotPurpose.BACKUP_BASE) {
        if (purge) {
          Attempts.run(() -> delete(snapshot), Errno.EPERM);
        }
      } else if (!SnapshotPurposes.yields(snapshot)) {
        delete(snapshot);
      }
    }
  }

  /** Deletes a snapshot unless it is gone, wherever its directory has moved. */
  public void delete(TreeRecord snapshot) throws IOException {
    send(deletion(snapshot));
  }

  void delete(String directory, String name) throws IOException {
    send(DeleteSnapshot.newBuilder().setDirectory(location(directory)).setName(name));
  }

  /** Records that a backup is complete, so that its snapshot no longer prevents a delete. */
  public void keepAsBase(TreeRecord snapshot) throws IOException {
    send(deletion(snapshot).setKeepAsBase(true));
  }

  private static DeleteSnapshot.Builder deletion(TreeRecord snapshot) {
    return DeleteSnapshot.newBuilder()
        .setDirectory(location(snapshot.getSource()))
        .setName(snapshot.getName())
        .setRoot(snapshot.getRoot());
  }

  private void send(DeleteSnapshot.Builder op) throws IOException {
    Command.Builder command = Command.newBuilder().setDeleteSnapshot(op);
    Attempts.run(() -> parts.metadata().mutate(command), Errno.ENOENT, Errno.ESTALE);
  }
}

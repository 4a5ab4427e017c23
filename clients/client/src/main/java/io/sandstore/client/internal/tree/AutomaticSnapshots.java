package io.sandstore.client.internal.tree;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.internal.Attempts;
import io.sandstore.client.internal.metadata.ClientParts;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.DeleteSnapshot;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListSnapshots;
import io.sandstore.wire.Location;
import io.sandstore.wire.Query;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;

/** Takes, finds and deletes the snapshots that no user has named. Thread-safe. */
public final class AutomaticSnapshots {
  /** A snapshot of a directory that a walk has reached. */
  public record Found(TreeEntry directory, TreeRecord snapshot) {}

  private final SandstoreClient client;
  private final ClientParts parts;

  public AutomaticSnapshots(SandstoreClient client) {
    this.client = client;
    this.parts = client.parts();
  }

  /** Takes a snapshot under a new name, and returns that name. */
  public String take(String directory, SnapshotPurpose purpose, Duration ttl) throws IOException {
    String suffix =
        parts.host().clock().millis()
            + "-"
            + HexFormat.of().toHexDigits(parts.host().random().nextInt());
    return take(directory, purpose, suffix, ttl);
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
    QueryWindow<List<Found>> queries = new QueryWindow<>(parts.host(), found::addAll);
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
    if (!parts.level().includes(ClusterLevel.RELEASE_0_3)) {
      return List.of();
    }
    return Attempts.get(() -> all(location(directory.stat().inode())), Errno.ESTALE, Errno.EACCES)
        .orElse(List.of())
        .stream()
        .map(snapshot -> new Found(directory, snapshot))
        .toList();
  }

  /** Returns true if removing a directory deletes all its snapshots. */
  public boolean allYield(String directory) throws IOException {
    return all(location(directory)).stream().allMatch(SnapshotPurposes::yields);
  }

  /** Ends the schedules in a tree, and deletes its automatic snapshots. */
  void deleteInside(String path, FileStat top) throws IOException {
    Set<Long> purged = new HashSet<>();
    for (Found found : inside(path, top)) {
      TreeRecord snapshot = found.snapshot;
      if (snapshot.getScheduled()) {
        if (purged.add(snapshot.getSource())) {
          new Schedules(client).purge(client.directory(snapshot.getSource()));
        }
      } else if (SnapshotPurposes.isDisposable(snapshot) && !SnapshotPurposes.yields(snapshot)) {
        delete(snapshot);
      }
    }
  }

  /** Deletes a snapshot unless it is gone, wherever its directory has moved. */
  public void delete(TreeRecord snapshot) throws IOException {
    send(deletion(snapshot));
  }

  /** Records that a backup is complete, so that its snapshot no longer prevents a delete. */
  public void keepAsBase(TreeRecord snapshot) throws IOException {
    if (parts.level().includes(ClusterLevel.RELEASE_0_5)) {
      send(deletion(snapshot).setKeepAsBase(true));
    }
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

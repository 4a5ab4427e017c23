package io.sandstore.backup.internal.restore;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.FileStat;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.TreeReader;
import io.sandstore.client.internal.transport.ClusterLevel;
import io.sandstore.tree.internal.SnapshotPurposes;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Command;
import io.sandstore.wire.CreateSnapshot;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The temporary snapshot of a directory in which a restore is recreating snapshots. It tells a
 * later run that the entries are the restore's own. An extended attribute would end up in the
 * recreated snapshots.
 */
record ReplayMarker(SandstoreClient client, TreeRecord snapshot) {
  private static final String PREFIX =
      SnapshotPurposes.prefix(SnapshotPurpose.BEFORE_RESTORE) + "of-";

  /** It ends with the directory's mode, which the top of a snapshot for undo does not show. */
  private static final Pattern NAME = Pattern.compile(PREFIX + ".+-[0-7]{4}");

  /** Bounds how late a restore can be resumed. Backups omit a snapshot that expires. */
  private static final Duration LIFETIME = Duration.ofDays(365);

  static ReplayMarker create(SandstoreClient client, long directory, String backup)
      throws IOException {
    int mode = client.inode(directory).stat().mode();
    // With this purpose it does not count toward the limit of snapshots.
    boolean exempt = client.parts().level().includes(ClusterLevel.RELEASE_0_6);
    var op =
        CreateSnapshot.newBuilder()
            .setDirectory(location(directory))
            .setName(name(backup, mode))
            .setPurpose(exempt ? SnapshotPurpose.BEFORE_RESTORE : SnapshotPurpose.NAMED)
            .setTtlMs(LIFETIME.toMillis());
    client.parts().metadata().copyTree(Command.newBuilder().setCreateSnapshot(op));
    return latest(client, directory).orElseThrow();
  }

  /** Returns the latest marker that the caller has left in a directory, for any backup. */
  static Optional<ReplayMarker> latest(SandstoreClient client, long directory) throws IOException {
    List<TreeRecord> markers =
        new TreeReader(client, directory)
            .snapshots().stream()
                .filter(each -> NAME.matcher(each.getName()).matches() && each.getTtlMs() != 0)
                .filter(each -> !SnapshotPurposes.isRelocated(each))
                .toList();
    if (markers.isEmpty()) {
      return Optional.empty();
    }
    int caller = client.effectiveIdentity().uid();
    return markers.stream()
        .filter(each -> each.getCreator() == caller)
        .max(Comparator.comparingLong(TreeRecord::getRoot))
        .map(each -> new ReplayMarker(client, each));
  }

  boolean isOf(String backup) {
    return snapshot.getName().equals(name(backup, mode()));
  }

  private static String name(String backup, int mode) {
    return "%s%s-%04o".formatted(PREFIX, backup, mode);
  }

  private int mode() {
    String name = snapshot.getName();
    return Integer.parseInt(name.substring(name.lastIndexOf('-') + 1), 8);
  }

  /** Returns the owner and mode that the directory had before the first snapshot was recreated. */
  Attributes before() throws IOException {
    FileStat top = client.inode(snapshot.getRoot()).stat();
    return Attributes.newBuilder().setUid(top.uid()).setGid(top.gid()).setMode(mode()).build();
  }

  /** Returns the marker that the directory had then, if it is the target of the restore. */
  Optional<RestoreMarker> ofTarget() throws IOException {
    return RestoreMarker.read(client.inode(snapshot.getRoot()).xattrs());
  }

  void delete() throws IOException {
    new TreeReader(client, snapshot.getSource()).deleteSnapshot(snapshot.getName());
  }
}

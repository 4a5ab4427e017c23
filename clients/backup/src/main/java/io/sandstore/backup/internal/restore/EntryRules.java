package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.client.internal.KeptXattrs;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Xattr;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Adapts the entries of a backup to the cluster and path that they go to. Not thread-safe. */
public final class EntryRules implements Manifest.Adapter {
  private final @Nullable OwnerMap owners;
  private final boolean elsewhere;
  private final boolean privateTop;
  private boolean droppedMarks;

  /**
   * @param owners null to keep the numbers
   * @param elsewhere the entries get other paths than they had, so they are a copy and no cache
   * @param privateTop the top leaves behind directories that may have hidden it
   */
  public EntryRules(@Nullable OwnerMap owners, boolean elsewhere, boolean privateTop) {
    this.owners = owners;
    this.elsewhere = elsewhere;
    this.privateTop = privateTop;
  }

  @Override
  public Entry apply(Entry entry, boolean top) {
    DirectoryEntry.Builder metadata = entry.metadata().toBuilder();
    if (owners != null) {
      owners.translate(metadata.getAttributesBuilder());
    }
    if (top && privateTop) {
      metadata.getAttributesBuilder().setMode(metadata.getAttributes().getMode() & ~077);
    }
    if (elsewhere && metadata.getXattrsCount() > 0) {
      List<Xattr> kept =
          metadata.getXattrsList().stream()
              .filter(each -> !KeptXattrs.evicts(each.getName(), each.getValue().toByteArray()))
              .toList();
      droppedMarks |= kept.size() < metadata.getXattrsCount();
      metadata.clearXattrs().addAllXattrs(kept);
    }
    return entry.with(metadata.build());
  }

  /** Returns the uid that a user of the backup has in the cluster, or 0. */
  int user(int uid) {
    Attributes.Builder owner = Attributes.newBuilder().setUid(uid);
    if (owners != null) {
      owners.translate(owner);
    }
    return owner.getUid();
  }

  /** Call it after the walk. */
  public void report(RestoreLog log) {
    if (owners != null) {
      owners.report(log);
    }
    if (droppedMarks) {
      log.warn("caches were restored as ordinary files, because they are at another path");
    }
  }
}

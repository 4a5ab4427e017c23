package io.sandstore.backup.internal.restore;

import io.sandstore.backup.internal.format.Entry;
import io.sandstore.backup.internal.format.Inventory;
import io.sandstore.backup.internal.format.Manifest;
import io.sandstore.backup.internal.format.Omissions;
import io.sandstore.backup.internal.format.TreePath;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.BackupInventory;
import io.sandstore.wire.BackupOmission;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ScheduleRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Sets the schedules of an {@link Inventory} on the restored directories, and reports the rest. */
public final class InventoryRestore {
  private record Directory(long inode, String path) {}

  private record Key(long directory, int creator, long everyMs) {}

  private final SandstoreClient client;
  private final Manifest manifest;
  private final BackupTree tree;
  private final BackupInventory inventory;
  private final @Nullable AccountRestore accounts;
  private final RestoreLog log;
  private final Set<Long> wanted = new HashSet<>();

  /** By their inode in the backup. */
  private final Map<Long, Directory> directories = new HashMap<>();

  public InventoryRestore(
      SandstoreClient client,
      Manifest manifest,
      @Nullable AccountRestore accounts,
      RestoreLog log) {
    this.client = client;
    this.manifest = manifest;
    this.tree = manifest.tree();
    this.inventory = tree.getInventory();
    this.accounts = accounts;
    this.log = log;
    inventory.getSchedulesList().forEach(schedule -> wanted.add(schedule.getDirectory()));
    for (BackupOmission omission : inventory.getOmissionsList()) {
      wanted.add(omission.getDirectory());
      wanted.add(omission.getSource());
    }
  }

  /** Extends a listener so that it records where the inventory's directories are restored. */
  public RestoreListener after(RestoreListener first) {
    return new RestoreListener() {
      @Override
      public void found(Entry entry) {
        first.found(entry);
      }

      @Override
      public void created(Entry directory, long inode, TreePath path) throws IOException {
        first.created(directory, inode, path);
        if (wanted.contains(directory.inode())) {
          directories.put(directory.inode(), new Directory(inode, path.toString()));
        }
      }
    };
  }

  /** Call it after files and accounts are restored: a schedule starts with a snapshot. */
  public void finish(String target) throws IOException {
    if (inventory.getVersion() > Inventory.VERSION) {
      log.warn(
          "schedules were not restored: their format version is %d, not %d; use a later release"
              .formatted(inventory.getVersion(), Inventory.VERSION));
      return;
    }
    restoreSchedules();
    for (ScheduleRecord outer : inventory.getOuterSchedulesList()) {
      skipUnlessCovered(outer, target, "it was on " + outer.getPath() + ", above the backup");
    }
    for (ScheduleRecord stored : inventory.getSchedulesList()) {
      if (manifest.isBelow(stored.getDirectory())) {
        skipUnlessCovered(stored, target, "it was above the restored path");
      }
    }
    for (BackupOmission omission : inventory.getOmissionsList()) {
      Directory at = directories.get(omission.getDirectory());
      if (at != null) {
        Directory source = directories.get(omission.getSource());
        Omissions.reportDirectory(
            omission, at.path, source == null ? omission.getSourcePath() : source.path, log::warn);
      }
    }
    if (accounts != null) {
      Omissions.reportSecrets(tree, log::warn);
    }
    Omissions.reportUnlisted(tree, log::warn);
    if (!manifest.isPartial()) {
      Omissions.reportCluster(tree, log::warn);
    }
  }

  private void skipUnlessCovered(ScheduleRecord stored, String target, String reason)
      throws IOException {
    List<Schedules.Schedule> covering = new Schedules(client).covering(target);
    if (covering.stream().noneMatch(each -> each.every().toMillis() == stored.getEveryMs())) {
      skip(stored, target, reason);
    }
  }

  private void restoreSchedules() throws IOException {
    if (inventory.getSchedulesCount() == 0) {
      return;
    }
    Map<Key, Schedules.Schedule> existing = new HashMap<>();
    for (Schedules.Schedule each : new Schedules(client).list()) {
      existing.put(new Key(each.directory(), each.creator(), each.every().toMillis()), each);
    }
    // Root's schedules count toward the limit of users, but not the other way round.
    Comparator<ScheduleRecord> rootLast = Comparator.comparing(each -> each.getCreator() == 0);
    for (ScheduleRecord stored : inventory.getSchedulesList().stream().sorted(rootLast).toList()) {
      Directory at = directories.get(stored.getDirectory());
      if (at == null) {
        continue;
      }
      Schedules.Schedule present = existing.get(key(at.inode, stored));
      Schedules.Schedule original = existing.get(key(stored.getDirectory(), stored));
      if (present != null) {
        if (present.keep().toMillis() != stored.getKeepMs()) {
          skip(stored, at.path, "it exists with another lifetime");
        }
      } else if (original != null && tree.getClusterId().equals(client.clusterId())) {
        // Snapshots of a temporary copy would hold its space after it is deleted.
        skip(stored, at.path, "it still runs on " + original.path());
      } else {
        set(stored, at);
      }
    }
  }

  private static Key key(long directory, ScheduleRecord schedule) {
    return new Key(directory, schedule.getCreator(), schedule.getEveryMs());
  }

  /** A schedule has its creator's rights and limits, so root must not set that of a user. */
  private Optional<SandstoreClient> creator(int uid) {
    if (uid == 0) {
      return Optional.of(client);
    }
    return accounts == null ? Optional.empty() : accounts.actingAs(uid);
  }

  private void set(ScheduleRecord stored, Directory at) throws IOException {
    Optional<SandstoreClient> creator = creator(stored.getCreator());
    try {
      if (creator.isEmpty()) {
        skip(stored, at.path, "no single account with that uid was restored");
      } else if (client.stat(at.path).inode() != at.inode) {
        skip(stored, at.path, "the directory has moved");
      } else {
        Duration every = Duration.ofMillis(stored.getEveryMs());
        new Schedules(creator.get()).set(at.path, every, Duration.ofMillis(stored.getKeepMs()));
      }
    } catch (PosixException e) {
      if (e.errno() == Errno.ETIMEDOUT) {
        throw e;
      }
      skip(stored, at.path, String.valueOf(e.getMessage()));
    }
  }

  private void skip(ScheduleRecord stored, String path, String reason) {
    log.warn(
        ("%s: a schedule of uid %s was not restored (%s); that user can set it with"
                + " 'sandstore snapshot schedule DIR --every %ds --keep %ds'")
            .formatted(
                path,
                Integer.toUnsignedString(stored.getCreator()),
                reason,
                stored.getEveryMs() / 1000,
                stored.getKeepMs() / 1000));
  }
}

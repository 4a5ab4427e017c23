package io.sandstore.backup.internal.format;

import static io.sandstore.client.internal.metadata.MetadataClient.location;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Schedules;
import io.sandstore.client.TreeReader;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.trees.SubtreeCopies;
import io.sandstore.wire.BackupInventory;
import io.sandstore.wire.BackupOmission;
import io.sandstore.wire.Errno;
import io.sandstore.wire.ListedCopy;
import io.sandstore.wire.ScheduleRecord;
import io.sandstore.wire.SnapshotPurpose;
import io.sandstore.wire.TreeRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Records the schedules of a tree, chooses the snapshots that its backup holds, and lists the other
 * snapshots and the clones.
 */
public final class Inventory {
  public static final int VERSION = 1;

  private static final int DIRECTORIES_MAX = 1000;
  private static final int NAMES_MAX = 10;

  private final BackupInventory.Builder inventory = BackupInventory.newBuilder();
  private final Map<Long, BackupOmission.Builder> omissions = new LinkedHashMap<>();

  private final List<TreeRecord> kept = new ArrayList<>();

  private Inventory() {}

  public static Inventory read(SandstoreClient client, String path, long top) throws IOException {
    Inventory reader = new Inventory();
    reader.readSchedules(new Schedules(client), path, top);
    reader.readCopies(client, top);
    return reader;
  }

  public BackupInventory stored() {
    return inventory.setVersion(VERSION).build();
  }

  /** Returns the snapshots that users have named and that never expire, oldest first. */
  public List<TreeRecord> keptSnapshots() {
    return List.copyOf(kept);
  }

  private void readSchedules(Schedules schedules, String path, long top) throws IOException {
    for (Schedules.Schedule schedule : schedules.list()) {
      inventory.addSchedules(stored(schedule).setDirectory(schedule.directory()));
    }
    if (inventory.getSchedulesCount() > 0) {
      for (Schedules.Schedule schedule : schedules.covering(path)) {
        if (schedule.directory() != top) {
          inventory.addOuterSchedules(stored(schedule).setPath(schedule.path()));
        }
      }
    }
  }

  private static ScheduleRecord.Builder stored(Schedules.Schedule schedule) {
    return ScheduleRecord.newBuilder()
        .setCreator(schedule.creator())
        .setEveryMs(schedule.every().toMillis())
        .setKeepMs(schedule.keep().toMillis());
  }

  private void readCopies(SandstoreClient client, long top) throws IOException {
    List<ListedCopy> named = new ArrayList<>();
    SubtreeCopies.forEach(
        client.parts(),
        location(top),
        copy -> {
          if (!copy.getName().isEmpty() && copy.getPurpose() == SnapshotPurpose.NAMED) {
            named.add(copy);
          } else {
            add(copy);
          }
        });
    Map<Long, TreeRecord> records = new HashMap<>();
    for (long directory : named.stream().map(ListedCopy::getSource).distinct().toList()) {
      Attempts.get(new TreeReader(client, directory)::snapshots, Errno.ESTALE, Errno.ENOENT)
          .ifPresent(all -> all.forEach(record -> records.put(record.getRoot(), record)));
    }
    for (ListedCopy copy : named) {
      TreeRecord record = records.get(copy.getRoot());
      if (record != null && record.getTtlMs() == 0) {
        kept.add(
            record.toBuilder()
                .setSourcePath(copy.getSourcePath())
                .clearSourceVersion()
                .clearHeldBytes()
                .clearHeldFiles()
                .build());
      } else {
        add(copy);
      }
    }
    omissions.values().forEach(omission -> inventory.addOmissions(omission));
  }

  private void add(ListedCopy copy) {
    SnapshotPurpose purpose = copy.getPurpose();
    if (purpose == SnapshotPurpose.BACKUP
        || purpose == SnapshotPurpose.BACKUP_BASE
        || purpose == SnapshotPurpose.UNDO_PROMOTION) {
      return;
    }
    boolean isClone = copy.getName().isEmpty();
    long directory = isClone ? copy.getRoot() : copy.getSource();
    if (omissions.size() == DIRECTORIES_MAX && !omissions.containsKey(directory)) {
      inventory.setUnlistedCopies(inventory.getUnlistedCopies() + 1);
      return;
    }
    BackupOmission.Builder omission =
        omissions.computeIfAbsent(directory, id -> BackupOmission.newBuilder().setDirectory(id));
    if (isClone) {
      omission.setPath(copy.getClonePath());
      omission.setSource(copy.getSource()).setSourcePath(copy.getSourcePath());
    } else {
      omission.setPath(copy.getSourcePath()).setSnapshots(omission.getSnapshots() + 1);
      if (purpose == SnapshotPurpose.NAMED && omission.getNamesCount() < NAMES_MAX) {
        omission.addNames(copy.getName());
      }
    }
  }
}

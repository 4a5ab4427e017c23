package io.sandstore.node.internal.disk;

import io.sandstore.config.DiskSetting;
import io.sandstore.replication.BlockDisks;
import io.sandstore.wire.DiskRecord;
import io.sandstore.wire.DiskRecords;
import io.sandstore.wire.Identity;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * What a node knows of its disks, and the rules by which a directory becomes one (decision 139).
 * Does no I/O. Not thread-safe.
 */
final class DiskRegistry {

  private final String dataPath;
  private final Map<String, DiskSetting> listed = new LinkedHashMap<>();
  private final Map<String, DiskRecord> disks = new LinkedHashMap<>();
  private final Map<String, String> usedEntries = new TreeMap<>();
  private final DiskRecord dataAsListed;
  private DiskRecord data;

  /** Forgets the drained disks and the used paths that are no longer listed. */
  DiskRegistry(String dataPath, List<DiskSetting> settings, DiskRecords saved) {
    this.dataPath = dataPath;
    settings.forEach(setting -> listed.put(setting.path(), setting));
    DiskSetting own = listed.remove(dataPath);
    this.dataAsListed =
        DiskRecord.newBuilder()
            .setId(BlockDisks.DATA)
            .setDiskClass(own == null ? "" : own.diskClass())
            .setDraining(own == null && !settings.isEmpty())
            .build();
    boolean overridden =
        saved.hasData()
            && (saved.getData().getDraining() != dataAsListed.getDraining() || own == null);
    this.data = overridden ? saved.getData() : dataAsListed;
    saved.getDisksList().stream()
        .filter(disk -> !disk.getDrained() || listed.containsKey(disk.getPath()))
        .forEach(disk -> disks.put(disk.getId(), disk));
    usedEntries.putAll(saved.getUsedEntriesMap());
    usedEntries.keySet().retainAll(listed.keySet());
  }

  /** Returns an identity with this registry. A node with only its data directory records none. */
  Identity.Builder savedIn(Identity.Builder identity) {
    DiskRecords.Builder records =
        DiskRecords.newBuilder().addAllDisks(disks.values()).putAllUsedEntries(usedEntries);
    if (!data.equals(dataAsListed)) {
      records.setData(data);
    }
    DiskRecords saved = records.build();
    return saved.getSerializedSize() == 0 ? identity.clearDisks() : identity.setDisks(saved);
  }

  /** Returns true if the node has only its data directory, without a class. */
  boolean isPlain() {
    return listed.isEmpty()
        && disks.isEmpty()
        && data.getDiskClass().isEmpty()
        && !data.getDraining();
  }

  String dataPath() {
    return dataPath;
  }

  DiskRecord data() {
    return data;
  }

  List<DiskRecord> disks() {
    return List.copyOf(disks.values());
  }

  Optional<DiskRecord> byId(String id) {
    return Optional.ofNullable(disks.get(id));
  }

  Optional<DiskRecord> byPath(String path) {
    return disks.values().stream().filter(disk -> disk.getPath().equals(path)).findFirst();
  }

  /** Returns the paths at which to look for disks. */
  Set<String> paths() {
    Set<String> paths = new LinkedHashSet<>(listed.keySet());
    disks.values().forEach(disk -> paths.add(disk.getPath()));
    return paths;
  }

  /** Returns true for a disk that the node would use if it found it. */
  static boolean isWanted(DiskRecord disk) {
    return !disk.getDrained() && disk.getFailure().isEmpty();
  }

  /** Returns true for a listed path at which no disk has been. */
  boolean isUnused(String path) {
    return listed.containsKey(path) && !usedEntries.containsKey(path) && byPath(path).isEmpty();
  }

  /**
   * Returns the record of a disk that was found at a path. Its class and size stay with the disk,
   * unless the operator has changed the entry of that path.
   */
  DiskRecord foundAt(String id, String path) {
    DiskRecord.Builder disk =
        disks.getOrDefault(id, DiskRecord.getDefaultInstance()).toBuilder().setId(id).setPath(path);
    DiskSetting entry = listed.get(path);
    if (entry != null
        && !(disks.containsKey(id) && entry.toString().equals(usedEntries.get(path)))) {
      disk.setDiskClass(entry.diskClass()).setCapacityBytes(entry.capacityBytes());
    }
    return disk.build();
  }

  /** Records a disk. One that was last seen at its path is now expected at the path it has left. */
  void put(DiskRecord disk) {
    if (disk.getId().equals(BlockDisks.DATA)) {
      data = disk;
      return;
    }
    DiskRecord before = disks.get(disk.getId());
    if (before != null && !before.getPath().equals(disk.getPath())) {
      byPath(disk.getPath())
          .ifPresent(
              other ->
                  disks.put(other.getId(), other.toBuilder().setPath(before.getPath()).build()));
    }
    disks.put(disk.getId(), disk);
  }

  /** Records that a disk has been at a path, under the entry that is listed for it now. */
  void markUsed(String path) {
    Optional.ofNullable(listed.get(path))
        .ifPresent(entry -> usedEntries.put(path, entry.toString()));
  }

  void forget(String id) {
    disks.remove(id);
  }
}

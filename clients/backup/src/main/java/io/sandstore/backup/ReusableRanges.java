package io.sandstore.backup;

import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;

/**
 * The data of one cluster that a repository already has, according to its manifests and indexes.
 */
final class ReusableRanges {

  /** The number of backups of other paths that are examined. */
  private static final int MANIFESTS_MAX = 16;

  private final Map<Long, List<StoredRange>> byBlock = new HashMap<>();

  /**
   * Reads the latest manifests back to the last backup of the same path, and the indexes of later
   * packs, such as those of an interrupted backup. Skips corrupt files.
   */
  static ReusableRanges load(BackupPlace place, String cluster, String path) throws IOException {
    ReusableRanges reusable = new ReusableRanges();
    Catalog catalog = new Catalog(place);
    NavigableMap<String, Long> packs = BackupFiles.list(place, BackupFiles.PACKS);
    String since = BackupFiles.PACKS + "/";
    Set<String> indexed = new HashSet<>();
    int examined = 0;
    for (String name : catalog.names().descendingSet()) {
      Manifest manifest = catalog.tryRead(name, damage -> {}).orElse(null);
      if (manifest == null || !manifest.tree().getClusterId().equals(cluster)) {
        continue;
      }
      manifest.tree().getBlocksList().stream()
          .map(manifest::locate)
          .filter(range -> packs.getOrDefault(range.pack(), 0L) >= range.offset() + range.length())
          .forEach(reusable::add);
      indexed.addAll(manifest.tree().getPacksList());
      if (manifest.tree().getSource().equals(path) || ++examined == MANIFESTS_MAX) {
        since += name;
        break;
      }
    }
    for (Map.Entry<String, Long> pack : packs.tailMap(since, false).entrySet()) {
      if (!indexed.contains(pack.getKey())) {
        reusable.addIndex(place, cluster, pack.getKey(), pack.getValue());
      }
    }
    return reusable;
  }

  private void addIndex(BackupPlace place, String cluster, String pack, long size)
      throws IOException {
    try {
      BackupPack index = BackupFiles.pack(place, pack, size);
      if (index.getClusterId().equals(cluster)) {
        index.getBlocksList().forEach(block -> add(StoredRange.of(pack, block)));
      }
    } catch (DamagedBackupException e) {
      // Its blocks are copied again.
    }
  }

  private void add(StoredRange range) {
    List<StoredRange> known = byBlock.computeIfAbsent(range.block(), id -> new ArrayList<>(1));
    if (!known.contains(range)) {
      known.add(range);
    }
  }

  /** Returns the stored ranges that contain a range of a block, those of later backups first. */
  List<StoredRange> covering(long block, LiveBlock.Range range) {
    return byBlock.getOrDefault(block, List.of()).stream()
        .filter(s -> s.start() <= range.start() && range.end() <= s.start() + s.length())
        .toList();
  }
}

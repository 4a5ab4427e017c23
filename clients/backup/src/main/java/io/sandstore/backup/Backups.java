package io.sandstore.backup;

import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupPack;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** What is in a place of backups, and whether it is as it was written. */
public final class Backups {

  /** Of the names of what is damaged so many are said. */
  private static final int NAMES_MAX = 3;

  private Backups() {}

  /** A backup. */
  public record Summary(String name, String source, Instant time, long names) {}

  /** All backups of a place, the oldest first, but for those whose file is damaged. */
  public static List<Summary> list(BackupPlace place) throws IOException {
    List<Summary> all = new ArrayList<>();
    for (Map.Entry<String, Long> file : place.list(BackupFiles.TREES).entrySet()) {
      try {
        BackupTree tree = BackupFiles.tree(place, file.getKey(), file.getValue());
        all.add(
            new Summary(
                shortName(file.getKey()),
                tree.getSource(),
                Instant.ofEpochMilli(tree.getTimeMs()),
                tree.getEntriesCount()));
      } catch (DamagedBackupException e) {
        // Named by check.
      }
    }
    return all;
  }

  static String shortName(String file) {
    return file.substring(BackupFiles.TREES.length() + 1);
  }

  /**
   * @param name of a backup; empty: the latest
   */
  static Map.Entry<String, Long> find(BackupPlace place, String name) throws IOException {
    NavigableMap<String, Long> trees = place.list(BackupFiles.TREES);
    Map.@Nullable Entry<String, Long> found =
        name.isEmpty()
            ? trees.lastEntry()
            : trees.floorEntry(BackupFiles.TREES + "/" + name + Character.MAX_VALUE);
    if (found == null || !shortName(found.getKey()).startsWith(name)) {
      throw name.isEmpty() ? none() : new NoSuchFileException(name, null, "no such backup");
    }
    return found;
  }

  private static NoSuchFileException none() {
    return new NoSuchFileException(
        "backup location",
        null,
        "contains no backups; check the path, or create one with 'sandstore backup'");
  }

  /** All bytes of a block, checked. */
  static byte[] block(
      BackupPlace place, BackupTree tree, @Nullable BackupBlock block, String neededBy)
      throws IOException {
    if (block == null) {
      throw new DamagedBackupException(
          neededBy, "the backup has no location for one of its blocks");
    }
    String pack = tree.getPacks(block.getPack());
    byte[] bytes = place.read(pack, Integer.toUnsignedLong(block.getOffset()), block.getLength());
    if (BackupFiles.crc(bytes, 0, bytes.length) != block.getCrc()) {
      throw new DamagedBackupException(pack, "the data of " + neededBy + " is corrupt");
    }
    return bytes;
  }

  /** A block that a backup needs, by where it lies. */
  private record Needed(long offset, int length, int crc) {}

  /**
   * Reads all of it and compares the sums.
   *
   * @return what is damaged: files of the place, and what of the backups each takes with it
   * @throws NoSuchFileException if there is no backup: it may be another disk's directory
   */
  public static List<String> check(BackupPlace place, Progress progress) throws IOException {
    List<String> damaged = new ArrayList<>();
    // In this order: of a backup that ends meanwhile the packs are there before the tree.
    Map<String, Long> trees = new TreeMap<>(place.list(BackupFiles.TREES));
    if (trees.isEmpty()) {
      throw none();
    }
    NavigableMap<String, Long> packs = place.list(BackupFiles.PACKS);
    progress.begins(packs.values().stream().mapToLong(Long::longValue).sum(), packs.size());
    Map<String, Set<Needed>> needed = new TreeMap<>();
    for (Map.Entry<String, Long> file : List.copyOf(trees.entrySet())) {
      try {
        BackupTree tree = BackupFiles.tree(place, file.getKey(), file.getValue());
        for (BackupBlock block : tree.getBlocksList()) {
          needed
              .computeIfAbsent(tree.getPacks(block.getPack()), pack -> new HashSet<>())
              .add(needed(block));
        }
      } catch (DamagedBackupException e) {
        damaged.add(e.getMessage());
        trees.remove(file.getKey());
      }
    }
    Map<String, Set<Long>> broken = new HashMap<>();
    for (Map.Entry<String, Long> pack : packs.entrySet()) {
      checkPack(place, pack, needed.getOrDefault(pack.getKey(), Set.of()), damaged, broken);
      progress.bytes(pack.getValue());
      progress.file();
    }
    for (Map.Entry<String, Set<Needed>> pack : needed.entrySet()) {
      if (!packs.containsKey(pack.getKey())) {
        damaged.add(pack.getKey() + ": is missing");
        pack.getValue().forEach(block -> breaks(broken, pack.getKey(), block.offset));
      }
    }
    if (!broken.isEmpty()) {
      for (Map.Entry<String, Long> file : trees.entrySet()) {
        addBroken(
            BackupFiles.tree(place, file.getKey(), file.getValue()),
            file.getKey(),
            broken,
            damaged);
      }
    }
    return damaged;
  }

  private static Needed needed(BackupBlock block) {
    return new Needed(Integer.toUnsignedLong(block.getOffset()), block.getLength(), block.getCrc());
  }

  private static void breaks(Map<String, Set<Long>> broken, String pack, long offset) {
    broken.computeIfAbsent(pack, name -> new HashSet<>()).add(offset);
  }

  private static void checkPack(
      BackupPlace place,
      Map.Entry<String, Long> file,
      Set<Needed> needed,
      List<String> damaged,
      Map<String, Set<Long>> broken)
      throws IOException {
    Set<Needed> all = new HashSet<>(needed);
    try {
      BackupPack pack = BackupFiles.pack(place, file.getKey(), file.getValue());
      pack.getBlocksList().forEach(block -> all.add(needed(block)));
    } catch (DamagedBackupException e) {
      damaged.add(e.getMessage()); // what backups need of it may be whole
    }
    int wrong = 0;
    for (Needed block : all) {
      boolean whole = false;
      try {
        byte[] bytes = place.read(file.getKey(), block.offset, block.length);
        whole = BackupFiles.crc(bytes, 0, bytes.length) == block.crc;
      } catch (DamagedBackupException e) {
        // Cut off: the same.
      }
      if (!whole) {
        wrong++;
        breaks(broken, file.getKey(), block.offset);
      }
    }
    if (wrong > 0) {
      damaged.add("%s: %d of %d blocks are corrupt".formatted(file.getKey(), wrong, all.size()));
    }
  }

  /** Says which files a backup cannot give back whole. */
  private static void addBroken(
      BackupTree tree, String name, Map<String, Set<Long>> broken, List<String> damaged) {
    Set<Long> lost = new HashSet<>();
    for (BackupBlock block : tree.getBlocksList()) {
      Set<Long> offsets = broken.getOrDefault(tree.getPacks(block.getPack()), Set.of());
      if (offsets.contains(Integer.toUnsignedLong(block.getOffset()))) {
        lost.add(block.getBlock());
      }
    }
    Map<Long, String> paths = new HashMap<>();
    paths.put(tree.getRoot().getAttributes().getInode(), "");
    List<String> files = new ArrayList<>();
    for (BackupEntry entry : tree.getEntriesList()) {
      String path = paths.get(entry.getDirectory()) + "/" + entry.getEntry().getName();
      if (entry.getEntry().getExtentsList().stream()
          .map(Extent::getBlock)
          .anyMatch(lost::contains)) {
        files.add(path);
      }
      paths.put(entry.getEntry().getAttributes().getInode(), path);
    }
    if (!files.isEmpty()) {
      String more =
          files.size() > NAMES_MAX ? " and %d more".formatted(files.size() - NAMES_MAX) : "";
      damaged.add(
          "%s: incomplete files: %s%s"
              .formatted(
                  name,
                  String.join(", ", files.subList(0, Math.min(NAMES_MAX, files.size()))),
                  more));
    }
  }
}

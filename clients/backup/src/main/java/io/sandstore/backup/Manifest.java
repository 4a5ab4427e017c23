package io.sandstore.backup;

import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/** The validated metadata of one backup, indexed by directory and block. Immutable. */
final class Manifest {

  /** The largest block that a cluster stores. */
  private static final int BLOCK_BYTES_MAX = 4 << 20;

  private final BackupTree tree;
  private final Map<Long, BackupEntry> directories = new HashMap<>();
  private final Map<Long, BackupBlock> blocks = new HashMap<>();

  /**
   * Validates a manifest. Anyone who can write to the repository can compute checksums, so names
   * must not lead out of the target or the repository.
   *
   * @param file its name in the repository, for errors
   */
  Manifest(String file, BackupTree tree) throws DamagedBackupException {
    this.tree = tree;
    String folder = BackupFiles.PACKS + "/";
    if (!tree.getEntriesList().stream().allMatch(entry -> isPlain(entry.getEntry().getName()))
        || !tree.getPacksList().stream()
            .allMatch(
                pack -> pack.startsWith(folder) && isPlain(pack.substring(folder.length())))) {
      throw new DamagedBackupException(file, "contains unsafe path names");
    }
    if (!indexBlocks() || !indexEntries()) {
      throw new DamagedBackupException(file, "has an invalid block location or directory");
    }
  }

  private static boolean isPlain(String name) {
    return !name.isEmpty()
        && name.indexOf('/') < 0
        && name.indexOf('\0') < 0
        && !name.equals(".")
        && !name.equals("..");
  }

  private boolean indexBlocks() {
    for (BackupBlock block : tree.getBlocksList()) {
      if (!fits(block.getPack(), 1, tree.getPacksCount())
          || !fits(0, block.getLength(), BLOCK_BYTES_MAX)) {
        return false;
      }
      blocks.put(block.getBlock(), block);
    }
    return true;
  }

  private boolean indexEntries() {
    for (BackupEntry entry : tree.getEntriesList()) {
      if (entry.getDirectory() != root() && !directories.containsKey(entry.getDirectory())) {
        return false;
      }
      if (isDirectory(entry)
          && (inode(entry) == root() || directories.put(inode(entry), entry) != null)) {
        return false;
      }
      for (Extent extent : entry.getEntry().getExtentsList()) {
        BackupBlock block = blocks.get(extent.getBlock());
        if (block != null
            && !fits(extent.getBlockOffset(), extent.getLength(), block.getLength())) {
          return false;
        }
      }
    }
    return true;
  }

  private static boolean fits(int offset, int length, int size) {
    return offset >= 0 && length >= 0 && (long) offset + length <= size;
  }

  static long inode(BackupEntry entry) {
    return entry.getEntry().getAttributes().getInode();
  }

  static boolean isDirectory(BackupEntry entry) {
    return entry.getEntry().getAttributes().getType() == FileType.DIRECTORY;
  }

  BackupTree tree() {
    return tree;
  }

  /** Returns the inode of the top directory. */
  long root() {
    return tree.getRoot().getAttributes().getInode();
  }

  /** Returns a block's location, or null if the cluster had lost the block before the backup. */
  @Nullable StoredRange locate(long block) {
    BackupBlock location = blocks.get(block);
    return location == null ? null : locate(location);
  }

  StoredRange locate(BackupBlock block) {
    return StoredRange.of(tree.getPacks(block.getPack()), block);
  }

  /** Returns an entry's path below the top directory, with a leading slash. */
  String path(BackupEntry entry) {
    ArrayDeque<String> names = new ArrayDeque<>();
    for (BackupEntry at = entry; at != null; at = directories.get(at.getDirectory())) {
      names.addFirst(at.getEntry().getName());
    }
    return "/" + String.join("/", names);
  }

  /** Returns the path of a directory like {@link #path(BackupEntry)}; empty for the top one. */
  String path(long directory) {
    BackupEntry entry = directories.get(directory);
    return entry == null ? "" : path(entry);
  }

  /** Returns the paths of the files that use any of the selected blocks. */
  List<String> filesUsing(LongPredicate selected) {
    return tree.getEntriesList().stream()
        .filter(
            entry ->
                entry.getEntry().getExtentsList().stream()
                    .mapToLong(Extent::getBlock)
                    .anyMatch(selected))
        .map(this::path)
        .toList();
  }

  /** Appends a path with a leading slash, or an empty one, to an absolute path. */
  static String below(String directory, String path) {
    return directory.equals("/") && !path.isEmpty() ? path : directory + path;
  }
}

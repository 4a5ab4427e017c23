package io.sandstore.backup;

import io.sandstore.client.FrozenTree;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.BackupBlock;
import io.sandstore.wire.BackupEntry;
import io.sandstore.wire.BackupPack;
import io.sandstore.wire.BackupTree;
import io.sandstore.wire.DirectoryEntry;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.FileType;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Writes a tree of a cluster, as it is at one moment, to a place of backups. Blocks that the place
 * has already, of earlier backups of the same cluster or of one that broke off, are not read again.
 */
public final class Backup {

  /** So large a pack gets, or by a block larger. */
  public static final int PACK_BYTES = 32 << 20;

  /** So many backups of other paths are looked at: each is as long as its names. */
  private static final int TREES_MAX = 16;

  private final SandstoreClient client;
  private final BackupPlace place;
  private final Settings settings;

  /**
   * @param parallel blocks to be read at a time
   * @param packBytes see {@link #PACK_BYTES}
   * @param large see {@link SandstoreClient#freeze}
   * @param anew every block is read, whatever the place has
   */
  public record Settings(
      int parallel,
      int packBytes,
      boolean large,
      boolean anew,
      InstantSource clock,
      RandomGenerator random) {}

  /**
   * What was done.
   *
   * @param name of the backup
   * @param bytes that were not there before
   */
  public record Done(String name, long files, long bytes, long totalBytes) {}

  /** Where a block's bytes are in the place. */
  private record Stored(String pack, BackupBlock block) {}

  /** A block that is to be read, and whether a file is complete with it. */
  private record Wanted(Extent extent, boolean endsFile) {}

  public Backup(SandstoreClient client, BackupPlace place, Settings settings) {
    this.client = client;
    this.place = place;
    this.settings = settings;
  }

  /**
   * @param source path of a directory
   */
  public Done run(String source, Progress progress) throws IOException, InterruptedException {
    try (FrozenTree tree = client.freeze(source, settings.large)) {
      return new Run(tree, source, progress).run();
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
      PosixException lost =
          new PosixException(
              Errno.ESTALE,
              "the cluster released this backup after 30 s without"
                  + " contact: run the backup again to resume it");
      lost.initCause(e);
      throw lost;
    }
  }

  private final class Run {
    private final FrozenTree source;
    private final Progress progress;
    private final Instant moment;
    private final BackupTree.Builder tree = BackupTree.newBuilder();
    private final Map<Long, Stored> stored;
    private final List<Wanted> wanted = new ArrayList<>();
    private final Set<Long> referenced = new HashSet<>();
    private final PackWriter packs;
    private long files;
    private long wantedBytes;
    private long totalBytes;

    Run(FrozenTree source, String path, Progress progress) throws IOException {
      this.source = source;
      this.progress = progress;
      this.moment = settings.clock.instant();
      this.stored = settings.anew ? new HashMap<>() : stored(source.clusterId(), path);
      this.packs = new PackWriter(source.clusterId());
      tree.setClusterId(source.clusterId())
          .setSource(path)
          .setTimeMs(moment.toEpochMilli())
          .setRoot(source.root());
    }

    Done run() throws IOException, InterruptedException {
      long ready = walk();
      progress.begins(wantedBytes, files);
      for (long i = 0; i < ready; i++) {
        progress.file();
      }
      Parallel.inOrder(
          settings.parallel,
          wanted,
          block -> source.block(block.extent),
          (block, bytes) -> {
            packs.add(block.extent.getBlock(), bytes);
            progress.bytes(bytes.length);
            if (block.endsFile) {
              progress.file();
            }
          });
      packs.flush();
      addBlocks();
      // The latest is that of the latest moment, not the one that ended last.
      String name = BackupFiles.name(BackupFiles.TREES, moment, settings.random);
      byte[] file = BackupFiles.end(tree.build());
      place.put(name, file, file.length);
      return new Done(Backups.shortName(name), files, wantedBytes, totalBytes);
    }

    /** Notes all names, and which blocks are lacking; how many files lack none. */
    private long walk() throws IOException {
      long ready = 0;
      ArrayDeque<Long> directories = new ArrayDeque<>();
      directories.add(tree.getRoot().getAttributes().getInode());
      while (!directories.isEmpty()) {
        long directory = directories.remove();
        FrozenTree.Page page;
        String after = "";
        do {
          page = source.list(directory, after);
          for (DirectoryEntry entry : page.entries()) {
            after = entry.getName();
            Attributes attributes = entry.getAttributes();
            if (attributes.getType() == FileType.DIRECTORY) {
              directories.add(attributes.getInode());
            } else {
              files++;
              ready += want(entry.getExtentsList()) ? 0 : 1;
            }
            DirectoryEntry.Builder kept = entry.toBuilder();
            kept.getExtentsBuilderList().forEach(Extent.Builder::clearHolders);
            tree.addEntries(BackupEntry.newBuilder().setDirectory(directory).setEntry(kept));
          }
        } while (page.more());
      }
      return ready;
    }

    /** False if all of them are there. */
    private boolean want(List<Extent> extents) {
      int before = wanted.size();
      for (Extent extent : extents) {
        if (referenced.add(extent.getBlock())) {
          totalBytes += extent.getBlockLength();
          if (!stored.containsKey(extent.getBlock())) {
            wanted.add(new Wanted(extent, false));
            wantedBytes += extent.getBlockLength();
          }
        }
      }
      if (wanted.size() == before) {
        return false;
      }
      wanted.add(new Wanted(wanted.removeLast().extent, true));
      return true;
    }

    /** Says where each block is. */
    private void addBlocks() {
      Map<String, Integer> numbers = new LinkedHashMap<>();
      for (long block : referenced) {
        Stored known = stored.get(block);
        Stored at = known == null ? Objects.requireNonNull(packs.written.get(block)) : known;
        int pack = numbers.computeIfAbsent(at.pack, name -> numbers.size());
        tree.addBlocks(at.block.toBuilder().setPack(pack));
      }
      tree.addAllPacks(numbers.keySet());
    }
  }

  /**
   * What the place has of this cluster: what its latest backups name, back to the last one of the
   * same path, and what others packed since: one that broke off, for instance. What is damaged
   * there counts for nothing.
   */
  private Map<Long, Stored> stored(String cluster, String path) throws IOException {
    Map<Long, Stored> stored = new HashMap<>();
    NavigableMap<String, Long> trees = place.list(BackupFiles.TREES);
    NavigableMap<String, Long> packs = place.list(BackupFiles.PACKS);
    String since = BackupFiles.PACKS + "/";
    Set<String> known = new HashSet<>();
    int looked = 0;
    for (Map.Entry<String, Long> file : trees.descendingMap().entrySet()) {
      BackupTree tree;
      try {
        tree = BackupFiles.tree(place, file.getKey(), file.getValue());
      } catch (DamagedBackupException e) {
        continue;
      }
      if (tree.getClusterId().equals(cluster)) {
        for (BackupBlock block : tree.getBlocksList()) {
          String pack = tree.getPacks(block.getPack());
          long end = Integer.toUnsignedLong(block.getOffset()) + block.getLength();
          if (packs.getOrDefault(pack, 0L) >= end) {
            stored.put(block.getBlock(), new Stored(pack, block));
          }
        }
        known.addAll(tree.getPacksList());
        if (tree.getSource().equals(path) || ++looked == TREES_MAX) {
          since += Backups.shortName(file.getKey());
          break;
        }
      }
    }
    for (Map.Entry<String, Long> file : packs.tailMap(since, false).entrySet()) {
      if (known.contains(file.getKey())) {
        continue;
      }
      try {
        BackupPack pack = BackupFiles.pack(place, file.getKey(), file.getValue());
        if (pack.getClusterId().equals(cluster)) {
          pack.getBlocksList()
              .forEach(block -> stored.put(block.getBlock(), new Stored(file.getKey(), block)));
        }
      } catch (DamagedBackupException e) {
        // Its blocks come again.
      }
    }
    return stored;
  }

  /** Puts blocks together, so that many small ones do not make as many files. */
  private final class PackWriter {
    private final Map<Long, Stored> written = new HashMap<>();
    private final BackupPack.Builder pack = BackupPack.newBuilder();
    private byte[] bytes = new byte[0];
    private int length;

    PackWriter(String cluster) {
      pack.setClusterId(cluster);
    }

    void add(long number, byte[] block) throws IOException {
      reserve(block.length);
      System.arraycopy(block, 0, bytes, length, block.length);
      pack.addBlocks(
          BackupBlock.newBuilder()
              .setBlock(number)
              .setOffset(length)
              .setLength(block.length)
              .setCrc(BackupFiles.crc(block, 0, block.length)));
      length += block.length;
      if (length >= settings.packBytes) {
        flush();
      }
    }

    private void reserve(int more) {
      if (length + more > bytes.length) {
        bytes = Arrays.copyOf(bytes, Math.max(length + more, 2 * bytes.length));
      }
    }

    void flush() throws IOException {
      if (pack.getBlocksCount() == 0) {
        return;
      }
      byte[] end = BackupFiles.end(pack.build());
      reserve(end.length);
      System.arraycopy(end, 0, bytes, length, end.length);
      String name = BackupFiles.name(BackupFiles.PACKS, settings.clock.instant(), settings.random);
      place.put(name, bytes, length + end.length);
      pack.getBlocksList().forEach(block -> written.put(block.getBlock(), new Stored(name, block)));
      pack.clearBlocks();
      length = 0;
    }
  }
}

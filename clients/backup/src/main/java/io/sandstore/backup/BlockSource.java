package io.sandstore.backup;

import io.sandstore.client.FrozenTree;
import io.sandstore.client.internal.Attempts;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Decides for each live range whether a backup reuses it or copies it. Thread-safe. */
final class BlockSource {

  /** The decision for one range. */
  sealed interface Decision {}

  /**
   * The repository has the range.
   *
   * @param lostInCluster the repository has the only readable copy
   */
  record Reuse(LiveBlock.Range range, StoredRange stored, boolean lostInCluster)
      implements Decision {}

  /**
   * The range must be written.
   *
   * @param again the repository has a copy that is corrupt or differs from the cluster's
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Copy(LiveBlock.Range range, byte[] bytes, boolean again) implements Decision {}

  /** Neither the cluster nor the repository can supply the range. */
  record Lost() implements Decision {}

  private final FrozenTree tree;
  private final SuspectPacks repository;
  private final ReusableRanges reusable;
  private final Predicate<String> trusted;

  /**
   * @param trusted selects the packs whose ranges are reused, without being read, if their recorded
   *     checksum equals the cluster's
   */
  BlockSource(
      FrozenTree tree,
      SuspectPacks repository,
      ReusableRanges reusable,
      Predicate<String> trusted) {
    this.tree = tree;
    this.repository = repository;
    this.reusable = reusable;
    this.trusted = trusted;
  }

  List<Decision> decide(LiveBlock block) throws IOException {
    long id = block.sample().getBlock();
    List<Decision> decisions = new ArrayList<>();
    List<LiveBlock.Range> toRead = new ArrayList<>();
    boolean lost = false;
    for (LiveBlock.Range range : block.ranges()) {
      StoredRange match = null;
      try {
        match = lost ? null : findByChecksum(block, range);
      } catch (PosixException e) {
        if (e.errno() != Errno.EIO) {
          throw e;
        }
        lost = true;
      }
      if (match != null) {
        decisions.add(new Reuse(range, match, false));
      } else {
        toRead.add(range);
      }
    }
    if (toRead.isEmpty()) {
      return decisions;
    }
    int start = toRead.getFirst().start();
    byte @Nullable [] span = lost ? null : readCluster(block, start, toRead.getLast().end());
    Map<StoredRange, Optional<byte[]>> cache = new HashMap<>();
    for (LiveBlock.Range range : toRead) {
      byte @Nullable [] current = span == null ? null : slice(span, range.start() - start, range);
      decisions.add(decide(id, range, current, cache));
    }
    return decisions;
  }

  private @Nullable StoredRange findByChecksum(LiveBlock block, LiveBlock.Range range)
      throws IOException {
    List<StoredRange> candidates =
        reusable.covering(block.sample().getBlock(), range).stream()
            .filter(stored -> stored.length() == range.length() && trusted.test(stored.pack()))
            .toList();
    if (candidates.isEmpty()) {
      return null;
    }
    int crc = tree.checksum(block.sample(), range.start(), range.length());
    return candidates.stream().filter(stored -> stored.crc() == crc).findFirst().orElse(null);
  }

  private Decision decide(
      long block,
      LiveBlock.Range range,
      byte @Nullable [] current,
      Map<StoredRange, Optional<byte[]>> cache)
      throws IOException {
    List<StoredRange> candidates = reusable.covering(block, range);
    for (StoredRange candidate : candidates) {
      Optional<byte[]> intact = cache.get(candidate);
      if (intact == null) {
        intact = readRepository(candidate);
        cache.put(candidate, intact);
      }
      if (intact.isEmpty()) {
        continue;
      }
      int skipped = range.start() - candidate.start();
      byte[] stored = slice(intact.get(), skipped, range);
      if (current == null || Arrays.equals(stored, current)) {
        StoredRange part =
            new StoredRange(
                block,
                range.start(),
                range.length(),
                candidate.pack(),
                candidate.offset() + skipped,
                BackupFiles.crc(stored, 0, stored.length));
        return new Reuse(range, part, current == null);
      }
    }
    return current == null ? new Lost() : new Copy(range, current, !candidates.isEmpty());
  }

  private static byte[] slice(byte[] bytes, int from, LiveBlock.Range range) {
    return range.length() == bytes.length
        ? bytes
        : Arrays.copyOfRange(bytes, from, from + range.length());
  }

  /** Returns null if the cluster has lost the block. */
  private byte @Nullable [] readCluster(LiveBlock block, int start, int end) throws IOException {
    return Attempts.get(() -> tree.read(block.sample(), start, end - start), Errno.EIO)
        .orElse(null);
  }

  private Optional<byte[]> readRepository(StoredRange range) throws IOException {
    try {
      return Optional.of(repository.read(range));
    } catch (DamagedBackupException e) {
      return Optional.empty();
    }
  }
}

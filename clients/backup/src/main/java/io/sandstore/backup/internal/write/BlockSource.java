package io.sandstore.backup.internal.write;

import io.sandstore.backup.DamagedBackupException;
import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.Bounds;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.backup.internal.format.SuspectPacks;
import io.sandstore.client.TreeReader;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Decides for each live range whether a backup reuses it or copies it. Thread-safe. */
final class BlockSource {

  /** The decision for one range. */
  sealed interface Decision {}

  /**
   * The repository has the range, possibly as a part of a larger one.
   *
   * @param lostInCluster the repository has the only readable copy
   */
  record Reuse(StoredRange stored, boolean lostInCluster) implements Decision {}

  /**
   * The range must be written.
   *
   * @param again the repository has a copy that is suspect or differs from the cluster's
   */
  @SuppressWarnings("ArrayRecordComponent")
  record Copy(LiveBlock.Range range, byte[] bytes, boolean again) implements Decision {}

  /** Neither the cluster nor the repository can supply the range. */
  record Lost() implements Decision {}

  /** With this many small ranges, reading a block is faster than requesting each checksum. */
  private static final int MANY_RANGES = 16;

  private static final int SMALL_RANGE_BYTES = 16 << 10;

  private final TreeReader tree;
  private final SuspectPacks repository;
  private final ReusableRanges reusable;
  private final boolean verify;
  private final boolean salvage;

  /**
   * @param verify compare reused bytes with the cluster's, instead of their checksums
   * @param salvage read the intact chunks of a damaged block, and use the repository's copy of the
   *     rest
   */
  BlockSource(
      TreeReader tree,
      SuspectPacks repository,
      ReusableRanges reusable,
      boolean verify,
      boolean salvage) {
    this.tree = tree;
    this.repository = repository;
    this.reusable = reusable;
    this.verify = verify;
    this.salvage = salvage;
  }

  /**
   * Returns one decision for each of the block's ranges, in their order. Those of a damaged block
   * are merged again first.
   */
  List<Decision> decide(LiveBlock block) throws IOException {
    return new Reading(block).decide();
  }

  /** The work for one block, which reads each stored range and checksum once at most. */
  private final class Reading {
    private final LiveBlock block;
    private final Map<StoredRange, Boolean> matches = new HashMap<>();
    private final Map<StoredRange, Optional<byte[]>> contents = new HashMap<>();
    private boolean lost;

    /** The bytes from the first range to the last, if {@link #clusterChecksum} has read them. */
    private byte @Nullable [] live;

    Reading(LiveBlock block) {
      this.block = block;
    }

    List<Decision> decide() throws IOException {
      List<LiveBlock.Range> ranges = block.ranges();
      List<Decision> decisions = new ArrayList<>(Collections.nCopies(ranges.size(), new Lost()));
      NavigableMap<Integer, List<StoredRange>> toRead = new TreeMap<>();
      for (int i = 0; i < ranges.size(); i++) {
        List<StoredRange> candidates =
            reusable.covering(block.sample().getBlock(), ranges.get(i), salvage);
        StoredRange match = findWithoutReading(candidates);
        if (match == null) {
          toRead.put(i, candidates);
        } else {
          decisions.set(i, new Reuse(match, false));
        }
      }
      if (toRead.isEmpty()) {
        return decisions;
      }
      int start = ranges.get(toRead.firstKey()).start();
      byte @Nullable [] span = readCluster(start, ranges.get(toRead.lastKey()).end());
      if (span == null) {
        return salvage ? decideByChunk() : decisions;
      }
      for (Map.Entry<Integer, List<StoredRange>> open : toRead.entrySet()) {
        LiveBlock.Range range = ranges.get(open.getKey());
        decisions.set(
            open.getKey(),
            compare(range, slice(span, range.start() - start, range), open.getValue()));
      }
      return decisions;
    }

    /** Keeps a corrupt chunk from costing the files in the rest of the block. */
    private List<Decision> decideByChunk() throws IOException {
      IntactChunks chunks = new IntactChunks(tree.withoutRetries(), block);
      block.merge(chunks::contains);
      List<Decision> decisions = new ArrayList<>();
      for (LiveBlock.Range range : block.ranges()) {
        List<StoredRange> candidates = reusable.covering(block.sample().getBlock(), range, true);
        Optional<StoredRange> written = candidates.stream().filter(reusable::isWritten).findFirst();
        if (written.isPresent()) {
          decisions.add(new Reuse(written.get(), false));
        } else if (chunks.contains(range)) {
          decisions.add(compare(range, chunks.copy(range), candidates));
        } else {
          decisions.add(findIntact(candidates));
        }
      }
      return decisions;
    }

    private @Nullable StoredRange findWithoutReading(List<StoredRange> candidates)
        throws IOException {
      for (StoredRange candidate : candidates) {
        if (reusable.isWritten(candidate)
            || (!verify && reusable.isSound(candidate) && hasClusterChecksum(candidate))) {
          return candidate;
        }
      }
      return null;
    }

    /** Block IDs repeat if a cluster's disks are rolled back, so the ID alone is not enough. */
    private boolean hasClusterChecksum(StoredRange stored) throws IOException {
      if (lost || stored.start() + stored.length() > block.sample().getBlockLength()) {
        return false;
      }
      Boolean equal = matches.get(stored);
      if (equal == null) {
        Optional<Integer> crc = clusterChecksum(stored);
        lost = crc.isEmpty();
        equal = crc.equals(Optional.of(stored.crc()));
        matches.put(stored, equal);
      }
      return equal;
    }

    private Optional<Integer> clusterChecksum(StoredRange stored) throws IOException {
      List<LiveBlock.Range> ranges = block.ranges();
      int start = ranges.getFirst().start();
      int length = ranges.getLast().end() - start;
      int offset = stored.start() - start;
      if (ranges.size() < MANY_RANGES
          || length / ranges.size() > SMALL_RANGE_BYTES
          || !Bounds.fits(offset, stored.length(), length)) {
        return Attempts.get(
            () -> tree.checksum(block.sample(), stored.start(), stored.length()), Errno.EIO);
      }
      if (live == null) {
        live = readCluster(start, start + length);
      }
      return Optional.ofNullable(live).map(all -> BackupFiles.crc(all, offset, stored.length()));
    }

    private Decision compare(LiveBlock.Range range, byte[] current, List<StoredRange> candidates)
        throws IOException {
      for (StoredRange candidate : candidates) {
        if (reusable.isSound(candidate)
            && readRepository(candidate)
                .map(stored -> slice(stored, range.start() - candidate.start(), range))
                .filter(stored -> Arrays.equals(stored, current))
                .isPresent()) {
          return new Reuse(candidate, false);
        }
      }
      return new Copy(range, current, !candidates.isEmpty());
    }

    private Decision findIntact(List<StoredRange> candidates) throws IOException {
      for (StoredRange candidate : candidates) {
        if (readRepository(candidate).isPresent()) {
          return new Reuse(candidate, true);
        }
      }
      return new Lost();
    }

    /** Returns null if the cluster cannot read all of these bytes. */
    private byte @Nullable [] readCluster(int start, int end) throws IOException {
      return lost
          ? null
          : Attempts.get(() -> tree.read(block.sample(), start, end - start), Errno.EIO)
              .orElse(null);
    }

    private Optional<byte[]> readRepository(StoredRange range) throws IOException {
      Optional<byte[]> intact = contents.get(range);
      if (intact == null) {
        try {
          intact = Optional.of(repository.read(range));
        } catch (DamagedBackupException e) {
          intact = Optional.empty();
        }
        contents.put(range, intact);
      }
      return intact;
    }
  }

  private static byte[] slice(byte[] bytes, int from, LiveBlock.Range range) {
    return range.length() == bytes.length
        ? bytes
        : Arrays.copyOfRange(bytes, from, from + range.length());
  }
}

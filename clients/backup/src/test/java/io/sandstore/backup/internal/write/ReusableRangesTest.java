package io.sandstore.backup.internal.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.backup.Backup;
import io.sandstore.backup.MemoryPlace;
import io.sandstore.host.jvm.JvmThreads;
import io.sandstore.task.internal.Parallel;
import io.sandstore.wire.BackupFile;
import java.util.List;
import org.junit.jupiter.api.Test;

class ReusableRangesTest {

  private static final int PACKS = 4;
  private static final int RANGES = 32_768;

  private final MemoryPlace place = new MemoryPlace();

  /** Writes full packs whose block IDs are interleaved, so that any pack may have any block. */
  private List<BackupFile> writePacks() throws Exception {
    try (ReusableRanges written = new ReusableRanges(place, "cluster")) {
      PackWriter packs =
          new PackWriter(
              "cluster",
              Backup.PACK_BYTES,
              () -> "packs/" + place.files.size(),
              (name, bytes, length, index) -> {
                place.put(name, bytes, length);
                written.addWrittenPack(name, length, index);
              });
      for (int i = 0; i < PACKS * RANGES; i++) {
        long block = 1 + (long) (i % RANGES) * PACKS + i / RANGES;
        packs.add(block, new LiveBlock.Range(block, 0, 1), new byte[1]);
      }
      return written.packs();
    }
  }

  @Test
  void incrementalBackupReadsIndexesInProportionToTheBytesThatItSeeks() throws Exception {
    List<BackupFile> packs = writePacks();
    try (ReusableRanges reusable = new ReusableRanges(place, "cluster")) {
      reusable.addPacks(place.list("packs"), packs, _ -> false, new Parallel(new JvmThreads(), 1));
      reusable.limitIndexReads();
      long inLastIndex = 101;
      LiveBlock.Range small = new LiveBlock.Range(0, 0, 1);
      assertThat(reusable.covering(inLastIndex, small, false)).isEmpty();
      assertThat(place.reads).as("two for each index").isEqualTo(2 * 2);
      reusable.covering(inLastIndex, new LiveBlock.Range(0, 0, 1 << 20), false);
      assertThat(place.reads).isEqualTo(3 * 2);
      assertThat(reusable.covering(inLastIndex, small, true)).hasSize(1);
    }
  }
}

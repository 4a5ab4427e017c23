package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.fuzz.Seeds;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Segments as they lie on a disk. */
class SegmentFileTest {

  private static final int SEGMENT = 32 << 10;

  /** So many blocks, one after the other, and the next is in another segment. */
  private static final int BLOCKS = 6;

  @TempDir Path directory;

  private SegmentBlockStore open() throws IOException {
    return open(SEGMENT);
  }

  private SegmentBlockStore open(int segmentBytes) throws IOException {
    return new SegmentBlockStore(JvmHost.create(2), new FileDisk(directory), 0, segmentBytes);
  }

  private Path file() {
    return directory.resolve("blocks/00000.segment");
  }

  private static byte[] content(long id) {
    byte[] bytes = new byte[3000];
    new Random(id).nextBytes(bytes);
    return bytes;
  }

  private static void requireAll(BlockStore store) throws IOException {
    for (long id = 1; id <= BLOCKS; id++) {
      try (BufferPool.Lease lease = store.read(id, 0, 3000)) {
        assertThat(lease.buffer()).as("block %d", id).isEqualTo(ByteBuffer.wrap(content(id)));
      }
    }
  }

  private byte[] fullSegment() throws IOException {
    BlockStore store = open();
    for (long id = 1; id <= BLOCKS + 1; id++) {
      ByteBuffer data = ByteBuffer.wrap(content(id));
      store.put(id, data, ChunkSums.of(data, Telemetry.NONE));
    }
    assertThat(directory.resolve("blocks/00001.segment")).exists();
    return Files.readAllBytes(file());
  }

  /** All batches are looked at then. */
  @Test
  void aDamagedFooterOrLabelCostsNoBlock() throws IOException {
    byte[] whole = fullSegment();
    int footer = BLOCKS * SegmentFormat.FOOTER_ENTRY_BYTES + SegmentFormat.LABEL_BYTES;
    Random random = new Random(1);
    for (int at = whole.length - footer; at < whole.length; at++) {
      byte[] damaged = whole.clone();
      damaged[at] ^= (byte) (1 << random.nextInt(8));
      Files.write(file(), damaged);
      requireAll(open());
    }
    for (int at = 0; at < SegmentFormat.LABEL_BYTES; at++) {
      byte[] damaged = whole.clone();
      damaged[at] ^= (byte) (1 << random.nextInt(8));
      Files.write(file(), damaged);
      requireAll(open());
    }
  }

  @Test
  void largeBlocksInNativeMemoryAreIntactAtEveryAlignment() throws IOException {
    List<SegmentBlockStore.Adopted> blocks = new ArrayList<>();
    for (int extra : new int[] {-80, 0, 1, 4016, 4095, 70_000, -200_000, 4096}) {
      byte[] bytes = new byte[(260 << 10) + extra];
      new Random(extra).nextBytes(bytes);
      ByteBuffer data = ByteBuffer.allocateDirect(bytes.length + 7).put(7, bytes).position(7);
      blocks.add(
          new SegmentBlockStore.Adopted(
              blocks.size() + 1, new Payload(data, ChunkSums.of(data, Telemetry.NONE), false)));
    }
    SegmentBlockStore store = open(8 << 20);
    store.adopt(blocks.subList(0, 1)); // It ends with a page.
    store.adopt(blocks);

    BlockStore restarted = open();
    for (SegmentBlockStore.Adopted block : blocks) {
      try (BufferPool.Lease lease = restarted.read(block.id(), 0, block.payload().length())) {
        assertThat(lease.buffer()).isEqualTo(block.payload().data());
      }
    }
  }

  @Test
  void tinyBlocksAreStagedListedAndCleanedInBoundedSteps() throws IOException {
    int blocks = 90_000; // The footer of the first segment takes two pieces.
    SegmentBlockStore store = open(4 << 20);
    for (long id = 1; id <= blocks; id++) {
      store.stage(id, new byte[] {(byte) id});
      store.writeStaged();
      if (id == 5000) {
        assertThat(store.count()).isEqualTo(4096);
        store.delete(1);
      }
    }
    store.force();

    store = open(4 << 20);
    // Without a valid footer, recovery would also find the deleted block.
    assertThat(store.count()).isEqualTo(blocks - 1);
    for (long id = 2; id <= 60_000; id++) {
      store.delete(id);
    }
    int steps = 0;
    for (long moved; (moved = store.clean()) > 0; steps++) {
      assertThat(moved).isLessThan(SegmentSpace.LISTED_BLOCKS + BlockStore.SLICE_BLOCKS);
    }
    assertThat(steps).isEqualTo(3);
    for (long id = 60_001; id <= blocks; id += 7) {
      try (BufferPool.Lease lease = store.read(id, 0, 1)) {
        assertThat(lease.buffer().get()).isEqualTo((byte) id);
      }
    }
  }

  @Test
  void version1OfASegmentIsRead() throws IOException {
    Files.createDirectories(file().getParent());
    Files.write(file(), Seeds.fixture("blocks", "segment-v1"));
    requireAll(open());
  }

  @Test
  void aLaterVersionOfASegmentIsRefused() throws IOException {
    byte[] whole = fullSegment();
    for (int label : new int[] {0, whole.length - SegmentFormat.LABEL_BYTES}) {
      whole[label + 11] = 2;
      CRC32C crc = new CRC32C();
      crc.update(new byte[16]);
      crc.update(whole, label, 12);
      crc.update(whole, label + 16, SegmentFormat.LABEL_BYTES - 16);
      ByteBuffer.wrap(whole).putInt(label + 12, (int) crc.getValue());
    }
    Files.write(file(), whole);
    assertThatThrownBy(this::open)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("version 2");
  }
}

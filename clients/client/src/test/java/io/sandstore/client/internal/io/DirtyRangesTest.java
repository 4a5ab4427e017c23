package io.sandstore.client.internal.io;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.FileRange;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class DirtyRangesTest {

  private static final int FILE_BYTES = 20_000;

  private static FileRange range(long offset, int length) {
    return FileRange.newBuilder().setOffset(offset).setLength(length).build();
  }

  /** Returns the number of bytes that the buffer took. */
  private static int write(DirtyRanges buffer, byte[] data, long offset) {
    ByteBuffer from = ByteBuffer.wrap(data);
    buffer.write(from, offset);
    return from.position();
  }

  @Test
  void randomWritesMatchAByteArray() {
    for (int seed = 0; seed < 200; seed++) {
      compareWithArray(new Random(seed), "seed " + seed);
    }
  }

  private static void compareWithArray(Random random, String seed) {
    byte[] committed = new byte[FILE_BYTES];
    byte[] expected = new byte[FILE_BYTES];
    BitSet dirty = new BitSet();
    long written = 0;
    int longest = 1 << (1 + random.nextInt(12));
    int spread = 1 + random.nextInt(FILE_BYTES - longest) / (1 + random.nextInt(20));
    DirtyRanges buffer = new DirtyRanges(ByteBuffer.allocate(1024));
    for (int step = 0; step < 200; step++) {
      byte[] data = new byte[1 + random.nextInt(longest)];
      random.nextBytes(data);
      int offset = random.nextInt(spread);
      int taken = write(buffer, data, offset);
      System.arraycopy(data, 0, expected, offset, taken);
      dirty.set(offset, offset + taken);
      written += taken;
      assertThat(buffer.bytes()).as(seed).isEqualTo(dirty.cardinality());
      assertThat(buffer.writtenBytes()).as(seed).isEqualTo(written);
      assertThat(buffer.start()).as(seed).isEqualTo(dirty.nextSetBit(0));
      assertThat(buffer.end()).as(seed).isEqualTo(dirty.length());

      int start = random.nextInt(spread);
      int end = start + 1 + random.nextInt(longest);
      byte[] window = Arrays.copyOfRange(committed, start, end);
      buffer.copyTo(ByteBuffer.wrap(window), start);
      assertThat(window).as(seed).isEqualTo(Arrays.copyOfRange(expected, start, end));
      assertThat(buffer.covers(start, end - start))
          .as(seed)
          .isEqualTo(dirty.nextClearBit(start) >= end);

      if (taken < data.length && buffer.memory().capacity() < 8192) {
        buffer.moveTo(ByteBuffer.allocate(2 * buffer.memory().capacity()));
      } else if (taken < data.length || step == 199) {
        commit(buffer, committed);
        assertThat(committed).as(seed).isEqualTo(expected);
        buffer = new DirtyRanges(ByteBuffer.allocate(1024));
        dirty.clear();
        written = 0;
      }
    }
  }

  private static void commit(DirtyRanges buffer, byte[] file) {
    List<FileRange> ranges = buffer.sort();
    ByteBuffer block = buffer.memory().flip();
    long end = -1;
    for (FileRange range : ranges) {
      assertThat(range.getOffset()).as("ranges ascend and do not touch").isGreaterThan(end);
      block.get(file, (int) range.getOffset(), range.getLength());
      end = range.getOffset() + range.getLength();
    }
    assertThat(block.remaining()).isZero();
  }

  @Test
  void overwritesTakeNoSpace() {
    DirtyRanges buffer = new DirtyRanges(ByteBuffer.allocate(4096));
    for (int i = 0; i < 100; i++) {
      assertThat(write(buffer, new byte[4096], 1L << 40)).isEqualTo(4096);
    }
    assertThat(buffer.sort()).containsExactly(range(1L << 40, 4096));
  }

  @Test
  void writesThatAlternateBetweenTwoPlacesFillTheWholeBuffer() {
    DirtyRanges buffer = new DirtyRanges(ByteBuffer.allocate(4096));
    for (int i = 0; i < 2048; i++) {
      assertThat(write(buffer, new byte[1], i) + write(buffer, new byte[1], 9999 - i)).isEqualTo(2);
    }
    assertThat(buffer.sort()).containsExactly(range(0, 2048), range(10_000 - 2048, 2048));
  }

  @Test
  void rangesAreBounded() {
    DirtyRanges buffer = new DirtyRanges(ByteBuffer.allocate(4 << 20));
    for (int i = 0; i < DirtyRanges.RANGES_MAX; i++) {
      assertThat(write(buffer, new byte[1], 2L * i)).isOne();
    }
    assertThat(write(buffer, new byte[1], 1 << 20)).isZero();
    assertThat(buffer.sort()).hasSize(DirtyRanges.RANGES_MAX);
  }
}

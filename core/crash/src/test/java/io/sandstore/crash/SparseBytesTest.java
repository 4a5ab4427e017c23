package io.sandstore.crash;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SparseBytesTest {

  @Test
  void randomOperationsAgreeWithPlainArrays() {
    for (int seed = 0; seed < 60; seed++) {
      Random random = new Random(seed);
      int size = seed % 20 == 0 ? 3 << 20 : 200;
      SparseBytes[] files = {new SparseBytes(), new SparseBytes()};
      byte[][] models = new byte[2][size];
      for (int step = 0; step < 30; step++) {
        int target = random.nextInt(2);
        int at = random.nextInt(size);
        int count = random.nextInt(size - at + 1);
        switch (random.nextInt(6)) {
          case 0 -> {
            files[target].copy(files[1 - target], at, count);
            System.arraycopy(models[1 - target], at, models[target], at, count);
          }
          case 1 -> {
            files[target].clear(at, count);
            Arrays.fill(models[target], at, at + count, (byte) 0);
          }
          case 2 -> {
            files[target] = files[1 - target].duplicate();
            models[target] = models[1 - target].clone();
          }
          default -> {
            byte[] bytes = new byte[count];
            if (count > 0 && random.nextBoolean()) {
              bytes[random.nextInt(count)] = 7;
            }
            ByteBuffer from = ByteBuffer.allocate(count + 1).put((byte) 1).put(bytes).position(1);
            files[target].write(from, at);
            assertThat(from.remaining()).isZero();
            System.arraycopy(bytes, 0, models[target], at, count);
          }
        }
        int start = random.nextInt(size);
        byte[] read = new byte[size - start];
        Arrays.fill(read, (byte) 1);
        files[target].read(ByteBuffer.wrap(read), start, read.length);
        assertThat(Arrays.mismatch(read, 0, read.length, models[target], start, size))
            .as("seed %d, step %d", seed, step)
            .isEqualTo(-1);
      }
    }
  }
}

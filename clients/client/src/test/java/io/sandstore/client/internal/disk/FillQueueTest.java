package io.sandstore.client.internal.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.internal.disk.RangeWrites.Fill;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.JvmHost;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class FillQueueTest {

  private static final int MIB = 1 << 20;

  private final Random random = new Random(1);
  private final byte[] noise = new byte[5 * MIB];
  private final Deque<Fill> expected = new ArrayDeque<>();
  private final FillQueue queue =
      new FillQueue(JvmHost.create(4, Telemetry.NONE, Optional.empty()).clock());

  FillQueueTest() {
    random.nextBytes(noise);
  }

  private Fill add(int length) throws InterruptedException {
    ByteBuffer bytes = ByteBuffer.wrap(noise).slice(random.nextInt(MIB), length);
    Fill fill =
        new Fill(new BlockRange(1, random.nextLong(), 0, length), bytes, 7, _ -> true, true);
    queue.add(fill);
    return fill;
  }

  private void takeOldest() {
    Fill actual = queue.peek().getFirst();
    Fill wanted = expected.removeFirst();
    assertThat(actual.range()).isEqualTo(wanted.range());
    assertThat(actual.bytes().mismatch(wanted.bytes())).isEqualTo(-1);
    queue.remove(1);
  }

  @Test
  void fillsKeepTheirBytesWhileTheRingWrapsAround() throws Exception {
    for (int i = 0; i < 500; i++) {
      expected.add(add(1 + random.nextInt((4 * MIB) >> random.nextInt(3))));
      // A wrap-around wastes less than one fill, and the next one must fit too.
      while (expected.stream().mapToInt(fill -> fill.range().length()).sum() > 23 * MIB) {
        takeOldest();
      }
    }
    while (!expected.isEmpty()) {
      takeOldest();
    }
    assertThat(queue.peek()).isEmpty();
  }

  @Test
  void fullQueueDropsAFillAndOverwritesNone() throws Exception {
    for (int i = 0; i < FillQueue.BYTES_MAX / MIB; i++) {
      expected.add(add(MIB));
    }
    add(1);
    takeOldest();
    expected.add(add(MIB));
    while (!expected.isEmpty()) {
      takeOldest();
    }
    assertThat(queue.peek()).isEmpty();
  }
}

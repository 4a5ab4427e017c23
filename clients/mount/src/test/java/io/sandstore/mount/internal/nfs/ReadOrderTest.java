package io.sandstore.mount.internal.nfs;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class ReadOrderTest {

  private final ReadOrder order = new ReadOrder();
  private final List<String> ran = new CopyOnWriteArrayList<>();

  @Test
  void onlyAContinuationWaitsForTheReadBeforeIt() throws InterruptedException {
    Supplier<ByteBuffer> first = enqueue(1, 0, "first");
    Supplier<ByteBuffer> continuation = enqueue(1, 10, "continuation");
    Thread waiting = Thread.ofPlatform().start(() -> assertThat(continuation.get()).isNotNull());
    while (waiting.isAlive() && waiting.getState() != Thread.State.WAITING) {
      Thread.sleep(1);
    }
    var _ = enqueue(1, 50, "seek").get();
    var _ = enqueue(2, 10, "other file").get();
    var _ = first.get();
    waiting.join();
    assertThat(ran).containsExactly("seek", "other file", "first", "continuation");
  }

  private Supplier<ByteBuffer> enqueue(long inode, long offset, String name) {
    return order.enqueue(
        inode,
        offset,
        10,
        () -> {
          ran.add(name);
          return ByteBuffer.allocate(0);
        });
  }
}

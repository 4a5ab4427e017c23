package io.sandstore.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;

/** The bound on the file data that a process has in flight. */
class BufferPoolTest {

  private final BufferPool pool = new BufferPool(2, 100);

  @Test
  void pagedLeasesShareBuffersAndNeverOverlap() {
    BufferPool paged = BufferPool.paged(2, 640);
    List<BufferPool.Lease> leases = new ArrayList<>();
    for (int i = 0; i < 64; i++) {
      leases.add(paged.take(20));
    }
    assertThat(paged.tryTake(1)).isEmpty();
    leases.forEach(BufferPool.Lease::close);
    leases.clear();

    Random random = new Random(1);
    for (int step = 0; step < 2000; step++) {
      paged
          .tryTake(1 + random.nextInt(300))
          .ifPresentOrElse(leases::add, () -> leases.remove(random.nextInt(leases.size())).close());
      leases.forEach(lease -> lease.buffer().put(0, new byte[lease.buffer().limit()]));
      for (BufferPool.Lease lease : leases) {
        byte[] bytes = new byte[lease.buffer().limit()];
        assertThat(lease.buffer()).isEqualTo(ByteBuffer.wrap(bytes));
        Arrays.fill(bytes, (byte) 1);
        lease.buffer().put(0, bytes);
      }
    }
    leases.forEach(BufferPool.Lease::close);
    assertThat(paged.used()).isZero();
  }

  @Test
  void poolsShareTheSpareBuffersButKeepTheirOwn() {
    BufferPool spare = new BufferPool(1, 64);
    BufferPool one = BufferPool.paged(1, spare);
    BufferPool other = BufferPool.paged(1, spare);
    BufferPool.Lease first = one.take(64);
    assertThat(one.tryTake()).isPresent();
    assertThat(other.tryTake()).isPresent();
    assertThat(other.tryTake()).isEmpty();
    first.close();
    assertThat(other.tryTake()).isPresent();
    assertThat(one.tryTake()).isEmpty();
  }

  @Test
  void aBufferIsEmptyAndAsLongAsAsked() {
    try (BufferPool.Lease lease = pool.take(10)) {
      lease.buffer().put(new byte[10]);
    }
    try (BufferPool.Lease lease = pool.take(7)) {
      assertThat(lease.buffer().position()).isZero();
      assertThat(lease.buffer().limit()).isEqualTo(7);
    }
  }

  @Test
  void moreThanABufferIsRefusedBeforeOneIsTaken() {
    assertThatThrownBy(() -> pool.take(101)).isInstanceOf(IllegalArgumentException.class);
    assertThat(pool.used()).isZero();
    pool.take(100).close();
  }

  /** Else whoever takes one would wait for ever, once there was no memory often enough. */
  @Test
  void whatThereIsNoMemoryForIsNotOnLoan() {
    BufferPool larger = new BufferPool(1, Integer.MAX_VALUE); // than this process may have
    assertThatThrownBy(() -> larger.take(1)).isInstanceOf(OutOfMemoryError.class);
    assertThat(larger.used()).isZero();
  }

  /** Else it would be lent to two at once. */
  @Test
  void whatIsGivenBackTwiceIsBackOnce() {
    BufferPool.Lease first = pool.take(1);
    first.close();
    first.close();
    ByteBuffer one = pool.take(1).buffer();
    ByteBuffer other = pool.take(1).buffer();
    one.put(0, (byte) 1);
    assertThat(other.get(0)).isZero();
    assertThat(pool.used()).isEqualTo(2);
  }

  @Test
  void whoComesWhenAllAreOnLoanGetsTheOneThatIsGivenBack() throws Exception {
    BufferPool.Lease lease = pool.take(1);
    pool.take(1);
    CountDownLatch taken = new CountDownLatch(1);
    Thread waiting =
        Thread.ofPlatform()
            .start(
                () -> {
                  pool.take(1);
                  taken.countDown();
                });
    while (waiting.getState() != Thread.State.WAITING) {
      Thread.onSpinWait();
    }
    assertThat(taken.getCount()).isEqualTo(1);
    lease.close();
    waiting.join();
    assertThat(taken.getCount()).isZero();
    assertThat(pool.used()).isEqualTo(2);
  }
}

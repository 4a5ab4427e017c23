package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(30)
class SerialRequestsTest {

  private final AtomicLong nanos = new AtomicLong();
  private SerialRequests serial = new SerialRequests(nanos::get, Duration.ofHours(1));

  private void serve(int opcode, int caller, boolean large, long tookNanos) {
    long arrived = serial.arrived(opcode, caller, large);
    nanos.addAndGet(tookNanos);
    serial.awaitTurn(arrived, () -> true);
  }

  /** Serves requests on this thread, and one more on the thread that it returns. */
  private Thread secondReaderAfter(int requests, int caller) {
    for (int i = 0; i < requests; i++) {
      serve(i % 2 == 0 ? Fuse.LOOKUP : Fuse.RELEASE, i % 2 == 0 ? caller : 0, false, 1);
    }
    return Thread.ofPlatform().daemon().start(() -> serve(Fuse.LOOKUP, caller, false, 1));
  }

  private static boolean standsBy(Thread reader) throws InterruptedException {
    while (reader.isAlive() && reader.getState() != Thread.State.TIMED_WAITING) {
      Thread.sleep(1);
    }
    return reader.isAlive();
  }

  @ParameterizedTest
  @CsvSource({
    Fuse.LOOKUP + ", 8, false, 1",
    Fuse.LOOKUP + ", 7, false, 1000000",
    Fuse.READ + ", 7, false, 1",
    Fuse.WRITE + ", 7, true, 1"
  })
  void readerStandsByUntilTheSeriesEnds(int opcode, int caller, boolean large, long tookNanos)
      throws Exception {
    Thread second = secondReaderAfter(SerialRequests.SERIES_MIN, 7);
    assertThat(standsBy(second)).isTrue();
    serve(opcode, caller, large, tookNanos);
    assertThat(second.join(Duration.ofSeconds(20))).isTrue();
  }

  @Test
  void shortRunsAndUnknownCallersAreNoSeries() throws Exception {
    assertThat(standsBy(secondReaderAfter(SerialRequests.SERIES_MIN - 2, 7))).isFalse();
    assertThat(standsBy(secondReaderAfter(10 * SerialRequests.SERIES_MIN, 0))).isFalse();
  }

  @Test
  void requestThatNeverEndsReleasesTheOtherReaders() throws Exception {
    serial = new SerialRequests(nanos::get, Duration.ofMillis(1));
    Thread second = secondReaderAfter(SerialRequests.SERIES_MIN, 7);
    assertThat(second.join(Duration.ofSeconds(20))).isTrue();
  }

  @Test
  void pollingEndsWithoutARequest() {
    for (int i = 0; i < SerialRequests.SERIES_MIN; i++) {
      serve(Fuse.LOOKUP, 7, false, 0);
    }
    serial.awaitTurn(0, () -> nanos.addAndGet(1000) < 0);
    assertThat(nanos.get()).isLessThanOrEqualTo(30_000);
  }
}

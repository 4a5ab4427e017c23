package io.sandstore.mount;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(30)
class SerialRequestsTest {

  private final AtomicLong nanos = new AtomicLong();
  private final AtomicBoolean waiting = new AtomicBoolean();
  private SerialRequests serial = serial(Duration.ofHours(1));

  /** Each look at the device takes a microsecond. */
  private SerialRequests serial(Duration check) {
    return new SerialRequests(() -> nanos.addAndGet(1000) > 0 && waiting.get(), nanos::get, check);
  }

  private void serve(int opcode, int caller, boolean large) {
    serial.arrived(opcode, caller, large);
    serial.awaitTurn();
  }

  /** Serves requests on this thread, and one more on the thread that it returns. */
  private Thread secondReaderAfter(int requests, int caller) {
    for (int i = 0; i < requests; i++) {
      serve(i % 2 == 0 ? Fuse.LOOKUP : Fuse.RELEASE, i % 2 == 0 ? caller : 0, false);
    }
    return Thread.ofPlatform().daemon().start(() -> serve(Fuse.LOOKUP, caller, false));
  }

  private static boolean standsBy(Thread reader) throws InterruptedException {
    while (reader.isAlive() && reader.getState() != Thread.State.TIMED_WAITING) {
      Thread.sleep(1);
    }
    return reader.isAlive();
  }

  @ParameterizedTest
  @CsvSource({Fuse.LOOKUP + ", 8, false", Fuse.READ + ", 7, false", Fuse.WRITE + ", 7, true"})
  void readerStandsByUntilTheSeriesEnds(int opcode, int caller, boolean large) throws Exception {
    Thread second = secondReaderAfter(SerialRequests.SERIES_MIN, 7);
    assertThat(standsBy(second)).isTrue();
    serve(Fuse.READ, 7, false);
    assertThat(second.join(Duration.ofMillis(50))).as("after a read that overlaps none").isFalse();
    waiting.set(true);
    serve(opcode, caller, large);
    assertThat(second.join(Duration.ofSeconds(20))).isTrue();
  }

  @Test
  void shortRunsAndUnknownCallersAreNoSeries() throws Exception {
    assertThat(standsBy(secondReaderAfter(SerialRequests.SERIES_MIN - 2, 7))).isFalse();
    assertThat(standsBy(secondReaderAfter(10 * SerialRequests.SERIES_MIN, 0))).isFalse();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void requestThatNeverEndsReleasesTheOtherReaders(boolean anotherWaits) throws Exception {
    serial = serial(Duration.ofMillis(1));
    waiting.set(anotherWaits);
    Thread second = secondReaderAfter(SerialRequests.SERIES_MIN, 7);
    assertThat(second.join(Duration.ofSeconds(20))).isTrue();
  }

  @Test
  void pollingEndsWithoutARequest() {
    for (int i = 0; i < SerialRequests.SERIES_MIN; i++) {
      serve(Fuse.LOOKUP, 7, false);
    }
    nanos.set(0);
    serial.awaitTurn();
    assertThat(nanos.get()).isLessThanOrEqualTo(30_000);
  }
}

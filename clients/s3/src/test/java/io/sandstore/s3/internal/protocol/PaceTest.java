package io.sandstore.s3.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class PaceTest {

  private static final long SECOND = 1_000_000_000;

  @Test
  void whoMovesLessThanAKibibyteASecondForHalfAMinuteIsCutOff() throws Exception {
    Pace slow = new Pace();
    for (int i = 0; i < 30; i++) {
      slow.add(SECOND, 100);
    }
    assertThatThrownBy(() -> slow.add(SECOND, 100))
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.error()).isEqualTo(S3Error.REQUEST_TIMEOUT));
    Pace steady = new Pace();
    for (int i = 0; i < 3600; i++) {
      steady.add(SECOND, 1024);
    }
  }
}

package io.sandstore.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Errno;
import org.junit.jupiter.api.Test;

class PosixExceptionTest {

  @Test
  void stackTraceStartsAtTheCallerUnlessItIsOmitted() {
    PosixException traced = new PosixException(Errno.ENOENT, "missing");
    PosixException untraced = PosixException.withoutTrace(traced.fault());

    assertThat(traced.getStackTrace()[0].getClassName()).isEqualTo(getClass().getName());
    assertThat(untraced.getStackTrace()).isEmpty();
    assertThat(untraced.fault()).isEqualTo(traced.fault());
  }
}

package io.sandstore.experiment;

import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatNoException;

import org.junit.jupiter.api.Test;

class PodsTest {

  private static final String SOCKETS = "local sockets";

  @Test
  void runFailsIfItsTransportChangedWithoutBeingAskedTo() {
    assertThatIOException()
        .isThrownBy(
            () ->
                Pods.requireSameTransport(SOCKETS, "TLS, because the cluster has several machines"))
        .withMessageContaining("several machines; the experiment started with local sockets");
    assertThatNoException()
        .isThrownBy(
            () -> Pods.requireSameTransport(SOCKETS, "TLS, because SANDSTORE_SOCKET_DIR is off"));
  }
}

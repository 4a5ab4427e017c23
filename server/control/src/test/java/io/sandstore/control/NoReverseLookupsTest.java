package io.sandstore.control;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import java.net.InetAddress;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class NoReverseLookupsTest {

  private static String nameOfLoopback() {
    return InetAddress.ofLiteral("127.0.0.1").getHostName();
  }

  @Test
  void tasksOfTheExecutorGetTheAddressInsteadOfItsName() {
    assumeFalse(nameOfLoopback().equals("127.0.0.1"), "127.0.0.1 has no name on this machine");
    assertThat(
            CompletableFuture.supplyAsync(
                NoReverseLookupsTest::nameOfLoopback, NoReverseLookups.in(Runnable::run)))
        .isCompletedWithValue("127.0.0.1");
  }
}

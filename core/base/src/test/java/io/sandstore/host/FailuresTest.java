package io.sandstore.host;

import static io.sandstore.host.Failures.describe;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.ConnectException;
import java.net.UnknownHostException;
import java.nio.channels.ClosedChannelException;
import java.nio.file.NoSuchFileException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class FailuresTest {

  @Test
  void explicitMessageIsKept() {
    assertThat(describe(new IOException("disk full", new TimeoutException())))
        .isEqualTo("disk full");
    assertThat(describe(new NoSuchFileException("a", null, "was removed")))
        .isEqualTo("a: was removed");
  }

  @Test
  void wrapperIsDescribedByItsCause() {
    assertThat(describe(new ExecutionException(new TimeoutException()))).isEqualTo("timed out");
  }

  @Test
  void missingMessageIsReplacedByPlainWords() {
    assertThat(describe(new ClosedChannelException())).isEqualTo("closed channel");
    assertThat(describe(new ConnectException())).isEqualTo("cannot connect");
    assertThat(describe(null)).isEqualTo("unknown error");
  }

  @Test
  void barePathOrHostGetsAReason() {
    assertThat(describe(new NoSuchFileException("mnt"))).isEqualTo("mnt: no such file");
    assertThat(describe(new UnknownHostException("node-1"))).isEqualTo("node-1: unknown host");
  }

  @Test
  void uncheckedExceptionIsNamedWhetherWrappedOrNot() {
    String expected = "internal error: java.lang.NullPointerException";
    assertThat(describe(new NullPointerException())).isEqualTo(expected);
    assertThat(describe(new IOException(new ExecutionException(new NullPointerException()))))
        .isEqualTo(expected);
    assertThat(describe(new IllegalStateException("cannot list", new NoSuchFileException("a"))))
        .isEqualTo(
            "internal error: java.lang.IllegalStateException: cannot list,"
                + " caused by java.nio.file.NoSuchFileException: a");
  }

  @Test
  void invalidArgumentIsInternalOnlyWithoutAMessage() {
    assertThat(describe(new IllegalArgumentException("size is -1"))).isEqualTo("size is -1");
    assertThat(describe(new IllegalArgumentException()))
        .isEqualTo("internal error: java.lang.IllegalArgumentException");
  }

  @Test
  void cyclicCausesAndHugeMessagesGiveABoundedText() {
    RuntimeException first = new RuntimeException();
    first.initCause(new RuntimeException(null, first));
    assertThat(describe(first)).startsWith("internal error: java.lang.RuntimeException");
    assertThat(describe(new IllegalStateException("x".repeat(100_000)))).hasSizeLessThan(1000);
  }
}

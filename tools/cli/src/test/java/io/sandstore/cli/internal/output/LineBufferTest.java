package io.sandstore.cli.internal.output;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;

class LineBufferTest {
  private final ByteArrayOutputStream written = new ByteArrayOutputStream();
  private final PrintStream out = new EscapingPrintStream(written, UTF_8);

  @Test
  void linesAreEscapedUnlessTheyEndWithNul() {
    try (LineBuffer lines = new LineBuffer(out)) {
      lines.println("a\nb");
      lines.print0("c\nd");
      assertThat(written.size()).isZero();
    }
    assertThat(written.toString(UTF_8)).isEqualTo("a\\nb\nc\nd\0");
  }

  @Test
  void closedOutputIsReportedWhenTheBufferIsFull() {
    out.close();
    try (LineBuffer lines = new LineBuffer(out)) {
      assertThat(lines.flushIfDue()).isTrue();
      lines.println("x".repeat(32 << 10));
      assertThat(lines.flushIfDue()).isFalse();
    }
  }
}

package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
@Tag("integration")
class FailoverCommandTest {

  @Test
  void whatEachRoleCostsIsShown() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream before = System.out;
    System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
    try {
      String port = Integer.toString(29_000 + (int) (ProcessHandle.current().pid() % 180) * 4);
      assertThat(Main.commandLine().execute("failover", "--times", "1", "--port", port)).isZero();
    } finally {
      System.setOut(before);
    }
    assertThat(out.toString(StandardCharsets.UTF_8).lines())
        .hasSize(3)
        .anyMatch(line -> line.matches("FOLLOWER +1 +[0-9]+\\.[0-9]{2}, .* s"))
        .anyMatch(line -> line.matches("PRIMARY +1 +[0-9]+\\.[0-9]{2}, .* s"));
  }
}

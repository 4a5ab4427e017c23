package io.sandstore.cli.internal.connection;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.cli.CommandLines;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

class LocationTest {
  @Test
  void everyFormNamesTheSamePath() {
    for (String text :
        List.of("a b/c+", "//a b//c+/", "sand:/a b/c+", "sand:///a b/c+", "SAND://h:1/a%20b/c+")) {
      assertThat(Location.parse(text).path()).as(text).isEqualTo("/a b/c+");
    }
    assertThat(Location.parse("sand://h:1,[::1]:2/").seeds()).containsExactly("h:1", "[::1]:2");
    assertThat(Location.parse("sand:100%").path()).isEqualTo("/sand:100%");
    assertThat(Location.withScheme("sand:100%").path()).isEqualTo("/100%");
  }

  @Test
  void urlSelectsTheClusterOfEveryKindOfArgument() {
    for (String words :
        List.of(
            "sync d URL",
            "ls /a URL",
            "put f URL",
            "snapshot create URL s",
            "touch -r URL /f",
            "user add u --tree URL=user",
            "ls -t sand://h:1/",
            "cp -t h:1 URL URL")) {
      String[] args = words.replace("URL", "sand://h:1/x").split(" ", -1);
      FileCommand command =
          CommandLines.of(args).parseArgs(args).asCommandLineList().getLast().getCommand();
      assertThat(command.target.seeds()).as(words).isEqualTo("h:1");
    }
  }

  @Test
  void malformedOrContradictoryLocationIsAUsageError() {
    assertUsageError("ls -lt /data", "invalid address '/data' in --target");
    assertUsageError("status -t 127.0.0.1:70000,127.0.0.1", "invalid address '127.0.0.1:70000'");
    assertUsageError("mcp -t http://127.0.0.1:1", "invalid address");
    assertUsageError("ls sand://data/x", "or sand:/path");
    assertUsageError("sync --delete d sand://127.0.0.1:1", "path is empty");
    assertUsageError("ls sand://127.0.0.1:1/100%", "%25");
    assertUsageError("cp sand://127.0.0.1:1/a sand://127.0.0.1:2/a", "one cluster");
    assertUsageError("rm -t 127.0.0.1:2 sand://127.0.0.1:1/a", "one cluster");
    assertUsageError("mkdir -t 127.0.0.1:1 -p s3://bucket/a", "s3:// is not supported");
    assertUsageError("sync sand://127.0.0.1:1/a s3://bucket/a", "expected a local path");
    assertUsageError("get /a sand://127.0.0.1:1/a", "expected a local path");
  }

  @Test
  void syncRejectsAHostWithoutAPortAndNamesTheFormOfAPath() {
    for (String host :
        List.of("data", "localhost", "127.0.0.1", "[::1]", "node.example", "node:")) {
      assertThatThrownBy(() -> seeds("sync d sand://" + host + "/x"))
          .hasMessageContaining("or sand:/path");
    }
  }

  @Test
  void malformedAddressBesideValidOnesIsSkippedWithOneWarning() {
    Seeds seeds = new Seeds();
    seeds.seeds = " h:1, ,h:70000,h:2,";
    ByteArrayOutputStream errors = new ByteArrayOutputStream();
    PrintStream original = System.err;
    System.setErr(new PrintStream(errors, true, StandardCharsets.UTF_8));
    try {
      assertThat(List.of(seeds.text(), seeds.text())).containsOnly("h:1,h:2");
    } finally {
      System.setErr(original);
    }
    assertThat(errors.toString(StandardCharsets.UTF_8)).containsOnlyOnce("'h:70000'");
  }

  @Test
  void targetOfASymbolicLinkSelectsNoCluster() {
    assertThat(seeds("ln -s -t h:1 sand://other:1/x /link")).isEqualTo("h:1");
    assertThat(seeds("ln -s sand://other/100% sand://h:1/link")).isEqualTo("h:1");
    assertThat(seeds("ln sand://h:1/x /link")).isEqualTo("h:1");
  }

  private static String seeds(String words) {
    String[] args = words.split(" ", -1);
    FileCommand command =
        CommandLines.of(args).parseArgs(args).asCommandLineList().getLast().getCommand();
    return command.target.seeds();
  }

  private static void assertUsageError(String words, String message) {
    String[] args = words.split(" ", -1);
    StringWriter errors = new StringWriter();
    CommandLine line = CommandLines.of(args).setErr(new PrintWriter(errors));
    assertThat(line.execute(args)).as(words).isEqualTo(64);
    assertThat(errors.toString()).contains(message);
  }
}

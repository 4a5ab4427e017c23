package io.sandstore.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.bench.BenchResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RatiosCommandTest {

  @TempDir Path directory;

  private CommandRun ratios(String... lines) throws IOException {
    Path csv = Files.writeString(directory.resolve("runs.csv"), String.join("\r\n", lines));
    return CommandRun.of("ratios", csv.toString(), "--of", "a", "--over", "b");
  }

  private static String row(String label) {
    return "read,1,4096,1,1,1,1,10,0," + label + ",1,10,0,1,0,50,disk";
  }

  @Test
  void fileThatASpreadsheetSavedIsRead() throws IOException {
    CommandRun run = ratios((char) 0xfeff + BenchResult.CSV_HEADER, row("a"), row("b"), "", "");
    assertThat(run.code()).as(run.err()).isZero();
  }

  @Test
  void shortRowFailsLikeAWrongHeader() throws IOException {
    assertThat(ratios(BenchResult.CSV_HEADER, "read,1").code())
        .isNotZero()
        .isEqualTo(ratios("other").code());
  }
}

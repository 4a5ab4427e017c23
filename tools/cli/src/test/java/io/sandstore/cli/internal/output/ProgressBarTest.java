package io.sandstore.cli.internal.output;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** What logs get to see; a test has no terminal. */
class ProgressBarTest {

  private final ByteArrayOutputStream out = new ByteArrayOutputStream();

  private ProgressBar bar(long bytes, long files) {
    return new ProgressBar(new PrintStream(out, true, StandardCharsets.UTF_8), "put")
        .of(bytes, files);
  }

  private List<String> lines() {
    return out.toString(StandardCharsets.UTF_8).lines().toList();
  }

  @Test
  void theLastLineHasAllFiles() {
    try (ProgressBar bar = bar(1000, 1)) {
      bar.bytes(1000);
      bar.file();
    }
    assertThat(lines().getLast()).contains("100 %", "1/1 files");
  }

  @Test
  void thereIsALineForEachTenthAndNoMore() {
    try (ProgressBar bar = bar(1000, 1)) {
      for (int i = 0; i < 1000; i++) {
        bar.bytes(1);
      }
      bar.file();
    }
    assertThat(lines()).hasSize(10);
  }

  @Test
  void whatBreaksOffSaysHowFarItCame() {
    try (ProgressBar bar = bar(1000, 2)) {
      bar.bytes(250);
    }
    assertThat(lines().getLast()).contains("25 %", "0/2 files");
  }

  @Test
  void barThatNeverLearnsItsTotalsPrintsNothing() {
    new ProgressBar(new PrintStream(out, true, StandardCharsets.UTF_8), "backup").close();
    assertThat(out.size()).isZero();
  }

  private List<Integer> percentages() {
    return Pattern.compile("(\\d+) %")
        .matcher(out.toString(StandardCharsets.UTF_8))
        .results()
        .map(match -> Integer.valueOf(match.group(1)))
        .toList();
  }

  @Test
  void slowThreadDoesNotPrintAnOlderLineAfterANewerOne() throws InterruptedException {
    Semaphore printing = new Semaphore(0);
    Semaphore resume = new Semaphore(0);
    AtomicBoolean first = new AtomicBoolean(true);
    PrintStream slow =
        new PrintStream(out, true, StandardCharsets.UTF_8) {
          @Override
          public void println(String line) {
            if (first.getAndSet(false)) {
              printing.release();
              resume.acquireUninterruptibly();
            }
            super.println(line);
          }
        };
    try (ProgressBar bar = new ProgressBar(slow, "import").of(1000, 2)) {
      Thread thread = Thread.ofVirtual().start(() -> bar.bytes(100));
      printing.acquire();
      bar.bytes(400);
      resume.release();
      thread.join();
    }
    assertThat(percentages()).contains(10, 50).isSorted();
  }

  @Test
  void growingTotalsDoNotLowerThePercentage() {
    try (ProgressBar bar = bar(100, 1)) {
      bar.provisional(true);
      bar.bytes(100);
      bar.grows(900, 1);
      bar.provisional(false);
      bar.bytes(400);
      bar.grows(1000, 1);
      bar.bytes(100);
    }
    assertThat(percentages()).containsExactly(50, 50);
    assertThat(lines().getLast()).contains("]  50 %  600 B  0/3 files");
  }

  @Test
  void unfinishedCopyIsNotRoundedUpToComplete() {
    try (ProgressBar bar = bar(1000, 1)) {
      bar.bytes(999);
    }
    assertThat(percentages()).containsOnly(99);
  }
}

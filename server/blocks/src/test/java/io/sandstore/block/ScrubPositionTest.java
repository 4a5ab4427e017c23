package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScrubPositionTest {

  private static final ScrubPosition POSITION = new ScrubPosition(7, 2000, 1000);

  /** {@link #POSITION} as release 0.3.0 writes it. */
  private static final byte[] VERSION_1 =
      HexFormat.of()
          .parseHex(
              "53414e445343524200000001000000000000000700000000000007d000000000000003e8fd0b593f");

  @TempDir Path directory;

  private Optional<ScrubPosition> load(byte[] bytes) throws IOException {
    Files.write(directory.resolve("scrub"), bytes);
    return ScrubPosition.load(new FileDisk(directory));
  }

  @Test
  void version1IsReadAndWritten() throws IOException {
    POSITION.save(new FileDisk(directory));
    assertThat(directory.resolve("scrub")).hasBinaryContent(VERSION_1);
    assertThat(load(VERSION_1)).contains(POSITION);
  }

  @Test
  void aCorruptOrTruncatedFileIsIgnored() throws IOException {
    for (int i = 0; i < VERSION_1.length; i++) {
      byte[] corrupt = VERSION_1.clone();
      corrupt[i]++;
      assertThat(load(corrupt)).isEmpty();
      assertThat(load(Arrays.copyOf(VERSION_1, i))).isEmpty();
    }
  }
}

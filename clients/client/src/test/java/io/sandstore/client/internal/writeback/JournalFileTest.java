package io.sandstore.client.internal.writeback;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sandstore.host.jvm.FileDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class JournalFileTest {

  /** Four creates, of "1" to "4". The first is settled, the second renamed, the third rescued. */
  private static final Path FIXTURE = Path.of("src/test/resources/formats/write-back-journal-v1");

  @TempDir Path directory;

  private JournalContents read(byte[] bytes) throws IOException {
    Files.write(directory.resolve(JournalFile.NAME), bytes);
    return new JournalFile(new FileDisk(directory)).read();
  }

  @Test
  void version1IsRead() throws IOException {
    JournalContents contents = read(Files.readAllBytes(FIXTURE));
    assertThat(contents.header().getRow()).isEqualTo(7);
    assertThat(contents.pending())
        .extracting(entry -> entry.getStep().getCreate().getLocation().getPath())
        .containsExactly("2.conflict-00000102", "4");
  }

  @Test
  void everyTruncationLeavesAPrefix() throws IOException {
    byte[] all = Files.readAllBytes(FIXTURE);
    List<Long> numbers = new ArrayList<>();
    for (int length = 0; length <= all.length; length++) {
      JournalContents contents = read(Arrays.copyOf(all, length));
      assertThat(contents.corrupt()).isFalse();
      numbers.add(contents.lastNumber());
    }
    assertThat(numbers).isSorted().contains(0L, 1L, 2L, 3L, 4L);
  }

  @Test
  void everyChangedByteIsDetected() throws IOException {
    for (int at = 0; at < Files.size(FIXTURE); at++) {
      byte[] changed = Files.readAllBytes(FIXTURE);
      changed[at] ^= 4;
      if (at >= 8 && at < 12) {
        assertThatThrownBy(() -> read(changed)).hasMessageContaining("format version");
      } else {
        assertThat(read(changed).corrupt()).as("byte %d", at).isTrue();
      }
    }
  }
}

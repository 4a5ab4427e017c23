package io.sandstore.backup.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ScratchTableTest {

  @TempDir Path directory;

  @Test
  void rowsSurviveTheMoveToDiskAndLeaveNoFile() throws IOException {
    int keys = 60_000;
    try (ScratchTable table = new ScratchTable(1, directory)) {
      for (int i = 0; i < 2 * keys; i++) {
        table.set(table.add(-(i % keys), i % 2), 0, i);
      }
      assertThat(directory).isEmptyDirectory();
      for (int i = 0; i < keys; i++) {
        long first = table.find(-i, i % 2);
        long second = table.next(first);
        assertThat(table.get(first, 0) + table.get(second, 0)).isEqualTo(2L * i + keys);
        assertThat(table.next(second)).isEqualTo(ScratchTable.NONE);
        assertThat(table.find(-i, 1 - i % 2)).isEqualTo(ScratchTable.NONE);
      }
    }
  }

  @Test
  void onlyATableAboveOneMebibyteNeedsTheDirectoryAndItsErrorNamesTmpdir() throws IOException {
    try (ScratchTable table = new ScratchTable(2, directory.resolve("missing"))) {
      for (int i = 0; i < 24_576; i++) {
        table.add(i, 0);
      }
      assertThatThrownBy(() -> table.add(-1, 0))
          .isInstanceOf(FileSystemException.class)
          .hasMessageContaining("TMPDIR");
    }
  }
}

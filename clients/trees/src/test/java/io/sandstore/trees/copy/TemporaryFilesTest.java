package io.sandstore.trees.copy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TemporaryFilesTest {

  @TempDir Path directory;

  private final TemporaryFiles temporaries = new TemporaryFiles();

  private Path create(String name) throws IOException {
    Path file = directory.resolve(name);
    return temporaries.create(name, () -> Files.createFile(file), () -> Files.delete(file));
  }

  @Test
  void cleanupRemovesUnfinishedFilesAndRejectsNewOnes() throws IOException {
    Path finished = create("finished");
    temporaries.forget("finished");
    Path unfinished = create("unfinished");
    temporaries.removeAll(_ -> {});
    assertThatThrownBy(() -> create("late")).hasMessageContaining("interrupted");
    assertThat(finished).exists();
    assertThat(unfinished).doesNotExist();
    assertThat(directory.resolve("late")).doesNotExist();
  }
}

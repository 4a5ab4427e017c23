package io.sandstore.cli.internal.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.trees.copy.CopyEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DemoCommandTest {

  @Test
  void corruptCopyIsReportedWithItsOffset(@TempDir Path tree, @TempDir Path copy)
      throws IOException {
    Files.writeString(tree.resolve("file"), "abcdef");
    Files.writeString(copy.resolve("file"), "abcXef");
    DemoCommand demo = new DemoCommand();
    demo.tree = tree;
    CopyEntry item = DemoTree.of(tree).files().getFirst();

    assertThat(demo.difference(item, tree)).isEmpty();
    assertThat(demo.difference(item, copy)).isEqualTo("differs at byte 3");
  }
}

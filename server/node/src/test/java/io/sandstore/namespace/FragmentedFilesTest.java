package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class FragmentedFilesTest {
  @Test
  void keepsEachFileOnceInOrderUpToItsBound() {
    FragmentedFiles files = new FragmentedFiles();
    files.add(7);
    LongStream.rangeClosed(0, FragmentedFiles.FILES_MAX).forEach(files::add);

    assertThat(files.take(2)).containsExactly(7L, 0L);
    assertThat(files.take(Integer.MAX_VALUE)).hasSize(FragmentedFiles.FILES_MAX - 2);
    assertThat(files.take(1)).isEmpty();
  }
}

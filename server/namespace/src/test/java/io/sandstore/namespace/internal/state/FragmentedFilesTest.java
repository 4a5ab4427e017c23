package io.sandstore.namespace.internal.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class FragmentedFilesTest {
  @Test
  void keepsEachFileOnceInOrderUpToItsBound() {
    FragmentedFiles files = new FragmentedFiles();
    LongStream.rangeClosed(0, FragmentedFiles.FILES_MAX).forEach(files::add);
    files.add(1);

    assertThat(files.take(2)).containsExactly(1L, 2L);
    assertThat(files.take(Integer.MAX_VALUE)).hasSize(FragmentedFiles.FILES_MAX - 2);
    assertThat(files.take(1)).isEmpty();
  }
}

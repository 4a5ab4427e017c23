package io.sandstore.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DirectReadsTest {

  @TempDir Path directory;

  /** A missing file fails when it is opened, and a directory when it is read. */
  @ParameterizedTest
  @ValueSource(strings = {"missing", "."})
  void readsUseThePageCacheIfDirectIoIsRejected(String rejected) throws IOException {
    Files.write(directory.resolve("file"), new byte[] {1, 2, 3});
    DirectReads reads =
        new DirectReads(Files.getFileStore(directory), Optional.of(StandardOpenOption.READ));
    try (DiskFile file =
        reads.open(directory.resolve(rejected), new FileDisk(directory).open("file", false))) {
      ByteBuffer bytes = ByteBuffer.allocate(2);
      file.readFully(bytes, 1);
      assertThat(bytes.array()).containsExactly(2, 3);
    }
  }
}

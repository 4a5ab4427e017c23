package io.sandstore.host.jvm;

import java.nio.ByteBuffer;
import io.sandstore.host.DiskFile;
import java.nio.file.Files;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.ValueSource;
import static org.assertj.core.api.Assertions.assertThat;

class DirectReadsTest {

  @TempDir Path directory;

  /** A missing file fails when it is opened, and a directory when it is read. */
  @ParameterizedTest
  @ValueSource(strings = {"missing", "."})
  void readsUseThePageCacheIfDirectIoIsRejected(String rejected) throws IOException {
    Files.write(directory.resolve("file"), new byte[] {1, 2, 3});
    DirectReads reads = new DirectReads(Files.getFileStore(directory), Optional.of(StandardOpenOption.READ));
    try (DiskFile file = reads.open(directory.resolve(rejected), new FileDisk(directory).open("file", false))) {
      ByteBuffer bytes = ByteBuffer.allocate(2);
      file.readFully(bytes, 1);
      assertThat(bytes.array()).containsExactly(2, 3);
    }
  }
}

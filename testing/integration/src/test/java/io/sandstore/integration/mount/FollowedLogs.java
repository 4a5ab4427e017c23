package io.sandstore.integration.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.integration.TestCluster;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CyclicBarrier;
import java.util.stream.Stream;

/** Files that each have one thread that appends a record while another reads the previous one. */
final class FollowedLogs {

  /** Large enough to occupy a request buffer, and not a multiple of the page size. */
  private static final int RECORD_BYTES = 20_000;

  private FollowedLogs() {}

  /**
   * Creates the directory and its files, and verifies every byte.
   *
   * @param options for the writers
   */
  static void run(Path directory, int files, int records, OpenOption... options) throws Exception {
    Files.createDirectory(directory);
    for (int i = 0; i < files; i++) {
      Files.createFile(directory.resolve("log" + i));
    }
    byte[] content = TestCluster.content(files, records * RECORD_BYTES);
    List<CyclicBarrier> written = Stream.generate(() -> new CyclicBarrier(2)).limit(files).toList();
    Concurrently.run(
        2 * files,
        index -> {
          Path path = directory.resolve("log" + index / 2);
          boolean writes = index % 2 == 0;
          try (FileChannel file =
              writes ? FileChannel.open(path, options) : FileChannel.open(path)) {
            for (int at = 0; at < content.length; at += RECORD_BYTES) {
              ByteBuffer record = ByteBuffer.wrap(content, at, RECORD_BYTES);
              if (writes) {
                assertThat(file.write(record)).isEqualTo(RECORD_BYTES);
              }
              written.get(index / 2).await();
              if (!writes) {
                assertThat(readRecord(file)).as("%s at %d", path, at).isEqualTo(record);
              }
            }
            assertThat(file.size()).isEqualTo(content.length);
          }
        });
  }

  private static ByteBuffer readRecord(FileChannel file) throws IOException {
    ByteBuffer record = ByteBuffer.allocate(RECORD_BYTES);
    file.read(record);
    return record.flip();
  }
}

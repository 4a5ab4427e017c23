package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.sandstore.host.ChunkSums;
import io.sandstore.host.Telemetry;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ColdSegmentReadTest {
  private static final int BYTES = 110_000;

  @TempDir Path directory;

  /** Counts only this thread, on which a store without I/O threads reads. */
  private static long bytesReadFromDevices() throws IOException {
    return Files.readAllLines(Path.of("/proc/thread-self/io")).stream()
        .filter(line -> line.startsWith("read_bytes"))
        .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
        .sum();
  }

  private static void read(BlockStore store, long id, boolean verified) throws IOException {
    if (verified) {
      store.read(id, 0, BYTES).close();
      return;
    }
    try (BlockStore.Chunks chunks = store.find(id, 0, BYTES)) {
      assertThat(chunks.region().read().remaining()).isEqualTo(BYTES);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deviceDoesNotReadTheNeighborsOfABlock(boolean verified) throws Exception {
    assumeThat(Files.getFileStore(directory).type()).isIn("ext4", "xfs");
    BlockStore store =
        new SegmentBlockStore(JvmHost.create(2), new FileDisk(directory), 0, 32 << 20);
    for (long id = 1; id <= 200; id++) {
      ByteBuffer data = ByteBuffer.allocate(BYTES);
      store.copy(id, data, ChunkSums.of(data, Telemetry.NONE));
    }
    store.force();
    read(store, 1, verified); // Loads the classes.
    String segment = "if=" + directory.resolve(SegmentWriter.path(0));
    assertThat(new ProcessBuilder("dd", segment, "iflag=nocache", "count=0").start().waitFor())
        .isZero();

    long before = bytesReadFromDevices();
    for (long id = 200; id > 0; id -= 10) {
      read(store, id, verified);
    }

    assertThat(bytesReadFromDevices() - before).isBetween(10L * BYTES, 25L * BYTES);
  }
}

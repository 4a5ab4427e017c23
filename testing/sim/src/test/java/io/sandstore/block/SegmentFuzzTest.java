package io.sandstore.block;

import com.code_intelligence.jazzer.junit.FuzzTest;
import io.sandstore.fuzz.Seeds;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** A segment with anything in it is read, in part or whole, or refused. */
@Tag("slow")
class SegmentFuzzTest {

  private static final Host HOST = JvmHost.create(4);

  @TempDir Path directory;

  static Stream<Arguments> segments() throws IOException {
    return Seeds.mutated(Seeds.fixture("blocks", "segment-v1"));
  }

  @MethodSource("segments")
  @FuzzTest
  void segment(byte[] data) throws IOException {
    Path file = directory.resolve("blocks/00000.segment");
    Files.createDirectories(file.getParent());
    Files.write(file, data);
    try {
      BlockStore store = new SegmentBlockStore(HOST, new FileDisk(directory), 0, 32 << 10);
      for (long id = 1; id <= 7; id++) {
        store.verify(id);
      }
    } catch (IOException refused) {
      // As it should be.
    }
  }
}

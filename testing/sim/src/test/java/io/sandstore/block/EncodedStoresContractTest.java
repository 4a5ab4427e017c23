package io.sandstore.block;

import static io.sandstore.block.Encodings.zstd;

import io.sandstore.crash.CrashDisk;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.io.TempDir;

/** Runs the contract of a store on every store with a codec. */
class EncodedStoresContractTest {

  private static final Host HOST = JvmHost.create(2);

  @TempDir Path directory;

  abstract static class WithText extends BlockStoreContract {
    @Override
    byte[] block(long seed, int size) {
      return Encodings.mixed(seed, size);
    }
  }

  @Nested
  class InFiles extends WithText {
    @Override
    BlockStore empty() throws IOException {
      return new FileBlockStore(HOST, new FileDisk(directory), 0, zstd(1));
    }
  }

  @Nested
  class InSegments extends WithText {
    @Override
    BlockStore empty() throws IOException {
      return new SegmentBlockStore(HOST, new FileDisk(directory), 0, 1 << 20, zstd(1));
    }
  }

  @Nested
  class InAMedium extends WithText {
    @Override
    BlockStore empty() throws IOException {
      return new MediumBlockStore(HOST, new CrashDisk(), 0, new MapMedium(), zstd(1));
    }
  }
}

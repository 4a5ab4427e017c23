package io.sandstore.block;

import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/** Blocks in segments on a real disk, as every store. */
class SegmentContractTest extends BlockStoreContract {

  @TempDir Path directory;

  @Override
  BlockStore empty() throws IOException {
    return new SegmentBlockStore(JvmHost.create(2), new FileDisk(directory), 0, 1 << 20);
  }
}

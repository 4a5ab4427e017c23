package io.sandstore.block;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.host.jvm.FileDisk;
import io.sandstore.host.jvm.JvmHost;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.LongPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Blocks in files on a real disk, as every store. */
class FileBlockStoreContractTest extends BlockStoreContract {

  @TempDir Path directory;

  @Override
  BlockStore empty() throws IOException {
    return new FileBlockStore(JvmHost.create(2), new FileDisk(directory), 0);
  }

  @Test
  void whoLooksAtAllBlocksAfterAStartIsToldWhichWereThere() throws IOException {
    put(0x300, new byte[] {1});
    put(7, new byte[] {2});
    BlockStore again = empty();
    assertThat(again.count()).isEqualTo(2);
    LongPredicate found = again.takeFound();
    assertThat(found.test(7)).isTrue();
    assertThat(found.test(0x300)).isTrue();
    assertThat(found.test(8)).isFalse();
    assertThat(again.takeFound().test(7)).as("for a later look the disk is asked").isFalse();
  }
}

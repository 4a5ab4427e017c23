package io.sandstore.client.internal.io;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Answer;
import io.sandstore.wire.Attributes;
import io.sandstore.wire.Extent;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class PrefetchedFilesTest {
  private final PrefetchedFiles files = new PrefetchedFiles(2 * PrefetchedFiles.WEIGHT_MIN);

  private static Answer layout(long inode, long block) {
    return Answer.newBuilder()
        .setAttributes(Attributes.newBuilder().setInode(inode).setSize(3))
        .addExtents(Extent.newBuilder().setBlock(block).setOffset(1).setLength(1))
        .build();
  }

  @Test
  void fileBeyondTheLimitDropsTheOldest() {
    files.add(layout(1, 1));
    files.add(layout(2, 2));
    assertThat(files.find(layout(1, 1))).isNotNull();
    files.add(layout(3, 3));
    assertThat(files.find(layout(1, 1))).isNull();
    assertThat(files.find(layout(2, 2))).isNotNull();
  }

  @Test
  void sparseFileIsServedOnceAndOnlyForItsOwnExtents() {
    PrefetchedFiles.File file = files.add(layout(1, 1));
    file.fill(file.layout.getExtents(0), ByteBuffer.wrap(new byte[] {7}));
    assertThat(files.find(layout(1, 2))).isNull();
    ByteBuffer into = ByteBuffer.allocate(3);
    files.take(file, into, 0, 3);
    assertThat(into.array()).containsExactly(0, 7, 0);
    assertThat(files.find(layout(1, 1))).isNull();
  }
}

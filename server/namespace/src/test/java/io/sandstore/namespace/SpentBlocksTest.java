package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.command;
import static io.sandstore.namespace.TestTrees.unlink;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Member;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class SpentBlocksTest {
  private static Command upload(long block) {
    return command(
        "compound { atomic: true block { block: %d length: 1 where: 1 } steps { publish { to { path: '/f' } } block_length: 1 } }",
        block);
  }

  private static void uploadAndDelete(TestTrees trees, long first, long last) {
    for (long block = first; block <= last; block++) {
      trees.ok(upload(block), unlink("/f"));
    }
    trees.reap();
  }

  @Test
  void consecutiveBlocksTakeOneByteOfHeapEach() {
    TestTrees trees = new TestTrees();
    trees.ok(command("allocate_blocks { count: 1000 }"));
    long empty = trees.namespace.bytes();

    uploadAndDelete(trees, 1, 639);
    assertThat(trees.namespace.bytes() - empty).isEqualTo(640);

    trees.ok(command("raise_block_floor { floor: 640 }"));
    assertThat(trees.namespace.bytes()).isEqualTo(empty);
  }

  @Test
  void blocksStaySpentAcrossAnUpgradeAndARestart() throws IOException {
    TestTrees trees = new TestTrees(FeatureLevel.RELEASE_0_4);
    trees.ok(command("allocate_blocks { count: 1000 }"));
    uploadAndDelete(trees, 1, 10);
    assertThat(trees.state.blocks.spent.bitmaps.live).isEmpty();
    var members = trees.namespace.configuration().getMembersList().stream().map(Member::getId);
    trees.ok(command("raise_level { level: 12 members: %s }", members.toList()));
    uploadAndDelete(trees, 12, 70);
    RandomTrees.restart(trees);

    trees.fails(Errno.EINVAL, upload(10), upload(12), upload(63), upload(64));
    trees.ok(upload(11), command("raise_block_floor { floor: 70 }"));
    trees.fails(Errno.ESTALE, upload(69));
    trees.fails(Errno.EINVAL, upload(70));
    trees.ok(upload(71));
  }
}

package io.sandstore.namespace;

import static io.sandstore.namespace.TestTrees.command;
import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Writes whose data fills several ranges of a file, or that bring their own time. */
class WriteRangesTest {

  private static final String TWO = "ranges { offset: 100 length: 4 } ranges { length: 6 }";

  private TestTrees trees = new TestTrees();
  private long file = prepare();

  private long prepare() {
    trees.ok(
        TestTrees.mkdir("/d"), TestTrees.put("/d/f", ""), command("allocate_blocks { count: 9 }"));
    return trees.inode("/d/f").id();
  }

  private Command write(String fields) {
    return command("write { inode: %d %s }", file, fields);
  }

  /** Returns a block of 10 bytes. */
  private static String block(long id, String ranges) {
    return "extents { block: %d length: 10 where: 1 %s }".formatted(id, ranges);
  }

  private List<Piece> pieces() {
    return trees.namespace.piecesFrom(0, 0, 100);
  }

  @Test
  void blockIsSpreadOverItsRangesAndFreedWithTheLast() {
    trees.ok(write(block(1, TWO)));
    assertThat(pieces())
        .containsExactly(new Piece(file, 0, 6, 1, 4), new Piece(file, 100, 4, 1, 0));
    assertThat(trees.inode("/d/f").size()).isEqualTo(104);
    trees.ok(TestTrees.set("/d/f", "size: 50"));
    assertThat(trees.namespace.blocksAfter(0, 100)).containsExactly(1L);
    trees.ok(TestTrees.set("/d/f", "size: 0"));
    assertThat(trees.namespace.blocksAfter(0, 100)).isEmpty();
  }

  @Test
  void laterRangesReplaceEarlierOnesInBothEngines(@TempDir Path directory) throws IOException {
    String twice = "ranges { offset: 20 length: 5 } ranges { offset: 20 length: 5 }";
    String inline =
        "inline_data: 'abc' inline_ranges { length: 1 } inline_ranges { offset: 50 length: 2 }";
    trees.ok(write(block(1, TWO) + block(2, TWO) + block(3, twice) + inline));
    assertThat(pieces())
        .containsExactly(
            new Piece(file, 0, 1, 10, 0),
            new Piece(file, 1, 5, 2, 5),
            new Piece(file, 20, 5, 3, 5),
            new Piece(file, 50, 2, 10, 1),
            new Piece(file, 100, 4, 2, 0));
    assertThat(trees.namespace.blocksAfter(0, 100)).containsExactly(2L, 3L, 10L);
    try (DiskNamespace disk = new DiskNamespace(directory)) {
      for (int i = 0; i < trees.log.size(); i++) {
        disk.namespace.apply(i + 1, trees.log.get(i));
      }
      assertThat(disk.namespace.digest()).isEqualTo(trees.namespace.digest());
    }
  }

  @Test
  void rangesMustUseExactlyTheBytesOfTheirBlock() {
    trees.fails(
        Errno.EINVAL,
        write(block(1, "ranges { length: 11 }")),
        write(block(1, "ranges { length: 9 }")),
        write(block(1, "ranges { length: 10 } ranges { offset: 20 }")),
        write(block(1, "ranges { length: 4294967295 } ranges { length: 11 }")),
        write("inline_ranges { length: 1 }"),
        write("inline_data: 'ab' inline_ranges { length: 1 }"));
    trees.fails(Errno.EFBIG, write(block(1, "ranges { offset: 1152921504606846975 length: 10 }")));
    assertThat(pieces()).isEmpty();
  }

  @Test
  void highestRangeCountsTowardTheQuota() {
    trees.ok(TestTrees.quota("/d", 103, 10));
    trees.fails(Errno.EDQUOT, write(block(1, TWO)));
    assertThat(pieces()).isEmpty();
  }

  @Test
  void rangesAndTimesAreRejectedBelowLevel11AndInSteps() {
    trees = new TestTrees(FeatureLevel.RELEASE_0_3);
    file = prepare();
    List<String> inline = List.of("inline_data: 'a' inline_ranges { length: 1 }", "time_ms: 1");
    for (String fields : List.of(block(1, TWO), inline.getFirst(), inline.getLast())) {
      assertThat(trees.namespace.admission().tooEarly(write(fields))).isPresent();
      trees.fails(Errno.EPROTO, write(fields));
    }
    for (String fields : inline) {
      Command compound = command("compound { steps { write { inode: %d %s } } }", file, fields);
      assertThat(CommandCheck.fault(compound)).isPresent();
    }
  }

  @Test
  void reportedTimeIsUsedOnlyIfItIsPastAndAfterTheCtime() {
    long created = trees.inode("/d/f").ctimeMs(); // Each command takes a millisecond.
    assertThat(mtimeAfterWriteAt(created + 1)).isEqualTo(created + 1);
    assertThat(mtimeAfterWriteAt(created + 1)).isEqualTo(created + 3);
    assertThat(mtimeAfterWriteAt(created + 99)).isEqualTo(created + 4);
    for (int i = 0; i < 10_001; i++) {
      trees.apply(TestTrees.mkdir("/d"));
    }
    assertThat(mtimeAfterWriteAt(created + 5)).isEqualTo(created + 10_006);
  }

  private long mtimeAfterWriteAt(long timeMs) {
    return trees.apply(write("inline_data: 'a' time_ms: " + timeMs)).getAttributes().getMtimeMs();
  }
}

package io.sandstore.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.wire.AllocateBlocks;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.CopyRange;
import io.sandstore.wire.Create;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.SetAttributes;
import io.sandstore.wire.Write;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The command {@code Compact} when files changed after it was planned. */
class CompactTest {

  private static final long OLD = 1;
  private static final long NEW = 2;
  private static final long OTHER = 3;

  private final TestNamespace test = new TestNamespace();
  private final Namespace namespace = test.namespace;
  private final long file = create("/f");

  /** The file is the first 100 bytes of a block of 1,000. */
  CompactTest() {
    test.apply(Command.newBuilder().setAllocateBlocks(AllocateBlocks.newBuilder().setCount(9)));
    write(0, 1000, OLD);
    truncate(file, 100);
  }

  private long create(String path) {
    Create.Builder op = Create.newBuilder().setLocation(TestNamespace.at(path));
    return test.apply(Command.newBuilder().setCreate(op)).getAttributes().getInode();
  }

  private void write(long offset, int length, long block) {
    NewExtent.Builder extent =
        NewExtent.newBuilder().setOffset(offset).setLength(length).setBlock(block).setWhere(1);
    test.apply(Command.newBuilder().setWrite(Write.newBuilder().setInode(file).addExtents(extent)));
  }

  private void truncate(long inode, long size) {
    test.apply(
        Command.newBuilder()
            .setSetAttributes(SetAttributes.newBuilder().setInode(inode).setSize(size)));
  }

  private void copy(long source, long from, long target, long to, long length) {
    CopyRange.Builder op =
        CopyRange.newBuilder()
            .setSource(source)
            .setSourceOffset(from)
            .setTarget(target)
            .setTargetOffset(to)
            .setLength(length);
    test.apply(Command.newBuilder().setCopyRange(op));
  }

  /** Moves the first bytes of a file from the start of the old block to offset 7 of the new one. */
  private static Command.Builder command(long inode, int length) {
    Compact.Move.Builder move =
        Compact.Move.newBuilder()
            .setInode(inode)
            .setLength(length)
            .setOldBlock(OLD)
            .setNewOffset(7);
    return Command.newBuilder()
        .setCompact(Compact.newBuilder().setBlock(NEW).setLength(107).setWhere(1).addMoves(move));
  }

  private Outcome compact(long inode) {
    return test.apply(command(inode, 100));
  }

  private List<Piece> pieces() {
    return namespace.piecesFrom(0, 0, 100);
  }

  private List<Long> blocks() {
    return namespace.blocksAfter(0, 100);
  }

  @Test
  void bytesWrittenMeanwhileStay() {
    write(10, 20, OTHER);
    assertThat(compact(file).getValue()).isEqualTo(2);
    assertThat(pieces())
        .containsExactly(
            new Piece(file, 0, 10, NEW, 7),
            new Piece(file, 10, 20, OTHER, 0),
            new Piece(file, 30, 70, NEW, 37));
    assertThat(blocks()).containsExactly(NEW, OTHER);
  }

  @Test
  void otherBytesOfTheOldBlockThatWereCopiedIntoTheRangeStay() {
    copy(file, 50, file, 0, 10);
    compact(file);
    assertThat(pieces())
        .containsExactly(new Piece(file, 0, 10, OLD, 50), new Piece(file, 10, 90, NEW, 17));
  }

  @Test
  void anExtentThatReachesBeyondTheCopiedBytesStays() {
    assertThat(test.apply(command(file, 99)).getValue()).isZero();
    assertThat(pieces()).containsExactly(new Piece(file, 0, 100, OLD, 0));
    assertThat(blocks()).containsExactly(OLD);
  }

  @Test
  void theOldBlockStaysUntilEveryCopyHasMoved() {
    long copy = create("/copy");
    copy(file, 0, copy, 0, 100);
    compact(file);
    assertThat(blocks()).containsExactly(OLD, NEW);
    compact(copy);
    assertThat(blocks()).containsExactly(NEW);
  }

  @Test
  void aRepeatedCommandChangesNothing() {
    compact(file);
    assertThat(compact(file).getValue()).isZero();
    assertThat(pieces()).containsExactly(new Piece(file, 0, 100, NEW, 7));
    truncate(file, 0);
    assertThat(blocks()).isEmpty();
  }

  @Test
  void aLateDuplicateDoesNotReviveADeletedBlock() {
    long copy = create("/copy");
    copy(file, 0, copy, 0, 100);
    compact(file);
    copy(copy, 0, file, 0, 100); // releases the new block

    assertThat(compact(file).getFault().getErrno()).isEqualTo(Errno.EINVAL);
    assertThat(blocks()).containsExactly(OLD);
  }

  @Test
  void leasesOnTheFilesAreRecalled() {
    assertThat(namespace.leases().touched(command(file, 100).build()).inodes())
        .containsExactly(file);
  }
}

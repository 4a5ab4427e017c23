package io.sandstore.node.internal.extent;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.namespace.Namespace.BlockUse;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.wire.Compact;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Which blocks the compactor rewrites, and which bytes it keeps. */
class SparseBlockScanTest {

  private static final int LENGTH = 700;

  private static BlockUse use(long block, int from, int length, int references) {
    return new BlockUse(new Piece(2, 0, length, block, from), LENGTH, references);
  }

  private static List<Long> ids(SparseBlockScan scan) {
    return scan.result().stream().map(SparseBlock::id).toList();
  }

  @Test
  void aBlockIsRewrittenWhenMoreThanASeventhIsDead() {
    SparseBlockScan scan = new SparseBlockScan(0, 10, SparseBlock::isWorthRewriting);
    scan.add(use(1, 0, 600, 1));
    scan.add(use(2, 0, 599, 1));
    assertThat(ids(scan)).containsExactly(2L);
  }

  @Test
  void aBlockWithAnUnseenReferenceIsLeftAlone() {
    SparseBlockScan scan = new SparseBlockScan(0, 10, SparseBlock::isWorthRewriting);
    scan.add(use(1, 0, 10, 2));
    assertThat(ids(scan)).isEmpty();
  }

  @Test
  void blocksBeyondTheMemoryBoundAreLeftToLaterScans() {
    List<List<Long>> rounds = new ArrayList<>();
    long after = 0;
    do {
      SparseBlockScan scan = new SparseBlockScan(after, 4, SparseBlock::isWorthRewriting);
      for (long block : new long[] {5, 3, 1, 4, 2, 2, 4, 1, 3, 5}) {
        scan.add(use(block, 0, 10, 2));
      }
      rounds.add(ids(scan));
      after = scan.next();
    } while (after != 0);
    assertThat(rounds).containsExactly(List.of(1L, 2L, 3L, 4L), List.of(5L));
  }

  @Test
  void aBlockWithMoreExtentsThanFitInMemoryIsRewrittenInParts() {
    SparseBlockScan scan = new SparseBlockScan(0, 4, SparseBlock::isWorthRewriting);
    for (int i = 0; i < 9; i++) {
      scan.add(use(1, 2 * i, 1, 9));
    }
    assertThat(scan.result()).extracting(SparseBlock::liveBytes).containsExactly(4);
  }

  @Test
  void fullPacksDoNotCountTowardTheMemoryBound() {
    SparseBlockScan scan = new SparseBlockScan(0, 4, SparseBlock::isWorthRewriting);
    for (int i = 2; i < 100; i++) {
      scan.add(use(i / 2, i % 2 * LENGTH / 2, LENGTH / 2, 2));
    }
    scan.add(use(50, 0, 10, 1));
    assertThat(ids(scan)).containsExactly(50L);
    assertThat(scan.next()).isZero();
  }

  @Test
  void sharedBytesAreCopiedOnce() {
    List<Piece> pieces =
        List.of(new Piece(2, 0, 2, 1, 9), new Piece(3, 0, 4, 1, 2), new Piece(4, 0, 2, 1, 3));
    ByteBuffer packed = ByteBuffer.allocate(7).put((byte) '.');
    SparseBlock block = new SparseBlock(LENGTH, pieces);
    List<Compact.Move> moves = block.movesTo(packed.position());
    block.appendTo(packed, StandardCharsets.UTF_8.encode("23456789a"));
    assertThat(new String(packed.array(), StandardCharsets.UTF_8)).isEqualTo(".23459a");
    assertThat(moves).extracting(Compact.Move::getNewOffset).containsExactly(1, 2, 5);
  }
}

package io.sandstore.replication;

import io.sandstore.wire.Configuration;
import java.util.List;
import java.util.OptionalLong;

/** What the namespace says of blocks, as of the last command that was applied here. */
public interface Catalog {

  /** The members of the cluster. */
  Configuration configuration();

  /**
   * Where a block is, for {@link Whereabouts} to say what that means; empty: nothing refers to it.
   */
  OptionalLong where(long block);

  /** Bytes; 0 if nothing refers to the block. */
  int blockLength(long block);

  /** Ids of the next blocks that something refers to, in order. */
  List<Long> blocksAfter(long block, int atMost);

  /** Returns an id that is at least as high as that of every referenced block. */
  default long lastBlock() {
    return Long.MAX_VALUE;
  }

  /** Ids of the next blocks that fewer members have than should, in order. */
  List<Long> underReplicatedAfter(long block, int atMost);

  /** No id below can become referred to any more. */
  long blockFloor();

  /** A referenced block. Its {@code where} may still include removed members. */
  record Row(long block, int length, long where) {}

  /** Returns the next referenced blocks, in order. */
  default List<Row> rowsAfter(long block, int atMost) {
    return blocksAfter(block, atMost).stream()
        .map(id -> new Row(id, blockLength(id), where(id).orElse(0)))
        .toList();
  }

  /** Some blocks, and the id after which to continue, or 0 at the end. */
  record Page(List<Long> blocks, long next) {}

  /** Like {@link #underReplicatedAfter}, but in bounded time: any page may be short or empty. */
  default Page underReplicatedPage(long after, int atMost) {
    List<Long> blocks = underReplicatedAfter(after, atMost);
    return new Page(blocks, blocks.size() < atMost ? 0 : blocks.getLast());
  }

  /** Returns true if the profile and the feature level allow blocks to move between members. */
  default boolean movesBlocks() {
    return false;
  }

  /** Returns true if the catalog accepts the command {@code RecordLoss}. */
  default boolean recordsLoss() {
    return false;
  }

  /** Returns the blocks summed by their holders. Required only with {@link #movesBlocks}. */
  default BlockCensus census() {
    return BlockCensus.EMPTY;
  }
}

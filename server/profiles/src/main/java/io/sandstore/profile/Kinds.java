package io.sandstore.profile;

import io.sandstore.block.ReplicatedBlocks;
import java.util.List;

/** The kinds that a profile can be made of. A new one is added here, and nowhere else. */
final class Kinds {

  static final List<LogKind> LOGS = List.of(new RaftLogKind(), new ChainLogKind());

  static final List<BlockKind> BLOCKS =
      List.of(new FileBlocks(), new SegmentBlocks(), new MemoryBlocks(ReplicatedBlocks.COPIES));

  private Kinds() {}
}

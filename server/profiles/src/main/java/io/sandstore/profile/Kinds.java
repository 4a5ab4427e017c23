package io.sandstore.profile;

import io.sandstore.block.ReplicatedBlocks;
import java.util.List;

/** The built-in logs and block stores. {@link Providers} finds the components in other jars. */
final class Kinds {

  static final List<LogKind> LOGS = List.of(new RaftLogKind(), new ChainLogKind());

  static final List<BlockKind> BLOCKS =
      List.of(new FileBlocks(), new SegmentBlocks(), new MemoryBlocks(ReplicatedBlocks.COPIES));

  private Kinds() {}
}

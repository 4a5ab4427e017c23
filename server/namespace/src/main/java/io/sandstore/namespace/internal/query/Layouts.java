package io.sandstore.namespace.internal.query;

import io.sandstore.namespace.internal.state.NamespaceState;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.namespace.internal.table.Keys;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Extent;
import java.util.Map;

/** Converts the extents of a file to their wire form. */
final class Layouts {
  private Layouts() {}

  /** Returns a file's attributes and up to {@code limit} extents of a range. */
  static Answer of(NamespaceState namespace, Inode inode, long offset, long length, int limit) {
    long end = Math.min(inode.size(), offset + Math.min(length, inode.size()));
    Answer.Builder answer = Answer.newBuilder().setAttributes(inode.attributes());
    for (Map.Entry<Keys.Offset, Keys.Run> entry :
        namespace.extents.touching(inode.id(), offset, end).entrySet()) {
      if (answer.getExtentsCount() == limit) {
        return answer.setMore(true).build();
      }
      answer.addExtents(extent(namespace, entry.getKey().offset(), entry.getValue()));
    }
    return answer.build();
  }

  private static Extent extent(NamespaceState namespace, long offset, Keys.Run run) {
    Keys.Block block = namespace.blocks.require(run.block());
    Extent.Builder extent =
        Extent.newBuilder()
            .setOffset(offset)
            .setLength(run.length())
            .setBlock(run.block())
            .setBlockOffset(run.blockOffset())
            .setBlockLength(block.length());
    namespace.blocks.holders(block).forEach(member -> extent.addHolders(member.getName()));
    return extent.build();
  }
}

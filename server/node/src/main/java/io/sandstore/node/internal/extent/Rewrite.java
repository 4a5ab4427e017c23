package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compact;
import io.sandstore.wire.Merge;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.util.List;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;

/** A plan for one new block: the live bytes of its sources, in order. */
record Rewrite(Kind kind, List<SparseBlock> sources) {

  /** The fewest sources of a {@link Kind#PACK}. */
  static final int PACK_SOURCES_MIN = 16;

  enum Kind {
    /** Each source is one extent of the same file. All are needed, and holes become zeros. */
    MERGE,
    /** The sources are packed without gaps. Any may be left out, and the reserve may be used. */
    COMPACT,
    /** As {@link #COMPACT}, for small blocks. It frees little space, so it spares the reserve. */
    PACK
  }

  /** The numbers of sources that were rewritten, and that were left out as unreadable. */
  record Result(int rewritten, int unreadable) {}

  /** Executes a planner's rewrites. */
  interface Runner {
    Result run(Rewrite rewrite) throws IOException, InterruptedException;
  }

  /** Returns the number of zeros that precede a source in the new block. */
  int holeBefore(int source) {
    if (kind != Kind.MERGE || source == 0) {
      return 0;
    }
    Piece before = sources.get(source - 1).firstPiece();
    Piece piece = sources.get(source).firstPiece();
    assert before.inode() == piece.inode() && before.end() <= piece.offset() : "extents in order";
    return Math.toIntExact(piece.offset() - before.end());
  }

  int bytesMax() {
    return IntStream.range(0, sources.size())
        .map(i -> holeBefore(i) + sources.get(i).liveBytes())
        .sum();
  }

  /** Returns the commands that point the copied extents at the new block. */
  List<Command> commands(List<Compact.Move> moves, WriteBlockReply stored, int length) {
    if (kind != Kind.MERGE) {
      Compact.Builder op =
          Compact.newBuilder()
              .setBlock(stored.getBlock())
              .setLength(length)
              .setWhere(stored.getWhere());
      return moves.stream()
          .gather(Gatherers.windowFixed(Namespace.COMPACT_MOVES_MAX))
          .map(part -> Command.newBuilder().setCompact(op.clone().addAllMoves(part)).build())
          .toList();
    }
    assert moves.size() == sources.size() : "a missing extent would be taken for a hole";
    Merge.Builder op =
        Merge.newBuilder()
            .setBlock(stored.getBlock())
            .setLength(length)
            .setWhere(stored.getWhere());
    op.setInode(moves.getFirst().getInode()).setOffset(moves.getFirst().getOffset());
    for (Compact.Move move : moves) {
      op.addPiecesBuilder()
          .setOffset(move.getOffset())
          .setLength(move.getLength())
          .setBlock(move.getOldBlock())
          .setBlockOffset(move.getOldOffset());
    }
    return List.of(Command.newBuilder().setMerge(op).build());
  }
}

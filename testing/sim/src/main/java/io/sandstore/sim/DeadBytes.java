package io.sandstore.sim;

import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Compares the size of the referenced blocks with the bytes that files and snapshots use. */
record DeadBytes(long storedBytes, long liveBytes) {

  static DeadBytes of(Namespace namespace) {
    Map<Long, BitSet> live = new HashMap<>();
    List<Piece> pieces = new ArrayList<>(namespace.piecesFrom(0, 0, Integer.MAX_VALUE));
    Optional<Piece> saved = Optional.of(new Piece(0, 0, 0, 0, 0));
    while (saved.isPresent()) {
      saved = namespace.savedPiecesFrom(saved.get().inode(), saved.get().end(), 1024, pieces);
    }
    for (Piece piece : pieces) {
      live.computeIfAbsent(piece.block(), block -> new BitSet())
          .set(piece.blockOffset(), piece.blockOffset() + piece.length());
    }
    return new DeadBytes(
        live.keySet().stream().mapToLong(namespace::blockLength).sum(),
        live.values().stream().mapToLong(BitSet::cardinality).sum());
  }

  /** Returns true within the documented bound. */
  boolean isBounded() {
    return storedBytes <= liveBytes * 13 / 10 + (16 << 10);
  }
}

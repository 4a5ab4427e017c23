package io.sandstore.sim;

import io.sandstore.namespace.Namespace;
import io.sandstore.namespace.Namespace.Piece;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/** Compares the size of the referenced blocks with the bytes that files use of them. */
record DeadBytes(long storedBytes, long liveBytes) {

  static DeadBytes of(Namespace namespace) {
    Map<Long, BitSet> live = new HashMap<>();
    for (Piece piece : namespace.piecesFrom(0, 0, Integer.MAX_VALUE)) {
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

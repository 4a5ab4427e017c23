package io.sandstore.node.internal.extent;

import io.sandstore.namespace.Namespace.Piece;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Finds out which extents of some planned merges are the only users of their bytes. It reads all
 * extents once, since the namespace has no index by block. Not thread-safe.
 */
final class OverlapScan {

  private record Address(long block, int offset) {
    static Address of(Piece piece) {
      return new Address(piece.block(), piece.blockOffset());
    }
  }

  private final ExtentView extents;
  private final List<List<Piece>> parts;
  private final long copyVersion;

  /** The candidates that no other extent has overlapped so far. They are disjoint. */
  private final TreeMap<Address, Piece> exclusive =
      new TreeMap<>(Comparator.comparingLong(Address::block).thenComparingInt(Address::offset));

  private Piece position = new Piece(0, 0, 0, 0, 0);

  OverlapScan(ExtentView extents, List<List<Piece>> parts) {
    this.extents = extents;
    this.parts = List.copyOf(parts);
    this.copyVersion = extents.copyVersion();
    for (List<Piece> part : parts) {
      for (Piece piece : part) {
        removeOverlapped(piece);
        exclusive.put(Address.of(piece), piece);
      }
    }
  }

  List<List<Piece>> parts() {
    return parts;
  }

  /** Reads up to this many pages. Returns true if the scan is complete. */
  boolean advance(int pages) {
    for (int i = 0; i < pages; i++) {
      List<Piece> page = new ArrayList<>();
      Optional<Piece> next = extents.scan(position, page);
      page.forEach(this::removeOverlapped);
      if (next.isEmpty() || exclusive.isEmpty()) {
        return true;
      }
      position = next.get();
    }
    return false;
  }

  /** Returns true if an extent is unchanged and shares no bytes. The scan must be complete. */
  boolean isExclusive(Piece piece) {
    return piece.equals(exclusive.get(Address.of(piece)))
        && extents.isUntouchedSince(piece, copyVersion);
  }

  private void removeOverlapped(Piece other) {
    Address end = new Address(other.block(), other.blockOffset() + other.length());
    for (Map.Entry<Address, Piece> entry = exclusive.lowerEntry(end);
        entry != null;
        entry = exclusive.lowerEntry(end)) {
      Piece candidate = entry.getValue();
      if (candidate.equals(other)
          || candidate.block() != other.block()
          || candidate.blockOffset() + candidate.length() <= other.blockOffset()) {
        return;
      }
      exclusive.remove(entry.getKey());
    }
  }
}

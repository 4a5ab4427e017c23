package io.sandstore.client.internal.io;

import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.wire.Extent;
import io.sandstore.wire.ReadBlock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * One read of a range that consists of many small extents, as scattered writes leave them until the
 * cluster has merged them. It takes a request per MiB instead of one per extent.
 */
final class FragmentedRead {

  /** Read-ahead fetches fewer extents than this concurrently, so it serves them well. */
  static final int EXTENTS_MIN = 8;

  private static final int AVERAGE_BYTES_MAX = 128 << 10;

  /** A range of a block, and its index in the result. */
  private record Piece(Extent extent, ReadBlock range, int index) {}

  private final List<Piece> pieces = new ArrayList<>();
  private final int length;

  /**
   * @param extents at most the 1,000 of one layout; those outside the range are ignored
   */
  FragmentedRead(List<Extent> extents, long offset, int length) {
    this.length = length;
    for (Extent extent : extents) {
      long start = Math.max(offset, extent.getOffset());
      long end = Math.min(offset + length, extent.getOffset() + extent.getLength());
      if (start < end) {
        pieces.add(
            new Piece(extent, RangeReader.range(extent, start, end), (int) (start - offset)));
      }
    }
  }

  boolean isWorthwhile() {
    return pieces.size() >= EXTENTS_MIN && length / pieces.size() <= AVERAGE_BYTES_MAX;
  }

  /** Copies the range into a buffer, whose position moves only if that succeeds. */
  void copyTo(ByteBuffer into, ClusterClient cluster) throws IOException {
    ByteBuffer result = into.slice(into.position(), length);
    for (Piece piece : pieces) {
      HandleReader.putZeros(result, piece.index - result.position());
      result.position(piece.index + piece.range.getLength());
    }
    HandleReader.putZeros(result, result.remaining());

    List<Piece> alone = new ArrayList<>();
    List<RangeReader.Part> request = new ArrayList<>();
    int requestBytes = 0;
    for (Piece piece : pieces) {
      int bytes = piece.range.getLength();
      if (bytes >= HandleReader.CLIENT_VERIFIED_BYTES) {
        alone.add(piece);
        continue;
      }
      if (requestBytes + bytes > RangeReader.BYTES_MAX) {
        RangeReader.fetch(cluster, request);
        request.clear();
        requestBytes = 0;
      }
      request.add(
          new RangeReader.Part(
              piece.range,
              piece.extent.getHoldersList(),
              piece.extent.getHoldersList(),
              data -> result.put(piece.index, data, 0, bytes),
              () -> alone.add(piece)));
      requestBytes += bytes;
    }
    RangeReader.fetch(cluster, request);
    for (Piece piece : alone) { // An ordinary read tries the other replicas, or reports the cause.
      int bytes = piece.range.getLength();
      boolean verifyHere = bytes >= HandleReader.CLIENT_VERIFIED_BYTES;
      cluster.read(
          result.slice(piece.index, bytes),
          piece.extent,
          piece.range.getOffset(),
          bytes,
          verifyHere);
    }
    into.position(into.position() + length);
  }
}

package io.sandstore.client.internal.io;

import com.google.protobuf.ByteString;
import io.sandstore.client.internal.transport.ClusterClient;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.ChunkSums;
import io.sandstore.wire.Extent;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.Optional;

/**
 * Pieces of blocks that readers of a few bytes at a time came back to, of all files of a client.
 * Blocks never change and their ids are not used again, so a piece is right as long as anybody
 * wants it; which blocks a file consists of is another question, and not answered here.
 *
 * <p>The first reader of a piece gets what it asked for and no more: who reads here and there in
 * much more than fits would else fetch far too much. The second gets the whole. What was not used
 * for longest goes. Thread-safe.
 */
public final class ReadPieces {

  /** Reads of more than this are not worth keeping. */
  static final int PIECE_BYTES = ChunkSums.CHUNK_BYTES;

  private static final int TOUCHED_MAX = 16_384;

  /** A short piece counts as this long, so that the limit also bounds the index. */
  private static final int PIECE_BYTES_MIN = 512;

  /** Some bytes of a block. */
  private record Piece(long block, int from, int to) {}

  /** A sixteenth of the heap within bounds. */
  private static final long BYTES_MIN = 8 << 20;

  private static final long BYTES_MAX = 64 << 20;

  /** Enough for the last transactions of a few hundred databases. */
  private static final int LAST_WRITES_BYTES_MAX = 2 << 20;

  /** An estimate of the heap that a range of a write takes. */
  private static final int RANGE_BYTES = 64;

  private final ClusterClient cluster;
  private final LruMap<Piece, byte[]> pieces;

  /** By inode, the writes whose blocks are not known. */
  private final LruMap<Long, LastWrite> lastWrites =
      new LruMap<>(
          LAST_WRITES_BYTES_MAX,
          write -> PIECE_BYTES_MIN + write.data().size() + RANGE_BYTES * write.ranges().size());

  /** What was read from once and is not kept. */
  private final LinkedHashSet<Piece> touched = new LinkedHashSet<>();

  public ReadPieces(ClusterClient cluster) {
    this(cluster, Math.clamp(Runtime.getRuntime().maxMemory() / 16, BYTES_MIN, BYTES_MAX));
  }

  /**
   * @param bytesMax memory for it, of the heap
   */
  public ReadPieces(ClusterClient cluster, long bytesMax) {
    this.cluster = cluster;
    this.pieces = new LruMap<>(bytesMax, ReadPieces::weight);
  }

  /**
   * Copies a part of an extent's block.
   *
   * @param from offset in the block, as {@code to} behind the last byte
   * @param goesOn the reader was just before it, and is likely to want what follows
   */
  void read(ByteBuffer into, Extent extent, int from, int to, boolean goesOn) throws IOException {
    int end = extent.getBlockOffset() + extent.getLength();
    for (int at = from; at < to; ) {
      int start = at / PIECE_BYTES * PIECE_BYTES;
      int first = Math.max(start, extent.getBlockOffset());
      Piece piece = new Piece(extent.getBlock(), first, Math.min(start + PIECE_BYTES, end));
      int count = Math.min(to, piece.to) - at;
      byte[] known = pieces.get(piece).orElse(null);
      if (known == null && isNew(piece) && !goesOn) {
        fetch(into, extent, at, count);
      } else {
        if (known == null) {
          known = new byte[piece.to - piece.from];
          fetch(ByteBuffer.wrap(known), extent, piece.from, known.length);
          pieces.put(piece, known);
        }
        into.put(known, at - piece.from, count);
      }
      at += count;
    }
  }

  /** Caches an extent whose bytes the caller has written. */
  void put(Extent extent, ByteString content) {
    assert content.size() == extent.getLength() : "the content is that of the whole extent";
    int first = extent.getBlockOffset();
    int end = first + extent.getLength();
    for (int at = first; at < end; ) {
      int to = Math.min(at / PIECE_BYTES * PIECE_BYTES + PIECE_BYTES, end);
      pieces.put(
          new Piece(extent.getBlock(), at, to),
          content.substring(at - first, to - first).toByteArray());
      at = to;
    }
  }

  void putLastWrite(LastWrite write) {
    lastWrites.put(write.file().getInode(), write);
  }

  /** Returns a recent write to a file, which may have changed since. */
  Optional<LastWrite> lastWrite(long inode) {
    return lastWrites.get(inode);
  }

  /** Returns true if the start of an extent is cached. Does not count as a use. */
  boolean hasStartOf(Extent extent) {
    int from = extent.getBlockOffset();
    int to = Math.min(from / PIECE_BYTES * PIECE_BYTES + PIECE_BYTES, from + extent.getLength());
    return pieces.contains(new Piece(extent.getBlock(), from, to));
  }

  private static int weight(byte[] content) {
    return Math.max(content.length, PIECE_BYTES_MIN);
  }

  private void fetch(ByteBuffer into, Extent extent, int offset, int length) throws IOException {
    // A node checks small parts itself: a whole chunk around them would be more to send.
    cluster.read(into, extent, offset, length, length == PIECE_BYTES);
  }

  private synchronized boolean isNew(Piece piece) {
    if (touched.remove(piece)) {
      return false;
    }
    if (touched.size() == TOUCHED_MAX) {
      touched.removeFirst();
    }
    return touched.add(piece);
  }

  /** Bytes that are kept. */
  public long keptBytes() {
    return pieces.weight();
  }
}

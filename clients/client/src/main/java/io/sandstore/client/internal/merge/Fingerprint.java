package io.sandstore.client.internal.merge;

import java.util.Arrays;
import java.util.stream.LongStream;

/**
 * Measures the similarity of files by git's definition: the bytes in common chunks, as a share of
 * the larger file. A chunk ends after a line feed or 64 bytes. Text ignores the CR of a CRLF.
 */
final class Fingerprint {
  /** The similarity of equal files. */
  static final int SCORE_MAX = 60_000;

  private static final int CHUNK_BYTES_MAX = 64;

  /** The hashes of the distinct chunks, in ascending order. As in git, leading zeros do not count. */
  private final long[] chunks;

  /** The bytes in all chunks with each hash. */
  private final int[] weights;

  private final int size;

  Fingerprint(byte[] bytes) {
    long[] all = split(bytes);
    Arrays.sort(all);
    int[] sums = new int[all.length];
    int distinct = 0;
    for (int i = 0; i < all.length; i++) {
      long chunk = all[i];
      if (distinct == 0 || all[distinct - 1] != chunk >> 8) {
        all[distinct++] = chunk >> 8;
      }
      sums[distinct - 1] += (int) (chunk & 0xff);
    }
    this.chunks = Arrays.copyOf(all, distinct);
    this.weights = Arrays.copyOf(sums, distinct);
    this.size = bytes.length;
  }

  /** Returns a hash for each chunk, with its length in the low byte. */
  private static long[] split(byte[] bytes) {
    boolean text = !Lines.isBinary(bytes);
    LongStream.Builder chunks = LongStream.builder();
    long hash = 0;
    int length = 0;
    for (int i = 0; i < bytes.length; i++) {
      boolean last = i == bytes.length - 1;
      if (text && bytes[i] == '\r' && !last && bytes[i + 1] == '\n') {
        continue;
      }
      hash = (hash + bytes[i]) * 0x9e3779b97f4a7c15L;
      hash ^= hash >>> 29;
      if (++length == CHUNK_BYTES_MAX || bytes[i] == '\n' || last) {
        chunks.add((hash << 8) | length);
        hash = 0;
        length = 0;
      }
    }
    return chunks.build().toArray();
  }

  /** Returns a score from 0 to {@link #SCORE_MAX}. The files must not be empty. */
  int similarity(Fingerprint other, WorkLimit limit) {
    limit.spend(chunks.length + other.chunks.length);
    long common = 0;
    int j = 0;
    for (int i = 0; i < chunks.length; i++) {
      while (j < other.chunks.length && other.chunks[j] < chunks[i]) {
        j++;
      }
      if (j < other.chunks.length && other.chunks[j] == chunks[i]) {
        common += Math.min(weights[i], other.weights[j]);
      }
    }
    return (int) (common * SCORE_MAX / Math.max(size, other.size));
  }
}

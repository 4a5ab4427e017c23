package io.sandstore.block;

import static io.sandstore.block.BlockStore.CHUNK_BYTES;

import io.sandstore.component.BlockCodec;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;

/** Decides whether to store a block encoded, and encodes it. Thread-safe. */
final class BlockEncoder {

  /** Blocks being encoded or written. This also leaves carrier threads for other work. */
  static final int IN_FLIGHT_BYTES_MAX = 16 << 20;

  /** Saving less than an eighth is not worth decoding, and losing zero-copy reads. */
  private static final int SAVING_DIVISOR = 8;

  /** After incompressible chunks, at most this many are not offered to the codec. */
  private static final int SKIPPED_MAX = 7;

  /** Writes a block. */
  interface Writer {
    void write(Payload payload) throws IOException;
  }

  private final Optional<BlockCodec> codec;
  private final Telemetry telemetry;
  private final Semaphore memory = new Semaphore(IN_FLIGHT_BYTES_MAX, true);
  private final ThrottledWarning faults;

  BlockEncoder(Optional<BlockCodec> codec, Telemetry telemetry, ThrottledWarning faults) {
    this.faults = faults;
    this.codec = codec;
    this.telemetry = telemetry;
  }

  /** Encodes a block and writes it, waiting first if too many others are in flight. */
  void write(ByteBuffer data, ChunkSums sums, Writer writer) throws IOException {
    if (codec.isEmpty()) {
      writer.write(new Payload(data, sums, false));
      return;
    }
    int held = data.remaining();
    memory.acquireUninterruptibly(held);
    try {
      Payload payload = encode(data, sums);
      int needed = payload.encoded() ? payload.length() : 0;
      memory.release(held - needed);
      held = needed;
      writer.write(payload);
    } finally {
      memory.release(held);
    }
  }

  /** Returns a small block from the log as it should be stored. */
  Payload encode(byte[] data) {
    ByteBuffer bytes = ByteBuffer.wrap(data);
    return encode(bytes, ChunkSums.of(bytes, telemetry));
  }

  private Payload encode(ByteBuffer data, ChunkSums sums) {
    if (codec.isEmpty()) {
      return new Payload(data, sums, false);
    }
    int length = data.remaining();
    List<ByteBuffer> chunks = encodeChunks(codec.get(), data.slice());
    int bytes = chunks.stream().mapToInt(ByteBuffer::remaining).sum();
    // If the checksums are wrong already, the block must be found corrupt, not undecodable.
    if (!saves(EncodedBlock.tableBytes(length) + bytes, length) || !sums.match(data, telemetry)) {
      return new Payload(data, sums, false);
    }
    ByteBuffer encoded = EncodedBlock.join(length, sums, chunks);
    return new Payload(encoded, ChunkSums.of(encoded, telemetry), true);
  }

  private List<ByteBuffer> encodeChunks(BlockCodec with, ByteBuffer data) {
    List<ByteBuffer> chunks = new ArrayList<>();
    int skipped = 0;
    int nextOffered = 0;
    for (int at = 0; at < data.limit(); at += CHUNK_BYTES) {
      ByteBuffer chunk = data.slice(at, Math.min(CHUNK_BYTES, data.limit() - at));
      if (chunks.size() == nextOffered) {
        Optional<ByteBuffer> encoded = encodeChunk(with, chunk);
        skipped = encoded.isPresent() ? 0 : Math.min(SKIPPED_MAX, 2 * skipped + 1);
        nextOffered += 1 + skipped;
        chunk = encoded.orElse(chunk);
      }
      chunks.add(chunk);
    }
    return chunks;
  }

  /** Every replica runs the same codec, so a fault in it would otherwise lose the block. */
  private Optional<ByteBuffer> encodeChunk(BlockCodec with, ByteBuffer chunk) {
    byte[] original = new byte[chunk.remaining()];
    chunk.get(0, original);
    try {
      byte[] encoded = with.encode(original);
      if (!saves(encoded.length, original.length)) {
        return Optional.empty();
      }
      // A copy, since the codec may reuse or change its arrays.
      byte[] kept = Arrays.copyOf(encoded, encoded.length);
      if (!ByteBuffer.wrap(with.decode(encoded, original.length)).equals(chunk)) {
        throw new IOException("a chunk did not decode to its original");
      }
      return Optional.of(ByteBuffer.wrap(kept));
    } catch (IOException | RuntimeException | LinkageError | StackOverflowError e) {
      var _ = faults.report("the codec failed, so a chunk is stored unencoded", e);
      return Optional.empty();
    }
  }

  private static boolean saves(int encodedBytes, int originalBytes) {
    return encodedBytes > 0
        && encodedBytes <= originalBytes - Math.ceilDiv(originalBytes, SAVING_DIVISOR);
  }
}

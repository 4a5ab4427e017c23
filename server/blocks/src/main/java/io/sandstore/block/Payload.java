package io.sandstore.block;

import io.sandstore.host.ChunkSums;
import java.nio.ByteBuffer;

/**
 * A block's bytes as they are stored.
 *
 * @param sums of {@code data}, so that recovery and compaction need no codec
 * @param encoded true if {@code data} is an {@link EncodedBlock}
 */
record Payload(ByteBuffer data, ChunkSums sums, boolean encoded) {

  int length() {
    return data.remaining();
  }
}

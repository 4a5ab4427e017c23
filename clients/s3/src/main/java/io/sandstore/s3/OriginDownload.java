package io.sandstore.s3;

import io.sandstore.client.SandFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;
import java.util.function.LongConsumer;

/**
 * Copies objects from an origin into a bucket. A copy gets its name only when it is verified.
 *
 * @param attached whether the bucket is a cache of the origin
 */
record OriginDownload(Origin origin, ObjectStore store, String bucket, boolean attached) {

  private static final int CHUNK_BYTES = 512 << 10;
  private static final Conditions ALWAYS = new Conditions("", "", "", "");

  /**
   * @param progress receives the size of each chunk
   */
  StoredObject copy(String key, LongConsumer progress) throws IOException {
    try (OriginReader reader = new OriginReader(origin, key, "")) {
      ByteBuffer chunk = reader.next(CHUNK_BYTES);
      if (!reader.hasRemaining()) {
        progress.accept(chunk.limit());
        byte[] all = new byte[chunk.limit()];
        chunk.get(all);
        return store.put(bucket, key, all, attributes(reader), ALWAYS);
      }
      try (SandFile file = store.unnamed()) {
        for (; chunk.hasRemaining(); chunk = reader.next(CHUNK_BYTES)) {
          progress.accept(chunk.limit());
          file.write(chunk);
        }
        return store.put(bucket, key, file, attributes(reader), ALWAYS);
      }
    }
  }

  private Attributes attributes(OriginReader reader) {
    Optional<String> cache = attached ? Optional.of(store.path(bucket)) : Optional.empty();
    return reader.version().attributes(reader.sums(), cache);
  }
}

package io.sandstore.s3;

import io.sandstore.client.SandFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.function.LongConsumer;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/** Copies one version of an object from its origin. It gets its name only when it is verified. */
final class OriginDownload {

  /** An entry of {@link Attributes#sums}, so the cluster removes it when the file is written. */
  private static final String ORIGIN_ETAG = "x-origin-etag";

  /** How often a broken response is continued, without a chunk being completed in between. */
  private static final int RESUMPTIONS_MAX = 2;

  private static final int CHUNK_BYTES = 512 << 10;
  private static final Conditions ALWAYS = new Conditions("", "", "", "");

  private final Origin origin;
  private final String key;
  private final GetObjectResponse first;
  private final long size;
  private final String etag;
  private final Sum.Digest md5 = Sum.MD5.begin();
  private final Pace pace = new Pace();
  private ResponseInputStream<GetObjectResponse> body;
  private long position;

  private OriginDownload(Origin origin, String key) throws S3Exception {
    this.origin = origin;
    this.key = key;
    this.body = origin.open(key, 0);
    this.first = body.response();
    this.size = first.contentLength() == null ? -1 : first.contentLength();
    this.etag = Origin.etag(first.sdkHttpResponse());
  }

  /** Returns whether an object is an unchanged copy of the version with this ETag. */
  static boolean isCopy(StoredObject object, String etag) {
    return !etag.isEmpty() && etag.equals(object.attributes().sums().get(ORIGIN_ETAG));
  }

  /**
   * @param progress receives the size of each chunk
   */
  static StoredObject copy(
      Origin origin, String key, ObjectStore store, String bucket, LongConsumer progress)
      throws IOException {
    OriginDownload download = new OriginDownload(origin, key);
    try {
      StoredObject copy = download.store(store, bucket, progress);
      download.body.close();
      return copy;
    } catch (IOException | RuntimeException e) {
      download.body.abort();
      throw e;
    }
  }

  private StoredObject store(ObjectStore store, String bucket, LongConsumer progress)
      throws IOException {
    if (size < 0) {
      throw origin.unavailable(key, "the response has no Content-Length");
    }
    if (size <= CHUNK_BYTES) {
      byte[] all = nextChunk(progress);
      return store.put(bucket, key, all, verified(), ALWAYS);
    }
    try (SandFile file = store.unnamed()) {
      while (position < size) {
        file.write(ByteBuffer.wrap(nextChunk(progress)));
      }
      return store.put(bucket, key, file, verified(), ALWAYS);
    }
  }

  private byte[] nextChunk(LongConsumer progress) throws S3Exception {
    byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, size - position)];
    for (int filled = 0, failures = 0; filled < chunk.length; ) {
      try {
        long begin = System.nanoTime();
        int count = body.read(chunk, filled, chunk.length - filled);
        if (count < 0) {
          throw new EOFException(
              "the response ended after %d of %d bytes".formatted(position, size));
        }
        filled += count;
        position += count;
        pace.add(System.nanoTime() - begin, count);
      } catch (IOException | SdkException e) {
        if (++failures > RESUMPTIONS_MAX) {
          throw origin.unavailable(key, String.valueOf(e.getMessage()));
        }
        resume();
      }
    }
    md5.update(chunk, 0, chunk.length);
    progress.accept(chunk.length);
    return chunk;
  }

  private void resume() throws S3Exception {
    body.abort();
    body = origin.open(key, position);
    GetObjectResponse rest = body.response();
    if (etag.isEmpty()
        || !etag.equals(Origin.etag(rest.sdkHttpResponse()))
        || !Long.valueOf(size - position).equals(rest.contentLength())) {
      throw origin.unavailable(
          key, "the transfer broke off, and the object has changed or cannot be read by range");
    }
  }

  private Attributes verified() throws S3Exception {
    byte[] digest = md5.done();
    boolean encrypted =
        first.sseCustomerAlgorithm() != null
            || String.valueOf(first.serverSideEncryptionAsString()).startsWith("aws:");
    if (!encrypted && etag.matches("[0-9a-fA-F]{32}") && !etag.equalsIgnoreCase(Seal.hex(digest))) {
      throw origin.unavailable(key, "the data does not match the MD5 in its ETag");
    }
    return new Attributes(Origin.headers(first.sdkHttpResponse()), Map.of(), Map.of())
        .withSums(Map.of(Sum.MD5, digest))
        .withEtag(etag)
        .withSum(ORIGIN_ETAG, etag);
  }
}

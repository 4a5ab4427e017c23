package io.sandstore.s3.internal.origin;

import io.sandstore.s3.internal.protocol.Pace;
import io.sandstore.s3.internal.protocol.S3Error;
import io.sandstore.s3.internal.protocol.S3Exception;
import io.sandstore.s3.internal.protocol.Seal;
import io.sandstore.s3.internal.protocol.Sum;
import io.sandstore.s3.internal.store.Attributes;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/**
 * Reads one version of an object from its origin, and continues a broken response by range. A read
 * of the whole object is verified before its last bytes are returned. Not thread-safe.
 */
public final class OriginReader implements AutoCloseable {

  static final int BUFFER_BYTES = 64 << 10;

  /** How often a broken response is continued within {@link #STRETCH_BYTES}. */
  private static final int RESUMPTIONS_MAX = 2;

  /** Also the longest gap that is skipped by reading it instead of by a new request. */
  private static final int STRETCH_BYTES = 512 << 10;

  private static final long UNKNOWN = Long.MAX_VALUE;
  private static final Pattern CONTENT_RANGE =
      Pattern.compile("bytes ([0-9]{1,18})-([0-9]{1,18})/([0-9]{1,18})");

  private final OriginBucket origin;
  private final String key;
  private final OriginVersion version;
  private final boolean ignoresRanges;
  private final Sum.Digest md5 = Sum.MD5.begin();
  private final Pace pace = new Pace();
  private final byte[] buffer;
  private Map<Sum, byte[]> sums = Map.of();
  private long size;
  private long hashedBytes;
  private int failures;

  // The current response, which has the bytes from position to bodyEnd left.
  private ResponseInputStream<GetObjectResponse> body;
  private long position;
  private long bodyEnd;

  /**
   * @param range the Range header of the first request, or empty; other bytes can be read too
   */
  public OriginReader(OriginBucket origin, String key, String range) throws S3Exception {
    this.origin = origin;
    this.key = key;
    this.body = origin.open(key, range);
    this.version = new OriginVersion(body.response().sdkHttpResponse());
    Matcher part = CONTENT_RANGE.matcher(version.header("Content-Range"));
    boolean whole = version.response().statusCode() != 206;
    this.ignoresRanges = whole && !range.isEmpty();
    if (part.matches()) {
      position = Long.parseLong(part.group(1));
      bodyEnd = Long.parseLong(part.group(2)) + 1;
      size = Long.parseLong(part.group(3));
    } else if (whole
        && (version.length() >= 0
            || version.header("Transfer-Encoding").equalsIgnoreCase("chunked"))) {
      size = version.length() < 0 ? UNKNOWN : version.length();
      bodyEnd = size;
    } else {
      body.abort();
      throw noLength(); // A broken connection would look like the end of the object.
    }
    this.buffer = new byte[(int) Math.min(BUFFER_BYTES, size)];
  }

  OriginVersion version() {
    return version;
  }

  /**
   * @throws S3Exception OriginRejected if the origin has not declared the size
   */
  long size() throws S3Exception {
    if (size == UNKNOWN) {
      throw noLength();
    }
    return size;
  }

  private S3Exception noLength() {
    return S3Error.ORIGIN_REJECTED.with(
        "cannot read " + origin.url() + key + ": the response does not declare the object's size");
  }

  /** Returns the attributes of a copy, with the MD5 once the whole object has been read. */
  Attributes attributes(Optional<String> cache) throws IOException {
    Attributes copy = version.attributes(sums, cache);
    return version.hasTags() ? new Attributes(copy.headers(), copy.sums(), origin.tags(key)) : copy;
  }

  boolean hasRemaining() {
    return position < size;
  }

  /** Returns the next bytes, which are fewer than the limit only at the end of the object. */
  public ByteBuffer next(int limit) throws S3Exception {
    ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(limit, size - position));
    read(chunk, position, size);
    return chunk.flip();
  }

  /** Reads from an offset until the buffer is full or the end is reached. */
  void read(ByteBuffer into, long offset, long end) throws S3Exception {
    for (long at = offset; into.hasRemaining() && at < Math.min(end, size); ) {
      if (at < position || at >= bodyEnd || (at - position > STRETCH_BYTES && !ignoresRanges)) {
        reopen(at, end);
      }
      try {
        if (position < at) {
          receive(at - position);
        } else {
          into.put(buffer, 0, receive(Math.min(into.remaining(), end - at)));
          at = position;
        }
      } catch (IOException | SdkException e) {
        if (++failures > RESUMPTIONS_MAX || size == UNKNOWN) {
          throw origin.unavailable(key, String.valueOf(e.getMessage()));
        }
        reopen(at, end);
      }
    }
    if (hashedBytes == size && sums.isEmpty()) {
      byte[] digest = md5.done();
      if (version.etagIsMd5() && !version.etag().equalsIgnoreCase(Seal.hex(digest))) {
        throw origin.unavailable(key, "the data does not match the MD5 in its ETag");
      }
      sums = Map.of(Sum.MD5, digest);
    }
  }

  private int receive(long limit) throws IOException {
    int count = pace.read(body, buffer, 0, (int) Math.min(buffer.length, limit));
    if (count < 0) {
      if (size != UNKNOWN) {
        throw new EOFException("the response ended after %d of %d bytes".formatted(position, size));
      }
      size = position;
      bodyEnd = position;
      return 0;
    }
    if (hashedBytes == position) {
      md5.update(buffer, 0, count);
      hashedBytes += count;
    }
    if (position % STRETCH_BYTES + count >= STRETCH_BYTES) {
      failures = 0;
    }
    position += count;
    return count;
  }

  private void reopen(long start, long end) throws S3Exception {
    close();
    String range = "bytes=" + start + "-" + (end < size ? Long.toString(end - 1) : "");
    body = origin.open(key, end - start == size ? "" : range);
    position = start;
    bodyEnd = end;
    OriginVersion rest = new OriginVersion(body.response().sdkHttpResponse());
    if (version.etag().isEmpty()
        || !version.etag().equals(rest.etag())
        || rest.length() != end - start) {
      throw origin.unavailable(
          key, "the transfer cannot continue: the object has changed or cannot be read by range");
    }
  }

  /** Keeps the connection for another request if the response was read to its end. */
  @Override
  public void close() {
    try {
      if (position == bodyEnd) {
        body.close();
      } else {
        body.abort();
      }
    } catch (IOException e) {
      body.abort();
    }
  }
}

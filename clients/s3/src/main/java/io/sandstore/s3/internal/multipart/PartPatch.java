package io.sandstore.s3.internal.multipart;

import io.sandstore.client.SandFile;
import io.sandstore.s3.internal.object.ObjectCopies;
import io.sandstore.s3.internal.protocol.Body;
import io.sandstore.s3.internal.protocol.S3Error;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * Builds a part from ranges of a source object, whose blocks it shares, and from bytes in the
 * request's body.
 *
 * <p>The body is a sequence of records that are applied in order. Each has three big-endian 64-bit
 * numbers: the offset in the part, the length, and the offset in the source. If the last is -1, the
 * bytes follow instead.
 */
final class PartPatch {

  /** The value of {@code x-amz-copy-source-range} that selects this extension. */
  static final String RANGE = "sandstore-patch";

  private static final long PART_BYTES_MAX = 32L << 30;
  private static final int COPIES_MAX = 512;
  private static final int RECORDS_MAX = 65_536;
  private static final long IN_BODY = -1;
  private static final int BUFFER_BYTES = 64 << 10;

  private PartPatch() {}

  static void apply(Body body, ObjectCopies copies, ObjectCopies.Source source, SandFile part)
      throws IOException {
    if (source.publisher().isPresent()) {
      throw S3Error.ACCESS_DENIED.with("cannot patch an object that you may read only as public");
    }
    long sourceSize = source.object().file().size();
    byte[] record = new byte[3 * Long.BYTES];
    int records = 0;
    int copied = 0;
    for (int count; (count = body.readFully(record)) > 0; ) {
      requireComplete(count, record.length);
      requireWithin("the number of records", ++records, 1, RECORDS_MAX);
      ByteBuffer fields = ByteBuffer.wrap(record);
      long offset = fields.getLong();
      long length = fields.getLong();
      long from = fields.getLong();
      requireWithin("an offset in the part", offset, 0, PART_BYTES_MAX - 1);
      requireWithin("a length", length, 1, PART_BYTES_MAX - offset);
      if (from == IN_BODY) {
        write(body, offset, length, part);
      } else {
        requireWithin("the number of copies", ++copied, 1, COPIES_MAX);
        requireWithin("an offset in the source", from, 0, sourceSize - length);
        copies.copyRange(source, from, length, part, offset);
      }
    }
    body.verified();
  }

  private static void write(Body body, long offset, long length, SandFile part) throws IOException {
    for (long done = 0; done < length; done += BUFFER_BYTES) {
      byte[] bytes = new byte[(int) Math.min(BUFFER_BYTES, length - done)];
      requireComplete(body.readFully(bytes), bytes.length);
      part.write(ByteBuffer.wrap(bytes), offset + done);
    }
  }

  private static void requireComplete(int read, int expected) throws IOException {
    if (read < expected) {
      throw S3Error.INCOMPLETE_BODY.with("cannot apply the patch: it ends within a record");
    }
  }

  private static void requireWithin(String what, long value, long min, long max)
      throws IOException {
    if (value < min || value > max) {
      throw S3Error.INVALID_ARGUMENT.with(
          "cannot apply the patch: %s is %d, but must be %d to %d"
              .formatted(what, value, min, max));
    }
  }
}

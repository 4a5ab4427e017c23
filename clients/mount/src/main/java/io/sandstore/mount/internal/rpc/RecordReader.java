package io.sandstore.mount.internal.rpc;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;

/** Splits a stream into records (RFC 5531, section 11). Not thread-safe. */
final class RecordReader {

  /** The bit of a fragment's header that marks the end of a record. */
  static final int LAST_FRAGMENT = 1 << 31;

  static final int FRAGMENTS_MAX = 1024;

  /** A record has too many bytes or fragments. The stream cannot be continued. */
  static final class OversizedException extends IOException {
    private static final long serialVersionUID = 1;

    private final int xid;

    private OversizedException(int xid) {
      super("the record exceeds the limit");
      this.xid = xid;
    }

    /** Returns the record's transaction ID, or 0 if it has none. */
    int xid() {
      return xid;
    }
  }

  private final DataInputStream in;
  private final int bytesMax;

  RecordReader(InputStream in, int bytesMax) {
    this.in = new DataInputStream(new BufferedInputStream(in));
    this.bytesMax = bytesMax;
  }

  /**
   * Returns the next record.
   *
   * @throws EOFException if the stream ends first
   * @throws OversizedException before it allocates more than the limit allows
   */
  byte[] next() throws IOException {
    ByteArrayOutputStream earlier = new ByteArrayOutputStream(0);
    for (int fragments = 1; ; fragments++) {
      int header = in.readInt();
      int length = header & ~LAST_FRAGMENT;
      if (length > bytesMax - earlier.size() || fragments > FRAGMENTS_MAX) {
        earlier.writeBytes(in.readNBytes(Math.min(length, Integer.BYTES)));
        ByteBuffer start = ByteBuffer.wrap(earlier.toByteArray());
        throw new OversizedException(start.remaining() < Integer.BYTES ? 0 : start.getInt());
      }
      byte[] fragment = new byte[length];
      in.readFully(fragment);
      boolean last = (header & LAST_FRAGMENT) != 0;
      if (last && fragments == 1) {
        return fragment;
      }
      earlier.writeBytes(fragment);
      if (last) {
        return earlier.toByteArray();
      }
    }
  }
}

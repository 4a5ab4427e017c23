package io.sandstore.mount.internal.rpc;

import java.nio.ByteBuffer;

/** Decodes XDR without copying or allocating by a length in the input. Not thread-safe. */
public final class XdrReader {

  private final ByteBuffer in;

  /** Reads the remaining bytes of a buffer, whose position does not change. */
  public XdrReader(ByteBuffer bytes) {
    this.in = bytes.slice();
  }

  public int int32() throws XdrException {
    require(Integer.BYTES);
    return in.getInt();
  }

  public long uint32() throws XdrException {
    return Integer.toUnsignedLong(int32());
  }

  public long int64() throws XdrException {
    require(Long.BYTES);
    return in.getLong();
  }

  public boolean bool() throws XdrException {
    return choice(2) == 1;
  }

  /** Reads an enum whose values are 0 to {@code count - 1}. */
  public int choice(int count) throws XdrException {
    long value = uint32();
    if (value >= count) {
      throw new XdrException("an enum is %d, but must be less than %d".formatted(value, count));
    }
    return (int) value;
  }

  /** Reads variable-length data, and returns a view of it. */
  public ByteBuffer opaque(int bytesMax) throws XdrException {
    long length = uint32();
    if (length > bytesMax) {
      throw new XdrException("a field has %d bytes; the limit is %d".formatted(length, bytesMax));
    }
    int padded = XdrWriter.padded((int) length);
    require(padded);
    ByteBuffer value = in.slice(in.position(), (int) length);
    in.position(in.position() + padded);
    return value;
  }

  /** Returns a view of the bytes that were not read yet. */
  public ByteBuffer rest() {
    return in.slice();
  }

  private void require(int bytes) throws XdrException {
    if (in.remaining() < bytes) {
      throw new XdrException("the message is %d bytes short".formatted(bytes - in.remaining()));
    }
  }
}

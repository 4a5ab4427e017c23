package io.sandstore.mount.internal.rpc;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** Encodes XDR into an array that grows as needed. Not thread-safe. */
public final class XdrWriter {

  /** Puts bytes into a buffer, starting at its position 0. */
  public interface Source {
    void fill(ByteBuffer into) throws IOException;
  }

  private ByteBuffer out = ByteBuffer.allocate(256);

  /** Returns a length rounded up to XDR's unit of four bytes. */
  public static int padded(int length) {
    return (length + 3) & ~3;
  }

  public XdrWriter int32(int value) {
    reserve(Integer.BYTES).putInt(value);
    return this;
  }

  public XdrWriter int64(long value) {
    reserve(Long.BYTES).putLong(value);
    return this;
  }

  public XdrWriter bool(boolean value) {
    return int32(value ? 1 : 0);
  }

  public XdrWriter opaque(byte[] value) {
    int32(value.length);
    reserve(padded(value.length)).put(value);
    return pad();
  }

  /** Writes variable-length data that a source produces in place, and returns its length. */
  public int opaque(int bytesMax, Source source) throws IOException {
    int start = int32(0).size();
    ByteBuffer space = reserve(padded(bytesMax)).slice(start, bytesMax);
    source.fill(space);
    int length = space.position();
    out.putInt(start - Integer.BYTES, length).position(start + length);
    pad();
    return length;
  }

  public XdrWriter string(String value) {
    return opaque(value.getBytes(StandardCharsets.UTF_8));
  }

  /** Replaces a value that was written when {@link #size} was {@code position}. */
  public void setInt32(int position, int value) {
    out.putInt(position, value);
  }

  /** Discards what was written since {@link #size} was {@code size}. */
  public void truncate(int size) {
    out.position(size);
  }

  public int size() {
    return out.position();
  }

  /** Returns a view of all bytes written, which is backed by an array. */
  public ByteBuffer toBuffer() {
    return out.slice(0, size());
  }

  private XdrWriter pad() {
    while (size() != padded(size())) {
      out.put((byte) 0);
    }
    return this;
  }

  private ByteBuffer reserve(int bytes) {
    if (out.remaining() < bytes) {
      out = ByteBuffer.allocate(Math.max(2 * out.capacity(), size() + bytes)).put(out.flip());
    }
    return out;
  }
}

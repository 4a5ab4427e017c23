package io.sandstore.client.internal.shard;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/** One part of a shard's index: its bytes, or why the shard has no such part. Immutable. */
public final class Table {

  private final byte[] bytes;
  private final boolean isError;

  Table(byte[] bytes, boolean isError) {
    this.bytes = bytes;
    this.isError = isError;
  }

  static Table error(String message) {
    return new Table(message.getBytes(UTF_8), true);
  }

  /**
   * Returns a little-endian view.
   *
   * @throws PosixException EINVAL with the reason, if there is no table
   */
  public ByteBuffer contents() throws PosixException {
    if (isError) {
      throw new PosixException(Errno.EINVAL, new String(bytes, UTF_8));
    }
    return ByteBuffer.wrap(bytes).asReadOnlyBuffer().order(ByteOrder.LITTLE_ENDIAN);
  }

  public boolean isError() {
    return isError;
  }

  /** Returns the table or the message, which the caller must not change. */
  byte[] bytes() {
    return bytes;
  }
}

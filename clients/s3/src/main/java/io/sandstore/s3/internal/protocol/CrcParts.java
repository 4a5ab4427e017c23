package io.sandstore.s3.internal.protocol;

import java.nio.ByteBuffer;

/** The CRC of bytes that follow one another, of those of the parts. */
public final class CrcParts {

  private final int width;
  private final long polynomial;

  /**
   * @throws S3Exception for a sum that cannot be made of others
   */
  public CrcParts(Sum sum) throws S3Exception {
    this.width = 8 * sum.length();
    this.polynomial =
        switch (sum) {
          case CRC32 -> 0xEDB88320L;
          case CRC32C -> 0x82F63B78L;
          case CRC64NVME -> 0x9A6C9329AC4BC9B5L;
          case MD5, SHA1, SHA256 ->
              throw S3Error.INVALID_REQUEST.with(
                  sum + " does not support full-object checksums in multipart uploads");
        };
  }

  /**
   * @param length of the second's bytes
   */
  public byte[] join(byte[] first, byte[] second, long length) {
    long shifted = times(power(8 * length), number(first));
    long joined = shifted ^ number(second);
    return width == 64
        ? ByteBuffer.allocate(8).putLong(joined).array()
        : ByteBuffer.allocate(4).putInt((int) joined).array();
  }

  private long number(byte[] sum) {
    ByteBuffer bytes = ByteBuffer.wrap(sum);
    return width == 64 ? bytes.getLong() : Integer.toUnsignedLong(bytes.getInt());
  }

  /** x to a power, modulo the polynomial; the highest bit stands for 1. */
  private long power(long exponent) {
    long result = 1L << (width - 1);
    long square = 1L << (width - 2);
    for (long rest = exponent; rest > 0; rest >>>= 1) {
      if ((rest & 1) != 0) {
        result = times(square, result);
      }
      square = times(square, square);
    }
    return result;
  }

  private long times(long one, long other) {
    long product = 0;
    long factor = other;
    for (int bit = width - 1; bit >= 0; bit--) {
      if ((one >>> bit & 1) != 0) {
        product ^= factor;
      }
      factor = (factor & 1) == 0 ? factor >>> 1 : factor >>> 1 ^ polynomial;
    }
    return product;
  }
}

package io.sandstore.s3.internal.protocol;

import io.sandstore.host.internal.CrcPolynomial;
import java.nio.ByteBuffer;

/** The CRC of bytes that follow one another, of those of the parts. */
public final class CrcParts {

  private final CrcPolynomial polynomial;

  /**
   * @throws S3Exception for a sum that cannot be made of others
   */
  public CrcParts(Sum sum) throws S3Exception {
    this.polynomial =
        switch (sum) {
          case CRC32 -> new CrcPolynomial(32, 0xEDB88320L);
          case CRC32C -> CrcPolynomial.CRC32C;
          case CRC64NVME -> new CrcPolynomial(64, 0x9A6C9329AC4BC9B5L);
          case MD5, SHA1, SHA256 ->
              throw S3Error.INVALID_REQUEST.with(
                  sum + " does not support full-object checksums in multipart uploads");
        };
  }

  /**
   * @param length of the second's bytes
   */
  public byte[] join(byte[] first, byte[] second, long length) {
    long joined = polynomial.combine(number(first), number(second), polynomial.shift(length));
    return polynomial.width() == 64
        ? ByteBuffer.allocate(8).putLong(joined).array()
        : ByteBuffer.allocate(4).putInt((int) joined).array();
  }

  private long number(byte[] sum) {
    ByteBuffer bytes = ByteBuffer.wrap(sum);
    return polynomial.width() == 64 ? bytes.getLong() : Integer.toUnsignedLong(bytes.getInt());
  }
}

package io.sandstore.host.internal;

/**
 * Computes the CRC of concatenated data from the CRCs of its parts, like {@code crc32_combine_op}
 * in crc32.c of zlib 1.3.1. Polynomials are reflected: the highest of {@code width} bits is x^0.
 */
public record CrcPolynomial(int width, long bits) {
  public static final CrcPolynomial CRC32C = new CrcPolynomial(32, 0x82F63B78L);

  /** Returns x^(8 * length) modulo this polynomial. The length is in bytes and not negative. */
  public long shift(long length) {
    long power = 1L << (width - 1);
    long square = power >>> 8;
    for (long left = length; left != 0; left >>>= 1) {
      power = (left & 1) == 1 ? multiply(square, power) : power;
      square = multiply(square, square);
    }
    return power;
  }

  /** Combines two unsigned CRCs, given the {@link #shift} of the second part's length. */
  public long combine(long first, long second, long shift) {
    return multiply(shift, first) ^ second;
  }

  /** Multiplies over GF(2), modulo this polynomial: {@code multmodp} of zlib. */
  private long multiply(long a, long b) {
    long product = 0;
    long shifted = b;
    for (long bit = 1L << (width - 1); bit != 0; bit >>>= 1) {
      product ^= (a & bit) == 0 ? 0 : shifted;
      shifted = shifted >>> 1 ^ ((shifted & 1) == 0 ? 0 : bits);
    }
    return product;
  }
}

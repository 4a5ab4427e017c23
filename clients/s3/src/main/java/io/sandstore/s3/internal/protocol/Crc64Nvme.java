package io.sandstore.s3.internal.protocol;

/** The CRC of 64 bits that S3 prefers: reflected, begins and ends inverted. */
final class Crc64Nvme {

  private static final long POLYNOMIAL = 0x9A6C9329AC4BC9B5L;

  /** Of a byte that has 0 to 7 others behind it: eight bytes are taken at a time. */
  private static final long[][] TABLES = tables();

  private long state = ~0L;

  private static long[][] tables() {
    long[][] tables = new long[8][256];
    for (int i = 0; i < 256; i++) {
      long crc = i;
      for (int bit = 0; bit < 8; bit++) {
        crc = (crc & 1) == 0 ? crc >>> 1 : crc >>> 1 ^ POLYNOMIAL;
      }
      tables[0][i] = crc;
    }
    for (int i = 0; i < 256; i++) {
      for (int k = 1; k < 8; k++) {
        long before = tables[k - 1][i];
        tables[k][i] = before >>> 8 ^ tables[0][(int) before & 0xFF];
      }
    }
    return tables;
  }

  void update(byte[] bytes, int offset, int length) {
    long crc = state;
    int at = offset;
    int end = offset + length;
    for (; end - at >= 8; at += 8) {
      long next = 0;
      for (int k = 0; k < 8; k++) {
        next ^= TABLES[7 - k][(int) ((crc >>> (8 * k)) ^ bytes[at + k]) & 0xFF];
      }
      crc = next;
    }
    for (; at < end; at++) {
      crc = crc >>> 8 ^ TABLES[0][(int) (crc ^ bytes[at]) & 0xFF];
    }
    state = crc;
  }

  long value() {
    return ~state;
  }
}

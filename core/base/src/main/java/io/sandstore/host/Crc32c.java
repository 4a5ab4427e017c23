package io.sandstore.host;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * The checksum of blocks and payloads. Every pass over their bytes is made here, and told, so that
 * one too many is seen.
 */
public final class Crc32c {

  private Crc32c() {}

  /** Of what remains, whose position stays. One pass. */
  public static int of(ByteBuffer bytes, Telemetry telemetry) {
    CRC32C crc = new CRC32C();
    crc.update(bytes.duplicate());
    telemetry.summed(bytes.remaining());
    return (int) crc.getValue();
  }
}

package io.sandstore.block;

import io.sandstore.host.Crc32c;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.Telemetry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Optional;

/**
 * The scrubber's progress, stored in the file {@code scrub}:
 *
 * <pre>
 *   magic 8 | version 4 | block 8 | pass started 8 | verified since 8 | crc 4
 * </pre>
 *
 * <p>The file is overwritten in place and not fsynced: losing it only repeats work. Releases before
 * 0.3.0 ignore it.
 *
 * @param block the last block checked in this pass; 0 at its start
 * @param passStartedMs wall-clock time at which this pass started
 * @param verifiedSinceMs every block was written or verified after this wall-clock time
 */
record ScrubPosition(long block, long passStartedMs, long verifiedSinceMs) {

  static final int VERSION = 1;
  private static final long MAGIC = 0x53414E4453435242L; // SANDSCRB
  private static final String FILE = "scrub";
  private static final int BYTES = 40;
  private static final int CRC_AT = BYTES - Integer.BYTES;

  /** Returns empty if the file is missing, unreadable, corrupt or of another version. */
  static Optional<ScrubPosition> load(Disk disk) {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES);
    try (DiskFile file = disk.open(FILE, false)) {
      file.readFully(bytes, 0);
    } catch (IOException e) {
      return Optional.empty();
    }
    bytes.rewind();
    boolean valid =
        bytes.getLong() == MAGIC && bytes.getInt() == VERSION && bytes.getInt(CRC_AT) == crc(bytes);
    return valid
        ? Optional.of(new ScrubPosition(bytes.getLong(), bytes.getLong(), bytes.getLong()))
        : Optional.empty();
  }

  /** Returns this position without times in the future, for a clock that was set back. */
  ScrubPosition notAfter(long nowMs) {
    return new ScrubPosition(
        block, Math.min(passStartedMs, nowMs), Math.min(verifiedSinceMs, nowMs));
  }

  /** Returns a position from which a pass still reaches a block. */
  ScrubPosition before(long id) {
    long previous = id == 1 ? -1 : id - 1; // 0 would end the pass.
    return block != 0 && block < id
        ? this
        : new ScrubPosition(previous, passStartedMs, verifiedSinceMs);
  }

  void save(Disk disk) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(BYTES).putLong(MAGIC).putInt(VERSION);
    bytes.putLong(block).putLong(passStartedMs).putLong(verifiedSinceMs).putInt(crc(bytes));
    try (DiskFile file = disk.open(FILE, true)) {
      file.write(bytes.flip(), 0);
    }
  }

  private static int crc(ByteBuffer bytes) {
    return Crc32c.of(bytes.slice(0, CRC_AT), Telemetry.NONE);
  }
}

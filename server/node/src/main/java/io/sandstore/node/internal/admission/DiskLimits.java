package io.sandstore.node.internal.admission;

import io.sandstore.config.SpaceLimits;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A node's limits on one file system. Those in effect are stored in the data directory, as a line
 * with the format's version and the three numbers.
 *
 * @param headroomBytes stay free for the kubelet
 * @param headroomFiles inodes that stay free for the kubelet
 * @param capacityBytes of the data directory; {@link Long#MAX_VALUE}: no limit
 */
record DiskLimits(long headroomBytes, long headroomFiles, long capacityBytes) {

  static final DiskLimits NONE = new DiskLimits(0, 0, Long.MAX_VALUE);

  /**
   * With 1% of the file system, the distance from a threshold. It absorbs the nodes that allocate
   * at the same instant, their logs and compactions, and the image of an update.
   */
  private static final long MARGIN_BYTES = 1L << 30;

  private static final String FILE = "limits";
  private static final String TEMPORARY = FILE + ".tmp";
  private static final Pattern LINE = Pattern.compile("1 (\\d{1,19}) (\\d{1,19}) (\\d{1,19})\n");
  private static final int LINE_BYTES_MAX = 64;

  /** Ignores the thresholds of file systems that the disk is not on. */
  static DiskLimits of(SpaceLimits settings, Disk disk) throws IOException {
    long bytes = 0;
    long files = 0;
    for (SpaceLimits.Threshold threshold : settings.thresholds()) {
      long total = threshold.inodes() ? disk.totalFiles() : disk.totalBytes();
      if (total == Long.MAX_VALUE || !disk.sharesSpaceWith(threshold.watchedPath())) {
        continue;
      }
      long headroom = threshold.of(total) + total / 100;
      if (threshold.inodes()) {
        files = Math.max(files, headroom);
      } else {
        bytes = Math.max(bytes, headroom + MARGIN_BYTES);
      }
    }
    long capacity = settings.capacityBytes();
    return new DiskLimits(bytes, files, capacity == 0 ? Long.MAX_VALUE : capacity);
  }

  /** Returns {@link #NONE} if the file is missing or malformed, as that stops no writes. */
  static DiskLimits load(Disk disk) throws IOException {
    if (!disk.exists(FILE)) {
      return NONE;
    }
    try (DiskFile file = disk.open(FILE, false)) {
      byte[] text = new byte[(int) Math.min(file.size(), LINE_BYTES_MAX)];
      file.readFully(ByteBuffer.wrap(text), 0);
      Matcher line = LINE.matcher(new String(text, StandardCharsets.US_ASCII));
      return line.matches()
          ? new DiskLimits(
              Long.parseLong(line.group(1)),
              Long.parseLong(line.group(2)),
              Long.parseLong(line.group(3)))
          : NONE;
    } catch (NumberFormatException e) {
      return NONE;
    }
  }

  void save(Disk disk) throws IOException {
    String line = "1 " + headroomBytes + " " + headroomFiles + " " + capacityBytes + "\n";
    disk.delete(TEMPORARY);
    try (DiskFile file = disk.open(TEMPORARY, true)) {
      file.write(ByteBuffer.wrap(line.getBytes(StandardCharsets.US_ASCII)), 0);
      file.force();
    }
    disk.rename(TEMPORARY, FILE);
    disk.forceDirectory("");
  }

  /** Returns the looser of each pair of limits. */
  DiskLimits loosenedTo(DiskLimits other) {
    return new DiskLimits(
        Math.min(headroomBytes, other.headroomBytes),
        Math.min(headroomFiles, other.headroomFiles),
        Math.max(capacityBytes, other.capacityBytes));
  }

  boolean hasCapacity() {
    return capacityBytes != Long.MAX_VALUE;
  }
}

package io.sandstore.backup;

import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.Supplier;

/** Collects ranges into packs, so that many small blocks do not become as many files. */
final class PackWriter {

  private final BackupPlace place;
  private final int packBytes;
  private final Supplier<String> names;
  private final BackupPack.Builder index = BackupPack.newBuilder();
  private String name = "";
  private byte[] buffer = new byte[0];
  private int length;

  PackWriter(BackupPlace place, String cluster, int packBytes, Supplier<String> names) {
    this.place = place;
    this.packBytes = packBytes;
    this.names = names;
    index.setClusterId(cluster);
  }

  /** Adds a range of a block and returns its location, which is durable after {@link #flush}. */
  StoredRange add(long block, LiveBlock.Range range, byte[] bytes) throws IOException {
    if (index.getBlocksCount() == 0) {
      name = names.get();
    }
    int crc = BackupFiles.crc(bytes, 0, bytes.length);
    StoredRange stored = new StoredRange(block, range.start(), bytes.length, name, length, crc);
    index.addBlocks(stored.toRecord(range.id()));
    append(bytes);
    if (length >= packBytes) {
      flush();
    }
    return stored;
  }

  private void append(byte[] bytes) {
    if (length + bytes.length > buffer.length) {
      buffer = Arrays.copyOf(buffer, Math.max(length + bytes.length, 2 * buffer.length));
    }
    System.arraycopy(bytes, 0, buffer, length, bytes.length);
    length += bytes.length;
  }

  void flush() throws IOException {
    if (index.getBlocksCount() > 0) {
      append(BackupFiles.end(index.build()));
      place.put(name, buffer, length);
      index.clearBlocks();
      length = 0;
    }
  }
}

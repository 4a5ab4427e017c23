package io.sandstore.backup.internal.write;

import io.sandstore.backup.internal.format.BackupFiles;
import io.sandstore.backup.internal.format.StoredRange;
import io.sandstore.wire.BackupPack;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.Supplier;

/** Collects ranges or pages into larger files, so that each does not become a file of its own. */
final class PackWriter {

  /** Stores a complete file. */
  interface Sink {
    void put(String name, byte[] bytes, int length, BackupPack index) throws IOException;
  }

  /** Bounds the index, which is on the heap. */
  private static final int RANGES_MAX = 32_768;

  private final Sink sink;
  private final int packBytes;
  private final Supplier<String> names;
  private final BackupPack.Builder index = BackupPack.newBuilder();
  private String name = "";
  private byte[] buffer = new byte[0];
  private int length;

  PackWriter(String cluster, int packBytes, Supplier<String> names, Sink sink) {
    this.sink = sink;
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
    if (length >= packBytes || index.getBlocksCount() == RANGES_MAX) {
      flush();
    }
    return stored;
  }

  private void append(byte[] bytes) {
    if (length + bytes.length > buffer.length) {
      long doubled = Math.min(2L * buffer.length, packBytes + packBytes / 8L);
      buffer = Arrays.copyOf(buffer, (int) Math.max(length + bytes.length, doubled));
    }
    System.arraycopy(bytes, 0, buffer, length, bytes.length);
    length += bytes.length;
  }

  void flush() throws IOException {
    if (index.getBlocksCount() > 0) {
      BackupPack complete = index.build();
      append(BackupFiles.end(complete));
      sink.put(name, buffer, length, complete);
      index.clearBlocks();
      length = 0;
    }
  }
}

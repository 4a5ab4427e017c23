package io.sandstore.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import org.rocksdb.Options;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/**
 * Verifies table files on the device. A table never changes, so its modification time records when
 * it was last written or verified, across restarts and in every checkpoint that links it.
 */
final class TableScrub {

  private TableScrub() {}

  /** Verifies the first table that is due, and returns false if none is. */
  static boolean verifyNext(List<Path> tables, long nowMs, Duration period)
      throws IOException, RocksDBException {
    for (Path table : tables) {
      // A time in the future comes from a clock that was set back.
      if (Math.abs(nowMs - Files.getLastModifiedTime(table).toMillis()) >= period.toMillis()) {
        verify(table);
        Files.setLastModifiedTime(table, FileTime.fromMillis(nowMs));
        return true;
      }
    }
    return false;
  }

  private static void verify(Path table) throws RocksDBException {
    try (Options options = new Options()) {
      try {
        Database.verify(options.setUseDirectReads(true), table);
      } catch (RocksDBException e) {
        if (e.getStatus() != null && e.getStatus().getCode() == Status.Code.Corruption) {
          throw e;
        }
        // The file system may not support direct I/O.
        Database.verify(options.setUseDirectReads(false), table);
      }
    }
  }
}

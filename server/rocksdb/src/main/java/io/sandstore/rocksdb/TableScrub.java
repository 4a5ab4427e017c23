package io.sandstore.rocksdb;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import org.rocksdb.Options;
import org.rocksdb.RocksDBException;
import org.rocksdb.SstFileReader;

/**
 * Verifies table files on the device. A table never changes, so its modification time records when
 * it was last written or verified, across restarts and in every checkpoint that links it.
 */
final class TableScrub {

  private TableScrub() {}

  /**
   * Verifies the first table that is due, and returns false if none is. A table that cannot be
   * checked is reported after the others, unless it is corrupt.
   */
  static boolean verifyNext(List<Path> tables, long nowMs, Duration period)
      throws IOException, RocksDBException {
    IOException failure = null;
    for (Path table : tables) {
      try {
        // A time in the future comes from a clock that was set back.
        if (Math.abs(nowMs - Files.getLastModifiedTime(table).toMillis()) >= period.toMillis()) {
          try (Options options = new Options()) {
            boolean direct = tables.stream().anyMatch(TableScrub::opensDirectly);
            Database.verify(options.setUseDirectReads(direct), table);
          }
          Files.setLastModifiedTime(table, FileTime.fromMillis(nowMs));
          return true;
        }
      } catch (IOException | RocksDBException e) {
        if (Failure.isDamage(e)) {
          throw e;
        }
        failure = new IOException("cannot verify " + table + ": " + e.getMessage(), e);
      }
    }
    if (failure != null) {
      throw failure;
    }
    return false;
  }

  /** Fails for every table on a file system without direct I/O. */
  private static boolean opensDirectly(Path table) {
    try (Options options = new Options();
        SstFileReader reader = new SstFileReader(options.setUseDirectReads(true))) {
      reader.open(table.toString());
      return true;
    } catch (RocksDBException e) {
      return false;
    }
  }
}

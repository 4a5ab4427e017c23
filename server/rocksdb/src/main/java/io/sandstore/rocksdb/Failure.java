package io.sandstore.rocksdb;

import io.sandstore.host.internal.SystemError;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/** Classifies errors. RocksDB and Java report most errno values only as text. */
final class Failure {

  private Failure() {}

  static boolean isStall(Exception e) {
    return has(e, Status.Code.Incomplete);
  }

  /** Returns true if a later attempt may succeed. */
  static boolean isShortage(Exception e) {
    return isStall(e) || SystemError.isShortage(e);
  }

  /** Returns true if stored bytes are wrong. */
  private static boolean isCorruption(Exception e) {
    // RocksDB also reports a table that it cannot open as a corrupt manifest.
    return has(e, Status.Code.Corruption) && !isShortage(e) && !SystemError.EACCES.caused(e);
  }

  /** Returns true if a read failed because stored bytes are wrong or gone. */
  static boolean isDamage(Exception e) {
    return isCorruption(e)
        || has(e, Status.Code.NotFound)
        || SystemError.isAny(
            e, SystemError.ENOENT, SystemError.EIO, SystemError.EBADMSG, SystemError.EUCLEAN);
  }

  private static boolean has(Exception e, Status.Code code) {
    return e instanceof RocksDBException rocks
        && rocks.getStatus() != null
        && rocks.getStatus().getCode() == code;
  }
}

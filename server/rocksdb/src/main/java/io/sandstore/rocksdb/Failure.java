package io.sandstore.rocksdb;

import java.util.regex.Pattern;
import org.rocksdb.RocksDBException;
import org.rocksdb.Status;

/** Classifies errors. RocksDB and Java report most errno values only as text. */
final class Failure {
  private static final Pattern SHORTAGE =
      Pattern.compile("No space left|quota exceeded|Too many open files");
  private static final Pattern LOST =
      Pattern.compile("No such file|Input/output error|Bad message|Structure needs cleaning");

  private Failure() {}

  static boolean isStall(Exception e) {
    return has(e, Status.Code.Incomplete);
  }

  /** Returns true if a later attempt may succeed. */
  static boolean isShortage(Exception e) {
    return isStall(e) || mentions(e, SHORTAGE);
  }

  /** Returns true if stored bytes are wrong. */
  private static boolean isCorruption(Exception e) {
    // RocksDB also reports a table that it cannot open as a corrupt manifest.
    return has(e, Status.Code.Corruption)
        && !isShortage(e)
        && !e.toString().contains("Permission denied");
  }

  /** Returns true if a read failed because stored bytes are wrong or gone. */
  static boolean isDamage(Exception e) {
    return isCorruption(e) || has(e, Status.Code.NotFound) || mentions(e, LOST);
  }

  private static boolean mentions(Exception e, Pattern text) {
    return text.matcher(e.toString()).find();
  }

  private static boolean has(Exception e, Status.Code code) {
    return e instanceof RocksDBException rocks
        && rocks.getStatus() != null
        && rocks.getStatus().getCode() == code;
  }
}

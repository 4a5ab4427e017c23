package io.sandstore.mount;

import java.nio.ByteBuffer;

/**
 * Finds the writes that complete a transaction in one SQLite write-ahead log. Thread-safe.
 *
 * <p>SQLite writes each frame's header and then its page. The header of a commit has a nonzero
 * database size. A transaction that has overwritten its own frames leaves salts and checksums zero
 * at first, and ends by writing those headers again.
 */
final class WalCommits {
  private static final int HEADER_BYTES = 24;
  private static final int DATABASE_SIZE_OFFSET = 4;
  private static final int SALT_OFFSET = 8;

  /** Initially true, because a predecessor process may have received the header. */
  private boolean pageCompletes = true;

  private boolean headerCompletes;

  synchronized boolean isCompletedBy(ByteBuffer write) {
    boolean header = write.remaining() == HEADER_BYTES;
    if (header && write.getInt(write.position() + DATABASE_SIZE_OFFSET) != 0) {
      boolean valid = write.getLong(write.position() + SALT_OFFSET) != 0;
      boolean completes = valid && headerCompletes;
      pageCompletes = valid;
      headerCompletes = !valid;
      return completes;
    }
    boolean completes = pageCompletes && !header;
    pageCompletes = false;
    return completes;
  }
}

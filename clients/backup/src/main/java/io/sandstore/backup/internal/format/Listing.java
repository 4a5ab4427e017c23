package io.sandstore.backup.internal.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The entries of a directory in name order. */
interface Listing {
  /**
   * Returns the next entry, or null at the end.
   *
   * @throws DamagedBackupException for a corrupt page; the next call continues after it
   */
  @Nullable Entry next() throws IOException;
}

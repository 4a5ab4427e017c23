package io.sandstore.backup;

import java.io.IOException;

/** A file of a backup is not what was written; the message names it. */
public final class DamagedBackupException extends IOException {
  private static final long serialVersionUID = 1;

  public DamagedBackupException(String file, String how) {
    super(file + ": " + how);
  }
}

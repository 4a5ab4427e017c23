package io.sandstore.host;

import java.io.IOException;

/** A directory is not, or no longer, the disk that belongs there. */
public final class DiskMissingException extends IOException {

  private static final long serialVersionUID = 1;

  public DiskMissingException(String message) {
    super(message);
  }
}

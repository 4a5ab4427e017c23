package io.sandstore.mount.internal.nfs;

import java.io.IOException;

/** A failure that the NFS server detects itself. */
final class NfsException extends IOException {

  private static final long serialVersionUID = 1;

  private final Status status;

  NfsException(Status status, String message) {
    super(message);
    this.status = status;
  }

  Status status() {
    return status;
  }
}

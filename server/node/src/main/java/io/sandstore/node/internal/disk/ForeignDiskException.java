package io.sandstore.node.internal.disk;

import java.io.IOException;

/** A directory has contents that are not this node's, and must be left alone. */
final class ForeignDiskException extends IOException {

  private static final long serialVersionUID = 1;

  ForeignDiskException(String message) {
    super(message);
  }
}

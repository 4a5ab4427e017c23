package io.sandstore.block;

import java.io.IOException;

/**
 * Reports a fault in a medium or codec, as opposed to corrupt bytes. All replicas run the same
 * code, so treating it as corruption could record intact blocks as lost.
 */
final class ComponentException extends IOException {

  private static final long serialVersionUID = 1;

  ComponentException(String message, Throwable cause) {
    super(message, cause);
  }
}

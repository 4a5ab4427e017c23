package io.sandstore.mount.internal.rpc;

import java.io.IOException;

/** A message is truncated, or has a value outside its type. */
public final class XdrException extends IOException {

  private static final long serialVersionUID = 1;

  public XdrException(String message) {
    super(message);
  }
}

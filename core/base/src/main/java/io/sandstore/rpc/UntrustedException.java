package io.sandstore.rpc;

import java.io.IOException;

/** Two ends of a link do not accept each other, and will not until somebody changes a setting. */
public final class UntrustedException extends IOException {

  private static final long serialVersionUID = 1;

  public UntrustedException(String message) {
    super(message);
  }
}

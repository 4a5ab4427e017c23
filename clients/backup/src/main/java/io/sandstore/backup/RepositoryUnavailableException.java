package io.sandstore.backup;

import java.io.IOException;

/** A repository did not respond, or reported a temporary error. The request may be repeated. */
public final class RepositoryUnavailableException extends IOException {

  private static final long serialVersionUID = 1L;

  public RepositoryUnavailableException(IOException cause) {
    super(cause.getMessage(), cause);
  }
}

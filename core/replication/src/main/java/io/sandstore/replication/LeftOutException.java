package io.sandstore.replication;

import java.io.IOException;

/**
 * The others went on without this process, and what it knows counts no more. Nothing is wrong with
 * the machine: it may begin again at once, as one that knows nothing.
 */
public final class LeftOutException extends IOException {

  private static final long serialVersionUID = 1;

  public LeftOutException(String message) {
    super(message);
  }
}

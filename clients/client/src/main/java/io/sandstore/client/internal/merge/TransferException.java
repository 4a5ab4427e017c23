package io.sandstore.client.internal.merge;

import java.io.IOException;

/** The contents or the format of a repository prevent a transfer. The cluster itself works. */
final class TransferException extends IOException {
  private static final long serialVersionUID = 1;

  TransferException(String reason) {
    super(reason);
  }
}

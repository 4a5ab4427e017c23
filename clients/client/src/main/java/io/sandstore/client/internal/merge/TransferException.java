package io.sandstore.client.internal.merge;

import java.io.IOException;

/** The contents or the format of a repository prevent a transfer. The cluster itself works. */
final class TransferException extends IOException {
  private static final long serialVersionUID = 1;
  private static final int CHARS_MAX = 500;

  /** The reason may quote names from the workspace, so it is shortened and made printable. */
  TransferException(String reason) {
    super(reason.substring(0, Math.min(reason.length(), CHARS_MAX)).replaceAll("\\p{C}", "?"));
  }
}

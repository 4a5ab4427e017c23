package io.sandstore.client.internal.writeback;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;

/** Decides what becomes of a journal's changes that sending again cannot commit. */
public sealed interface Recovery permits Rescues, RejectedCreates {

  /**
   * The reason why a batch stopped.
   *
   * @param ofFirst whether it concerns only the oldest change, and not all
   */
  record Failure(Throwable cause, boolean ofFirst) {
    Errno errno() {
      return cause instanceof PosixException e ? e.errno() : Errno.EIO;
    }
  }

  /** Replaces or removes the failed changes. Nothing else changes the journal meanwhile. */
  void resolve(Journal journal, Failure failure) throws IOException;
}

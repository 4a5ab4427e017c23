package io.sandstore.rpc.internal;

import io.sandstore.host.internal.IoCall;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** Runs operations for which some errors are expected results. Other errors are thrown. */
public final class Attempts {

  private Attempts() {}

  /** Returns the operation's result, or empty if it fails with an expected error. */
  public static <T> Optional<T> get(IoCall<T> action, Errno... expected) throws IOException {
    try {
      return Optional.of(action.run());
    } catch (PosixException e) {
      if (!List.of(expected).contains(e.errno())) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Returns false if the operation fails with an expected error. */
  public static boolean run(IoTask task, Errno... expected) throws IOException {
    return get(task.asCall(), expected).isPresent();
  }
}

package io.sandstore.host.internal;

import java.io.IOException;

/** An operation without arguments or a result. */
@FunctionalInterface
public interface IoTask {
  void run() throws IOException;

  /** Returns a call that runs this task and returns true. */
  default IoCall<Boolean> asCall() {
    return () -> {
      run();
      return true;
    };
  }
}

package io.sandstore.chaos.mixed;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.util.Arrays;

/** Translates the error texts of the command line and the MCP server. */
final class Errors {

  private Errors() {}

  /** Returns an exception with the first error code in the text, or with EIO. */
  static PosixException parse(String text) {
    Errno errno =
        Arrays.stream(text.split("\\W+"))
            .flatMap(word -> Arrays.stream(Errno.values()).filter(code -> code.name().equals(word)))
            .findFirst()
            .orElse(Errno.EIO);
    return new PosixException(errno, text.strip());
  }

  static boolean isDenial(PosixException e) {
    return e.errno() == Errno.EACCES || e.errno() == Errno.EPERM;
  }

  /** Returns true if the call may or may not have taken effect. */
  static boolean isUncertain(PosixException e) {
    return e.errno() == Errno.ETIMEDOUT || e.errno() == Errno.EAGAIN;
  }
}

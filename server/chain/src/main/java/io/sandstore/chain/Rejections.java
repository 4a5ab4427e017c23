package io.sandstore.chain;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;

/** Errors for requests that a member did not accept and that the caller may retry. */
final class Rejections {

  private Rejections() {}

  static PosixException notPrimary() {
    return new PosixException(Errno.NOT_PRIMARY, "this node is not the primary");
  }

  static PosixException busy(String why) {
    return new PosixException(Errno.EAGAIN, why);
  }

  static PosixException noLeases() {
    return new PosixException(
        Errno.NOT_PRIMARY, "this member does not hold leases from the other members");
  }
}

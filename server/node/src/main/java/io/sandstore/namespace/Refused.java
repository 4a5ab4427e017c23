package io.sandstore.namespace;

import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;

/** A command or query cannot be done; nothing was changed. An ordinary outcome: no stack trace. */
final class Refused extends RuntimeException {

  private static final long serialVersionUID = 1;

  private final Errno errno;

  Refused(Errno errno, String message) {
    super(message, null, false, false);
    this.errno = errno;
  }

  /** Rejects an operation that needs a higher feature level than the cluster has. */
  static Refused levelTooLow(FeatureLevel current, FeatureLevel needed) {
    return new Refused(
        Errno.EPROTO,
        ("the cluster is at feature level %d, but this"
                + " operation needs level %d: upgrade all nodes")
            .formatted(current.number(), needed.number()));
  }

  Fault fault() {
    return Fault.newBuilder().setErrno(errno).setMessage(String.valueOf(getMessage())).build();
  }
}

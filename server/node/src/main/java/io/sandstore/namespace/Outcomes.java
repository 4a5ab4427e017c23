package io.sandstore.namespace;

import io.sandstore.wire.Outcome;

/** Builds the outcomes of commands. */
final class Outcomes {

  private Outcomes() {}

  static Outcome value(long value) {
    return Outcome.newBuilder().setValue(value).build();
  }

  static Outcome attributes(Inode inode) {
    return Outcome.newBuilder().setAttributes(inode.attributes()).build();
  }

  static Outcome fault(Refused refused) {
    return Outcome.newBuilder().setFault(refused.fault()).build();
  }
}

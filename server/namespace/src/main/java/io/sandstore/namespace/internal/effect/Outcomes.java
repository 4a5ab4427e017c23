package io.sandstore.namespace.internal.effect;

import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Inode;
import io.sandstore.wire.Outcome;

/** Builds the outcomes of commands. */
public final class Outcomes {

  private Outcomes() {}

  public static Outcome value(long value) {
    return Outcome.newBuilder().setValue(value).build();
  }

  public static Outcome attributes(Inode inode) {
    return Outcome.newBuilder().setAttributes(inode.attributes()).build();
  }

  public static Outcome fault(Refused refused) {
    return Outcome.newBuilder().setFault(refused.coded()).build();
  }
}

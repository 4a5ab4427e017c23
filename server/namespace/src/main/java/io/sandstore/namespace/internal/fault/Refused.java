package io.sandstore.namespace.internal.fault;

import io.sandstore.namespace.FeatureLevel;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;

/** Rejects a command or query before it changes anything. An ordinary result: no stack trace. */
public final class Refused extends RuntimeException {
  private static final long serialVersionUID = 2;

  private final Fault coded;

  /** The arguments are stored as strings, so each must print alike on every node and release. */
  public Refused(Errno errno, Reason reason, Object... arguments) {
    this(code(errno, reason, arguments));
  }

  private Refused(Fault.Builder coded) {
    super(null, null, false, false);
    this.coded = coded.build();
  }

  private static Fault.Builder code(Errno errno, Reason reason, Object... arguments) {
    assert reason.first.chars().filter(c -> c == '{').count() == arguments.length : reason;
    Fault.Builder fault = Fault.newBuilder().setErrno(errno).setCode(reason.code);
    for (Object argument : arguments) {
      fault.addArguments(argument.toString());
    }
    return fault;
  }

  /** Rejects an operation that needs a higher feature level than the cluster has. */
  public static Refused levelTooLow(FeatureLevel current, FeatureLevel needed) {
    return new Refused(Errno.EPROTO, Reason.LEVEL_TOO_LOW, current.number(), needed.number());
  }

  /** Returns the rejection of a larger operation, with this one as its cause. */
  public Refused causing(Reason reason) {
    return new Refused(code(coded.getErrno(), reason).setCause(coded));
  }

  /** Returns the fault without a message, for the outcome of a command that is being applied. */
  public Fault coded() {
    return coded;
  }

  /**
   * Returns the fault with its message, for a response. Only {@link Reason#LEVEL_TOO_LOW} keeps its
   * code and arguments, because the node adds when the level will rise.
   */
  public Fault fault() {
    Fault described = Reason.describe(coded, reason -> reason.current);
    return Reason.LEVEL_TOO_LOW.is(coded)
        ? coded.toBuilder().mergeFrom(described).build()
        : described;
  }

  @Override
  public String getMessage() {
    return fault().getMessage();
  }
}

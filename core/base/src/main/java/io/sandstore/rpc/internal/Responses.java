package io.sandstore.rpc.internal;

import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Outcome;

/** Converts the faults in responses to exceptions. */
public final class Responses {

  private Responses() {}

  /** Returns the outcome of a command, or throws its fault. */
  public static Outcome check(Outcome response) throws PosixException {
    if (response.hasFault()) {
      throw PosixException.of(response.getFault());
    }
    return response;
  }

  /** Returns the answer to a query, or throws its fault. */
  public static Answer check(Answer response) throws PosixException {
    if (response.hasFault()) {
      throw PosixException.of(response.getFault());
    }
    return response;
  }
}

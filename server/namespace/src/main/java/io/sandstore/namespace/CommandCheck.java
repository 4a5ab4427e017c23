package io.sandstore.namespace;

import io.sandstore.host.Subject.Role;
import io.sandstore.namespace.internal.command.Checks;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.namespace.internal.fault.Reason;
import io.sandstore.namespace.internal.fault.Refused;
import io.sandstore.namespace.internal.table.Limits;
import io.sandstore.wire.Command;
import io.sandstore.wire.Compound;
import io.sandstore.wire.Credentials;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Fault;
import java.util.Optional;
import java.util.Set;

/**
 * Rejects requests that are invalid in every state of the namespace, so that they never enter the
 * log. The rules of each command are in its {@code Operation}.
 */
public final class CommandCheck {
  /** Files that one {@code Evict} may name. */
  public static final int EVICTED_MAX = Limits.EVICTED_MAX;

  /** Steps of one {@code Compound}. */
  public static final int STEPS_MAX = Limits.STEPS_MAX;

  private CommandCheck() {}

  /** Why a command must not get into the log; empty if it may. */
  public static Optional<Fault> fault(Command command) {
    try {
      checkFields(command);
      Checks.checkNumbering(command);
      Operations.of(command).validate();
      return Optional.empty();
    } catch (Refused refused) {
      return Optional.of(refused.fault());
    }
  }

  /** Why nobody can be the one that these name; empty if somebody can. */
  public static Optional<Fault> fault(Credentials credentials) {
    try {
      Limits.check(credentials);
      return Optional.empty();
    } catch (Refused refused) {
      return Optional.of(refused.fault());
    }
  }

  /** Two operations in one: this release would carry out one of them, and a later one the other. */
  private static void checkFields(Command command) {
    if (!command.getUnknownFields().asMap().isEmpty()) {
      throw new Refused(Errno.EPROTO, Reason.UNKNOWN_COMMAND);
    }
  }

  /** True for what nodes propose by themselves and never on behalf of a client. */
  public static boolean isOfNodes(Command command) {
    return Operations.of(command).roles().equals(Set.of(Role.NODE));
  }

  /** Returns how many steps a compound command may have. */
  public static int stepsMax(Compound op) {
    return Limits.stepsMax(op);
  }
}

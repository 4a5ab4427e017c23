package io.sandstore.replication;

import io.sandstore.host.Deadline;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.function.BooleanSupplier;

/** Changes the members of a running {@link CommandLog}, one change at a time. Thread-safe. */
public interface MemberControl {

  /**
   * The primary's contact with a member.
   *
   * @param silence since its last response, or since this primary was elected
   * @param alive the silence is shorter than an election timeout
   * @param current it is alive and has nearly all of the log
   */
  record Contact(Duration silence, boolean alive, boolean current) {
    private static final Contact NONE = new Contact(Duration.ZERO, false, false);
  }

  /** The committed members, and the primary's contact with each by id. */
  record Roster(Configuration members, long primary, Map<Long, Contact> contacts) {
    public Contact contact(Member member) {
      return contacts.getOrDefault(member.getId(), Contact.NONE);
    }
  }

  /** Computes the next configuration on the log's thread, so it must not block. */
  @FunctionalInterface
  interface Change {
    /** Returns members whose voters differ by at most one, or the same members for no change. */
    Configuration apply(Roster roster) throws PosixException;
  }

  /**
   * Commits a change, and returns the roster once this member has applied it.
   *
   * @throws PosixException NOT_PRIMARY or EAGAIN, after which the change may still take effect; or
   *     the change's own rejection
   */
  Roster change(Change change, Deadline deadline) throws IOException, InterruptedException;

  /**
   * Like {@link #change}, but pauses proposals until the whole log is applied. The state that the
   * change reads is then exactly the one to which it applies.
   */
  Roster changeWhileIdle(Change change, Deadline deadline) throws IOException, InterruptedException;

  /**
   * Registers a callback for the removal of this member, after which the log stops.
   *
   * @param keepsRunning returns false if the process is to halt
   */
  void whenRemoved(BooleanSupplier keepsRunning);
}

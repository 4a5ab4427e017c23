package io.sandstore.host;

import io.sandstore.wire.Header;
import io.sandstore.wire.StageTotals;
import java.util.List;
import java.util.Optional;
import java.util.function.IntSupplier;

/**
 * Where the figures of a process go. Calls are quick, do not fail, and come from any thread; times
 * are nanoseconds.
 */
public interface Telemetry {

  /** What clients experience at this process, over the last seconds. */
  record Rates(double operationsPerSecond, double p50Millis, double p99Millis) {}

  /** The bytes that this process has transferred over all connections since it started. */
  record NetworkBytes(long sentBytes, long receivedBytes) {}

  /** A change of state, as it was logged. */
  record Event(long timeMs, String text) {}

  /**
   * A request was answered.
   *
   * @param client true if a client asked, false if another node did
   * @param outcome {@code ok} or the name of the refusal
   */
  default void request(String operation, boolean client, String outcome, long nanos) {}

  /**
   * A client's request was answered, and spent its time in this node as the timer shows.
   *
   * @param fromClient false if another node forwarded it, and so has counted it
   */
  default void staged(String operation, boolean fromClient, RequestTimer timer) {}

  /** This process received the response to a request, so long after it started to send it. */
  default void called(Header.BodyCase request, long nanos) {}

  /** The calling thread waited for another process, other than through the {@link Clock}. */
  default void blocked(long nanos) {}

  /** Bytes went over a link. */
  default void network(long sent, long received) {}

  /** A checksum was computed over this many bytes of a block or a payload: one pass. */
  default void summed(int bytes) {}

  /** Entries were appended to the log and forced. */
  default void logged(int entries, long bytes, long nanos) {}

  /**
   * Commands of one entry were answered by the primary.
   *
   * @param queued until they were proposed together
   * @param replicated until a majority had forced them
   * @param applied until their outcomes were known
   */
  default void committed(int commands, long queued, long replicated, long applied) {}

  /**
   * A new block was stored for a client.
   *
   * @param named until it had an id
   * @param copied until its holders had made it durable
   */
  default void blockWritten(long named, long copied) {}

  /** A block was copied to this node for a move, whether or not the move then commits. */
  default void blockMoved(int bytes) {}

  /**
   * Bytes of a block were read for a client.
   *
   * @param source where they were: {@code memory}, {@code disk}, or {@code node} for another one
   */
  default void blockRead(String source, long nanos) {}

  /** The member took a role in the log. */
  default void role(String role) {}

  /** There is a queue (or a pool) by this name; in the place of an earlier one. */
  default void queue(String name, IntSupplier depth) {}

  /** Something was dropped or refused because a queue was full. */
  default void rejected(String queue) {}

  default NetworkBytes networkBytes() {
    return new NetworkBytes(0, 0);
  }

  /** Returns the sums of all {@link #staged} requests, if they are recorded. */
  default Optional<StageTotals> stages() {
    return Optional.empty();
  }

  /** Returns all metrics in the Prometheus text format; empty if none are recorded. */
  default String exposition() {
    return "";
  }

  default Rates rates() {
    return new Rates(0, 0, 0);
  }

  /** The latest changes of state, oldest first. */
  default List<Event> events() {
    return List.of();
  }

  /** Not a {@link None}: two threads that initialize it and this interface could deadlock. */
  Telemetry NONE = new Telemetry() {};

  /** Keeps nothing. */
  class None implements Telemetry {}
}

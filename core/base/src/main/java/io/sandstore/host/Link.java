package io.sandstore.host;

import io.sandstore.wire.Header;
import io.sandstore.wire.SocketOffer;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A two-way stream of frames. Any thread may send; one thread receives. A link that failed once is
 * of no more use.
 */
public interface Link extends Closeable {

  /** Sends a frame; blocks while the other side does not read. Does not release the frame. */
  void send(Frame frame) throws IOException;

  /** The next frame, to be released by the caller, or null when the other side closed. */
  @Nullable Frame receive() throws IOException;

  /** The other end, for logs. */
  String remote();

  /**
   * Who the other end has shown to be; waits until it has. Of a link on which that is {@link
   * Proof.Refused} nothing may be carried out.
   */
  default Proof proof() throws IOException {
    return new Proof.None();
  }

  /**
   * What the next frame may have at most, in its header and beside it; for the thread that reads.
   */
  default void limitNext(int bytes) {}

  /**
   * Frames whose header this does not want arrive without their payload, for which no memory is
   * taken; for the thread that reads.
   */
  default void takePayloads(Predicate<Header> wanted) {}

  /**
   * Charges the memory of received payloads to a quota; for the thread that reads.
   *
   * @param quota waits until it can reserve that many bytes, and returns their idempotent release
   */
  default void chargePayloads(IntFunction<Runnable> quota) {}

  /**
   * True if a frame began to arrive or to leave, and nothing of it moved for this long: what it
   * holds, others wait for.
   */
  default boolean isStuck(Duration limit) {
    return false;
  }

  /**
   * Lets the other end continue this link on a Unix socket. For the thread that reads, once, after
   * it has admitted that end. Send the offer in the next frame, and nothing else until a frame
   * arrives.
   */
  default Optional<SocketOffer> offerSocket() {
    return Optional.empty();
  }

  /**
   * Continues on the offered socket if the other end is on this machine, and otherwise changes
   * nothing. For the thread that reads, before any further frame is sent. {@link #proof} and {@link
   * #remote} remain valid.
   */
  default void acceptSocket(SocketOffer offer) {}

  /** Tells the link that its other end is a node: its payloads are accounted for apart. */
  void markNode();

  @Override
  void close();
}

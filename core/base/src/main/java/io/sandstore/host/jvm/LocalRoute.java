package io.sandstore.host.jvm;

import io.sandstore.wire.SocketOffer;
import java.nio.channels.SocketChannel;
import java.util.Optional;

/**
 * One end's means to move a TLS connection to a Unix socket (decision 68).
 *
 * <ol>
 *   <li>With its handshake reply, the node sends a {@link SocketOffer} over TLS.
 *   <li>A client on the same machine connects to the socket, and both ends prove that they know the
 *       offer's secret.
 *   <li>The client closes the TCP connection, and the frames continue on the socket. Any frame over
 *       TLS instead declines the offer.
 * </ol>
 */
interface LocalRoute {

  /** Keeps connections where they are. */
  LocalRoute NONE = new LocalRoute() {};

  /** Creates an offer for one accepted connection, which the caller must end. */
  default Optional<LocalListener.Offer> offer() {
    return Optional.empty();
  }

  /** Returns an authenticated connection to the offered socket, or empty if there can be none. */
  default Optional<SocketChannel> connect(SocketOffer offer) {
    return Optional.empty();
  }
}

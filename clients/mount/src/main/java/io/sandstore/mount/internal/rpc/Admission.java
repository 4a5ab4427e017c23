package io.sandstore.mount.internal.rpc;

import io.sandstore.host.LogLimit;
import java.net.SocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Selects the one connection that is served. A kernel uses one at a time, so a second connection
 * with valid credentials has copied them. Thread-safe.
 */
final class Admission {

  private static final Logger LOG = LoggerFactory.getLogger(Admission.class);

  private final Predicate<SocketAddress> allowsPeer;
  private final AtomicReference<@Nullable SocketChannel> admitted = new AtomicReference<>();
  private final LogLimit warnings = new LogLimit(Duration.ofSeconds(10), System::nanoTime);

  Admission(Predicate<SocketAddress> allowsPeer) {
    this.allowsPeer = allowsPeer;
  }

  /** Returns true if a socket is the admitted one, or has now become that. */
  boolean admit(SocketChannel socket, SocketAddress peer) {
    if (isAdmitted(socket)) {
      return true;
    }
    if (!isTaken() && allowsPeer.test(peer) && admitted.compareAndSet(null, socket)) {
      return true;
    }
    String reason = isTaken() ? "another one is open" : "it cannot be the kernel's";
    warnings.say(more -> LOG.warn("closed a connection from {}: {}{}", peer, reason, more));
    return false;
  }

  boolean isAdmitted(SocketChannel socket) {
    return socket.equals(admitted.get());
  }

  boolean isTaken() {
    return admitted.get() != null;
  }

  /** Lets another connection follow, if this was the admitted one. */
  void release(SocketChannel socket) {
    admitted.compareAndSet(socket, null);
  }
}

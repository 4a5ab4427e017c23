package io.sandstore.rpc;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Link;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;

/** Sends frames to one peer, and closes a connection whose send is overdue. Thread-safe. */
final class SendWatchdog {

  /** How often somebody looks whether a send hangs, which may so much outlast its deadline. */
  private static final Duration LOOK_EVERY = Duration.ofMillis(100);

  private static final int LOOKS_WITHOUT_SENDING = 50;

  /** Larger payloads may not fit into the socket's buffer: sending them can hang. */
  private static final int WATCHED_BYTES = 16 << 10;

  private final Host host;
  private final String address;
  private final Future<?> closed;

  /** Large frames that are being sent. */
  private final Set<Sending> sending = ConcurrentHashMap.newKeySet();

  private final AtomicBoolean watching = new AtomicBoolean();

  SendWatchdog(Host host, String address, Future<?> closed) {
    this.host = host;
    this.address = address;
    this.closed = closed;
  }

  /** A peer that does not read must not hold up its caller: the link breaks at the deadline. */
  void send(Link link, Frame frame, Deadline deadline) throws IOException, InterruptedException {
    if (frame.payloadBytes() <= WATCHED_BYTES) {
      link.send(frame);
      return;
    }
    Sending own = new Sending(link, deadline);
    sending.add(own);
    watch();
    try {
      link.send(frame);
    } catch (IOException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException(e.getMessage()); // which is why the link broke
      }
      throw e;
    } finally {
      sending.remove(own);
    }
  }

  /** A frame on its way, equal to no other one. */
  private static final class Sending {
    final Link link;
    final Deadline deadline;

    Sending(Link link, Deadline deadline) {
      this.link = link;
      this.deadline = deadline;
    }
  }

  /** One thread looks after all that are sending, so that each can send for itself. */
  private void watch() {
    if (watching.compareAndSet(false, true)) {
      host.threads().start("sending to " + address, this::watchLoop);
    }
  }

  /** Breaks links that hang in a send; ends when nothing was sent for a while. */
  private void watchLoop() {
    try {
      for (int idle = 0; idle < LOOKS_WITHOUT_SENDING && !closed.isDone(); idle++) {
        host.clock().sleep(LOOK_EVERY);
        idle = sending.isEmpty() ? idle : 0;
        for (Sending late : sending) {
          if (late.deadline.passed()) {
            late.link.close();
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      watching.set(false);
    }
    if (!sending.isEmpty() && !closed.isDone()) {
      watch(); // it began while this one ended
    }
  }
}

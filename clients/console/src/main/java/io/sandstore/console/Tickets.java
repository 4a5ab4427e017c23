package io.sandstore.console;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * Authorizes downloads, for which a browser cannot send the token. A ticket is valid for one reply,
 * once, for a short time, so the browser's list of downloads holds no secret. Thread-safe.
 */
final class Tickets {
  static final String PATH = "/download";
  static final Duration LIFETIME = Duration.ofMinutes(1);

  /** Beyond this number of unused tickets, the oldest is dropped. */
  static final int TICKETS_MAX = 64;

  private record Ticket(Reply reply, Instant expires) {}

  private final InstantSource clock;
  private final SequencedMap<String, Ticket> tickets = new LinkedHashMap<>();

  Tickets(InstantSource clock) {
    this.clock = clock;
  }

  synchronized String issue(Reply reply) {
    String secret = Guard.newSecret();
    tickets.put(secret, new Ticket(reply, clock.instant().plus(LIFETIME)));
    if (tickets.size() > TICKETS_MAX) {
      tickets.pollFirstEntry();
    }
    return secret;
  }

  synchronized Optional<Reply> redeem(String secret) {
    return Optional.ofNullable(tickets.remove(secret))
        .filter(ticket -> clock.instant().isBefore(ticket.expires()))
        .map(Ticket::reply);
  }
}

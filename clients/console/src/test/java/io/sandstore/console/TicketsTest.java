package io.sandstore.console;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class TicketsTest {
  private final Reply reply = Reply.attachment("file", out -> out.write(1));
  private Instant now = Instant.EPOCH;
  private final Tickets tickets = new Tickets(() -> now);

  @Test
  void ticketExpiresAtTheEndOfItsLifetime() {
    String early = tickets.issue(reply);
    String late = tickets.issue(reply);
    now = now.plus(Tickets.LIFETIME).minusMillis(1);
    assertThat(tickets.redeem(early)).contains(reply);
    now = now.plusMillis(1);
    assertThat(tickets.redeem(late)).isEmpty();
  }

  @Test
  void ticketBeyondTheLimitDropsOnlyTheOldest() {
    List<String> issued =
        Stream.generate(() -> tickets.issue(reply)).limit(Tickets.TICKETS_MAX + 1).toList();
    assertThat(tickets.redeem(issued.get(0))).isEmpty();
    assertThat(tickets.redeem(issued.get(1))).contains(reply);
  }
}

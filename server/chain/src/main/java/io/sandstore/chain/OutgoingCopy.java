package io.sandstore.chain;

import io.sandstore.host.Host;
import io.sandstore.replication.StateMachine;
import io.sandstore.wire.Configuration;
import java.io.IOException;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a frozen state to a joining member. A new copy cancels the previous one, whose receiver may
 * be gone. Only the chain's thread uses it.
 */
final class OutgoingCopy {

  private static final Logger log = LoggerFactory.getLogger(OutgoingCopy.class);

  private final Host host;
  private final ChainCore core;
  private final StateMachine machine;
  private final Copies copies;
  private final Consumer<LongConsumer> chainThread;
  private StateMachine.@Nullable Frozen copying;

  /**
   * @param chainThread runs a task on the chain's thread, with the current time
   */
  OutgoingCopy(
      Host host,
      ChainCore core,
      StateMachine machine,
      Copies copies,
      Consumer<LongConsumer> chainThread) {
    this.host = host;
    this.core = core;
    this.machine = machine;
    this.copies = copies;
    this.chainThread = chainThread;
  }

  /** Starts to send the state, which must be at this index. */
  void start(long to, long index, Membership membership) {
    cancel();
    StateMachine.Frozen state = machine.freeze();
    copying = state;
    Configuration then = membership.applied();
    String joins = membership.name(to);
    host.threads()
        .start(
            "copy to " + joins,
            () -> {
              try (state) {
                copies.send(joins, to, index, state, then);
              } catch (IOException e) {
                log.info("the state transfer to {} failed: {}", joins, e.getMessage());
              } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
              } finally {
                chainThread.accept(at -> copySent(to, state));
              }
            });
  }

  private void copySent(long to, StateMachine.Frozen state) {
    if (copying == state) { // Otherwise a later copy is in flight.
      copying = null;
      core.copySent(to);
    }
  }

  void cancel() {
    if (copying != null) {
      copying.close();
      copying = null;
    }
  }
}

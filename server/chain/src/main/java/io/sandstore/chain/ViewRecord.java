package io.sandstore.chain;

import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.replication.Views;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and updates the record that lists the chain's members. Each access runs on a thread of its
 * own, and its result goes to the core on the chain's thread.
 */
final class ViewRecord {

  private static final Logger log = LoggerFactory.getLogger(ViewRecord.class);

  /** A single member polls the record, because no peer would report that an operator removed it. */
  private static final Duration POLL = Duration.ofSeconds(2);

  private final Host host;
  private final Views views;
  private final ChainCore core;
  private final Consumer<LongConsumer> chainThread;
  private long polledAt;
  private volatile String trouble = "";

  /**
   * @param chainThread runs a task on the chain's thread, with the current time
   */
  ViewRecord(Host host, Views views, ChainCore core, Consumer<LongConsumer> chainThread) {
    this.host = host;
    this.views = views;
    this.core = core;
    this.chainThread = chainThread;
    this.polledAt = host.clock().nanos();
  }

  /** Returns the last failure, or an empty string. Thread-safe. */
  String trouble() {
    return trouble;
  }

  void pollIfAlone(long at) {
    if (core.view().chain().size() == 1 && at - polledAt >= POLL.toNanos()) {
      polledAt = at;
      startRead();
    }
  }

  void startRead() {
    host.threads().start("read the chain's record", this::read);
  }

  void startSwap(ChainView next) {
    host.threads().start("change the chain's record", () -> swap(next));
  }

  private void read() {
    try {
      Optional<ChainView> found = ChainView.of(views.read(ChainView.RECORD));
      trouble = "";
      if (found.isPresent()) {
        chainThread.accept(at -> core.view(found.get(), at));
        return;
      }
      trouble = views.place(ChainView.RECORD) + " does not exist";
    } catch (IOException | RuntimeException | Error e) { // The core must get a result.
      trouble = "cannot read the chain's membership record: " + Failures.describe(e);
    }
    chainThread.accept(at -> core.viewFailed());
  }

  private void swap(ChainView next) {
    try {
      Optional<ChainView> now =
          ChainView.of(views.compareAndSet(ChainView.RECORD, next.version(), next.fields()));
      trouble = "";
      if (now.isPresent()) {
        chainThread.accept(at -> core.swapped(now.get(), at));
        return;
      }
    } catch (IOException | RuntimeException | Error e) {
      trouble = "cannot update the chain's membership record: " + Failures.describe(e);
      log.info("{}", trouble);
    }
    chainThread.accept(at -> core.swapFailed());
  }
}

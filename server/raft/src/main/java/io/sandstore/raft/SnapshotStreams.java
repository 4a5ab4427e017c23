package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.replication.Configurations;
import io.sandstore.rpc.LostException;
import io.sandstore.wire.Member;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Streams the leader's snapshot to members that are too far behind for the log, each on its own
 * thread, and replaces the snapshot if it turns out to be corrupt.
 */
final class SnapshotStreams {

  private static final Logger log = LoggerFactory.getLogger(SnapshotStreams.class);

  /** Delay before a failed stream is reported to the core, which then retries it. */
  private static final Duration RETRY_DELAY = Duration.ofMillis(200);

  private static final Duration EXPORT_RETRY_DELAY = Duration.ofSeconds(2);
  private static final Duration RENEWAL_TIMEOUT = Duration.ofMinutes(5);

  private final Host host;
  private final Clock clock;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final Applier applier;
  private final RaftStatus status;
  private final DiskTasks diskTasks;
  private final SnapshotSender sender;

  SnapshotStreams(
      Host host,
      long self,
      Transport transport,
      SnapshotStore snapshots,
      int chunkBytes,
      RaftInbox inbox,
      RaftCore core,
      Applier applier,
      RaftStatus status,
      DiskTasks diskTasks) {
    this.host = host;
    this.clock = host.clock();
    this.inbox = inbox;
    this.core = core;
    this.applier = applier;
    this.status = status;
    this.diskTasks = diskTasks;
    this.sender =
        new SnapshotSender(
            snapshots, applier.machineOnDisk(), transport, this::renew, self, chunkBytes);
  }

  /** Starts a stream to the member with this id. Raft thread only. */
  void start(long to) {
    String name = Configurations.byId(core.configuration(), to).map(Member::getName).orElse("");
    long term = core.term();
    host.threads()
        .start(
            "snapshot to " + name,
            () -> {
              long index = stream(name, to, term);
              inbox.postTask(at -> core.snapshotSent(to, index, index > 0));
            });
  }

  /** Returns the index of the snapshot that was sent, or 0 if the stream failed. */
  private long stream(String name, long to, long term) {
    try (var _ = diskTasks.begin()) {
      return sender.send(name, to, term, () -> inbox.isOpen() && status.published().term() == term);
    } catch (IOException | RuntimeException | Error e) { // For example, out of direct memory.
      log.info("sending a snapshot to {} failed: {}", name, Failures.describe(e));
      delayRetry();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    return 0;
  }

  private void delayRetry() {
    try {
      clock.sleep(applier.machineOnDisk().isPresent() ? EXPORT_RETRY_DELAY : RETRY_DELAY);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Implements {@link RaftDriver#requireSnapshot}. */
  boolean require(long index) {
    if (applier.snapshotIndex() < Math.max(1, index)) {
      inbox.postTask(
          _ -> {
            var _ = applier.snapshotNow();
          });
      return false;
    }
    inbox.postTask(_ -> core.compactTo(1)); // A new member then gets the snapshot.
    return true;
  }

  /** Replaces the corrupt local snapshot with a new one and waits until that is durable. */
  void renew(String reason) throws IOException, InterruptedException {
    status.countCorruptSnapshot();
    log.error("the local snapshot is corrupt, taking a new one: {}", reason);
    CompletableFuture<CompletableFuture<Boolean>> requested = new CompletableFuture<>();
    inbox.postTask(at -> requested.complete(applier.snapshotNow()));
    try {
      clock.await(clock.await(requested, RENEWAL_TIMEOUT), RENEWAL_TIMEOUT);
    } catch (TimeoutException | ExecutionException e) {
      throw new LostException("the corrupt snapshot was not replaced in time", e);
    }
  }
}

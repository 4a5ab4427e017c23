package io.sandstore.raft;

import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.host.NoRoomException;
import io.sandstore.raft.RaftInbox.Install;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.wire.HardState;
import io.sandstore.wire.SnapshotChunk;
import io.sandstore.wire.SnapshotMeta;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Receives a snapshot from the leader and replaces the local log with it, without losing blocks
 * that only the log holds. {@link #receive} is thread-safe; the rest runs on the Raft thread.
 */
final class SnapshotInstaller {

  private static final Logger log = LoggerFactory.getLogger(SnapshotInstaller.class);

  /** Time allowed for applying the local entries that a snapshot proves to be committed. */
  private static final Duration APPLY_TIMEOUT = Duration.ofMinutes(2);

  /** Time allowed for finding free space for the blocks that only the log holds. */
  private static final Duration SPACE_TIMEOUT = Duration.ofSeconds(60);

  private static final Duration SPACE_POLL = Duration.ofSeconds(1);

  private final Host host;
  private final Clock clock;
  private final long self;
  private final SnapshotReceiver receiver;
  private final RaftInbox inbox;
  private final RaftCore core;
  private final LogStore store;
  private final Applier applier;
  private final StateMachine machine;
  private final ProposalBatcher proposals;
  private final RaftStatus status;

  /** True while a complete snapshot is being prepared for installation. */
  private volatile boolean installing;

  SnapshotInstaller(
      Host host,
      long self,
      SnapshotReceiver receiver,
      RaftInbox inbox,
      RaftCore core,
      LogStore store,
      Applier applier,
      StateMachine machine,
      ProposalBatcher proposals,
      RaftStatus status) {
    this.host = host;
    this.clock = host.clock();
    this.self = self;
    this.receiver = receiver;
    this.inbox = inbox;
    this.core = core;
    this.store = store;
    this.applier = applier;
    this.machine = machine;
    this.proposals = proposals;
    this.status = status;
  }

  /** Implements {@link RaftDriver#receiveChunk}. */
  long receive(SnapshotChunk chunk, ByteBuffer bytes) throws IOException, InterruptedException {
    if (chunk.getTo() != self) {
      throw new PosixException(
          Errno.MISMATCH, "the snapshot is for another incarnation of this member");
    }
    if (installing) {
      throw RaftInbox.busy("a snapshot is being installed");
    }
    // Installing drops the log before the snapshot is read, so this is the last point to refuse.
    boolean unreadable = chunk.getOnDisk() && !machine.isOnDisk();
    status.setStranded(unreadable);
    if (unreadable) {
      throw new PosixException(Errno.MISMATCH, RaftStatus.STRANDED);
    }
    if (machine.isOnDisk()) {
      receiver.requireSpaceToUnpack(chunk);
    }
    SnapshotReceiver.Received received = receiver.accept(chunk, bytes);
    if (received.whole().isPresent()) {
      SnapshotMeta meta = received.whole().get();
      long durableIndex = prepare(meta);
      inbox.post(new Install(chunk.getFrom(), chunk.getTerm(), meta, durableIndex));
    }
    return received.next();
  }

  private long prepare(SnapshotMeta meta) throws IOException, InterruptedException {
    installing = true;
    try {
      return persistLoggedBlocks(meta);
    } catch (IOException | InterruptedException e) {
      receiver.discard(meta.getIndex());
      throw e;
    } finally {
      installing = false;
    }
  }

  /**
   * Applies and fsyncs the local entries that the snapshot covers. This member may have
   * acknowledged them and be one of the few replicas of their inline blocks, so the blocks must
   * reach the block store before the log is dropped.
   *
   * @return the index of the last entry that was applied and fsynced
   */
  private long persistLoggedBlocks(SnapshotMeta meta) throws IOException, InterruptedException {
    CompletableFuture<Long> committed = new CompletableFuture<>();
    Terms terms = new Terms(meta);
    inbox.postTask(at -> committed.complete(core.commitAsIn(terms)));
    Deadline deadline = clock.deadline(APPLY_TIMEOUT);
    long index = inbox.await(committed, deadline);
    applier.await(index, deadline);
    Deadline space = clock.deadline(SPACE_TIMEOUT);
    while (!tryForce(space.passed())) {
      clock.sleep(SPACE_POLL);
    }
    return index;
  }

  /**
   * Fsyncs what was applied. Returns false if the disk is full and the caller should retry.
   *
   * @param lastAttempt continue even if the disk is full, since only the snapshot can free space
   */
  private boolean tryForce(boolean lastAttempt) {
    try {
      machine.force();
      return true;
    } catch (NoRoomException e) {
      if (lastAttempt) {
        log.warn("installing a snapshot drops blocks held only in the log: {}", e.getMessage());
      }
      return lastAttempt;
    } catch (IOException e) {
      host.halt().halt("blocks cannot be made durable: " + e.getMessage(), e);
      throw new IllegalStateException("the process was halted", e);
    }
  }

  /** Installs or discards a prepared snapshot. The core must have no unprocessed output. */
  void install(Install install, StallWatch watch) throws IOException {
    SnapshotMeta meta = install.meta();
    if (core.commit() > install.durableIndex() && core.commit() < meta.getIndex()) {
      // Entries committed since the preparation are not yet durable outside the log. Either the
      // log is enough to catch up, or the leader sends the snapshot again.
      watch.run(() -> receiver.discard(meta.getIndex()));
      return;
    }
    RaftCore.Install outcome =
        core.install(
            install.from(),
            install.term(),
            meta.getIndex(),
            meta.getTerm(),
            meta.getConfiguration(),
            clock.nanos());
    if (outcome != RaftCore.Install.RESET) {
      watch.run(() -> receiver.discard(meta.getIndex()));
      return;
    }
    log.info("installing the primary's snapshot at {}", meta.getIndex());
    HardState state = core.hardState();
    watch.run(
        () -> {
          receiver.publish(meta.getIndex());
          store.reset(state, meta.getIndex());
          store.coverResetMarker(machine.featureLevel());
        });
    proposals.failAll("the entry was replaced by another primary's snapshot");
    applier.restore(meta);
  }

  /** Deletes a partly received snapshot that the log has overtaken. */
  void dropObsolete(StallWatch watch) throws IOException {
    long commit = core.commit();
    if (receiver.isOvertakenBy(commit)) {
      watch.run(() -> receiver.dropUpTo(commit));
    }
  }
}

package io.sandstore.raft;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.Clock;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.raft.RaftInbox.Received;
import io.sandstore.replication.CommandLog;
import io.sandstore.replication.CorruptLogException;
import io.sandstore.replication.MemberControl;
import io.sandstore.replication.Route;
import io.sandstore.replication.StateMachine;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Command;
import io.sandstore.wire.Configuration;
import io.sandstore.wire.Errno;
import io.sandstore.wire.NodeStatus;
import io.sandstore.wire.Outcome;
import io.sandstore.wire.RaftMessage;
import io.sandstore.wire.RaftMessage.DiskState;
import io.sandstore.wire.SnapshotChunk;
import io.sandstore.wire.SnapshotMeta;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link CommandLog} replicated by Raft. Recovers a member from its disk and connects the parts
 * that run it:
 *
 * <ul>
 *   <li>{@link RaftEventLoop} runs {@link RaftCore} on one thread, fed by {@link RaftInbox};
 *   <li>{@link StallWatch} keeps heartbeats and reads going while that thread waits for the disk;
 *   <li>{@link ProposalBatcher} turns commands into entries, and {@link Applier} applies them;
 *   <li>{@link LeaseReads} makes reads linearizable;
 *   <li>{@link MembershipChanges} adds and removes members;
 *   <li>{@link SnapshotStreams}, {@link SnapshotInstaller} and {@link LogCompactor} send snapshots,
 *       install them and shorten the log;
 *   <li>{@link RaftStatus} reports the member's state.
 * </ul>
 *
 * <p>Thread-safe. A disk failure halts the process.
 */
public final class RaftDriver implements CommandLog {

  private static final Logger log = LoggerFactory.getLogger(RaftDriver.class);

  /** A follower with more committed but unapplied entries than this serves no reads. */
  private static final long READ_LAG_MAX = 64;

  /** A member with more committed but unapplied entries than this is not ready. */
  private static final long READY_LAG_MAX = 1000;

  /**
   * Size limits of the log.
   *
   * @param segmentBytes size of one log file; an entry must fit into a quarter of it
   * @param snapshotBytes bytes of log applied since the last snapshot after which the next is due.
   *     The member waits for its turn, unless twice as much has accumulated or the disk is nearly
   *     full
   */
  public record Sizes(int segmentBytes, long snapshotBytes) {

    private static final long ENTRIES_KEPT_MAX = 4096;
    private static final int ENTRY_BYTES = 512;
    private static final int CHUNK_BYTES_MAX = 1 << 20;

    /** Returns the size of a snapshot chunk. Even small snapshots are sent in several chunks. */
    int chunkBytes() {
      return Math.clamp(snapshotBytes / 16, 512, CHUNK_BYTES_MAX);
    }

    /** Returns how much log is retained for a lagging member, if the disk has enough space. */
    long logBytesMax() {
      return 4 * snapshotBytes;
    }

    /** Returns how many entries outlive a snapshot, so that a brief outage needs no transfer. */
    long entriesKept() {
      return Math.min(ENTRIES_KEPT_MAX, snapshotBytes / ENTRY_BYTES);
    }

    /** Limits the size of those entries if no member lacks them, so that segments are reused. */
    long bytesKept() {
      return snapshotBytes / 16;
    }

    /** Returns the size of the segments that the log takes until the next snapshot. */
    long spareBytes() {
      return snapshotBytes + segmentBytes;
    }

    public static Sizes standard() {
      return new Sizes(16 << 20, 64L << 20);
    }
  }

  /**
   * A member's protocol state at one point in time.
   *
   * @param leader name of the leader, empty if none is known
   * @param termStart on the leader, the index of the first entry of its term
   * @param snapshots number of snapshots taken by this process
   * @param snapshotsDamaged number of local snapshots found corrupt before sending, and replaced
   * @param behind on the leader, the number of entries that each other member lacks
   */
  public record View(
      String role,
      long term,
      String leader,
      boolean leading,
      long termStart,
      long firstIndex,
      long lastIndex,
      long commitIndex,
      long appliedIndex,
      Configuration members,
      long snapshots,
      long snapshotsDamaged,
      Map<String, Long> behind) {

    View withApplied(long index) {
      return new View(
          role,
          term,
          leader,
          leading,
          termStart,
          firstIndex,
          lastIndex,
          commitIndex,
          index,
          members,
          snapshots,
          snapshotsDamaged,
          behind);
    }

    boolean serves() {
      return leading && termStart <= appliedIndex;
    }

    List<String> notReady() {
      List<String> reasons = new ArrayList<>();
      if (leader.isEmpty()) {
        reasons.add("no primary is known");
      }
      if (role.equals("LEARNER")) {
        reasons.add("a learner: not a voter yet");
      }
      long lag = commitIndex - appliedIndex;
      if (lag > READY_LAG_MAX) {
        reasons.add(lag + " entries behind the log");
      }
      if (leading && !serves()) {
        reasons.add("the primary, but it has not applied the log yet");
      }
      return reasons;
    }
  }

  private final DiskTasks diskTasks;
  private final BusyClock busy;
  private final LogStore store;
  private final Applier applier;
  private final RaftStatus status;
  private final ProposalBatcher proposals;
  private final LeaseReads reads;
  private final MembershipChanges membership;
  private final SnapshotStreams streams;
  private final SnapshotInstaller installer;
  private final RaftEventLoop loop;

  /**
   * Recovers a member from its disk. No thread runs until {@link #start}.
   *
   * @param founders the members before the first entry of the log
   * @throws CorruptLogException if the disk lost data that this member may have acknowledged, or
   *     the member was removed from the cluster
   */
  public RaftDriver(
      Host host,
      Disk disk,
      Timing timing,
      Sizes sizes,
      long self,
      Configuration founders,
      StateMachine machine,
      Transport transport)
      throws IOException {
    MembershipChanges.requireNotRemoved(disk);
    Clock clock = host.clock();
    this.busy = new BusyClock(clock);
    this.diskTasks = new DiskTasks(clock);
    SnapshotStore snapshots = new SnapshotStore(disk);
    snapshots.removeUnfinished();
    DiskProbe.removeFiles(disk);
    SnapshotMeta base = restoreNewest(snapshots, founders, machine);
    LogReserve reserve = new LogReserve(host, disk, sizes);
    Recovery recovery = new Recovery(base, (from, to, max) -> store().read(from, to, max));
    recovery.log.limitCache(host.memory().stateBytesMax());
    this.store = recovery.open(reserve, host.random(), sizes.segmentBytes());
    store.coverResetMarker(machine.featureLevel());
    RaftCore core =
        new RaftCore(
            self,
            timing,
            host.random(),
            recovery.state(store.hardState()),
            recovery.log,
            recovery.membership,
            clock.nanos());
    SnapshotReceiver receiver = new SnapshotReceiver(disk, snapshots);
    RaftInbox inbox = new RaftInbox(host);
    Map<Long, Pending> pending = new ConcurrentHashMap<>();
    LogCompactor compactor = new LogCompactor(sizes, inbox, core, store, reserve);
    this.applier =
        new Applier(
            host,
            machine,
            snapshots,
            sizes.snapshotBytes(),
            reserve::isScarce,
            base,
            pending,
            compactor,
            inbox::applierHasRoom);
    host.telemetry().queue("log requests", inbox::size);
    host.telemetry().queue("apply", applier::waiting);
    this.status = new RaftStatus(host, timing, self, core, applier);
    this.proposals = new ProposalBatcher(clock, busy, inbox, core, applier, machine, pending);
    this.reads = new LeaseReads(clock, timing, self, transport, inbox, core, applier);
    this.membership =
        new MembershipChanges(host, reserve, inbox, core, status, reads, applier, proposals);
    this.streams =
        new SnapshotStreams(
            host,
            self,
            transport,
            snapshots,
            sizes.chunkBytes(),
            inbox,
            core,
            applier,
            status,
            diskTasks);
    this.installer =
        new SnapshotInstaller(
            host, self, receiver, inbox, core, store, applier, machine, proposals, status);
    this.loop =
        new RaftEventLoop(
            host,
            busy,
            timing,
            transport,
            inbox,
            core,
            store,
            applier,
            status,
            proposals,
            reads,
            membership,
            streams,
            installer,
            compactor,
            new DiskProbe(host, disk, diskTasks, timing, () -> inbox.postTask(_ -> core.probed())));
    log.info(
        "member {} recovered: term {}, log {} to {}, snapshot at {}",
        Long.toHexString(self),
        core.term(),
        core.firstIndex(),
        core.lastIndex(),
        base.getIndex());
  }

  /** Loads the newest snapshot, if any, and returns the position at which the log continues. */
  private static SnapshotMeta restoreNewest(
      SnapshotStore snapshots, Configuration founders, StateMachine machine) throws IOException {
    SnapshotMeta base = SnapshotMeta.newBuilder().setConfiguration(founders).build();
    Optional<SnapshotStore.Stored> stored = snapshots.newest();
    machine.configure(founders);
    if (stored.isPresent()) {
      try (SnapshotStore.Reader reader = snapshots.read(stored.get().path())) {
        base = reader.meta();
        machine.configure(base.getConfiguration());
        machine.restore(reader);
      }
      snapshots.removeOlder(); // Only now is the newest known to be readable.
    }
    return base;
  }

  /** Returns true if the disk has a log, even an empty or corrupt one. */
  public static boolean hasLog(Disk disk) throws IOException {
    return LogStore.exists(disk, LogStore.DIRECTORY);
  }

  private LogStore store() {
    return store;
  }

  /**
   * Enables follower reads: a follower gets the commit index from the leader and serves the read
   * itself. Call before {@link #start}.
   */
  public RaftDriver readingEverywhere() {
    reads.enableFollowerReads();
    return this;
  }

  @Override
  public void start() {
    loop.start();
    applier.start();
  }

  @Override
  public void close() {
    loop.stop();
    applier.close();
    diskTasks.close();
  }

  @Override
  public Outcome propose(Command command, Deadline deadline)
      throws IOException, InterruptedException {
    return proposals.propose(command, deadline);
  }

  @Override
  public boolean mayReadAlone() {
    return reads.mayReadAlone();
  }

  @Override
  public OptionalLong promise() {
    return reads.promise();
  }

  @Override
  public void readBarrier(Deadline deadline) throws IOException, InterruptedException {
    reads.barrier(deadline);
  }

  @Override
  public void join(String name, long id, Deadline deadline)
      throws IOException, InterruptedException {
    membership.join(name, id, deadline);
  }

  @Override
  public boolean requireSnapshot(long index) {
    return streams.require(index);
  }

  @Override
  public Optional<MemberControl> memberControl() {
    return Optional.of(membership);
  }

  /** Transfers leadership and returns once this member is no longer the leader. */
  @Override
  public void stepAside(String to, Deadline deadline) throws IOException, InterruptedException {
    membership.transferLeadership(to, deadline);
  }

  @Override
  public Route commands() {
    View now = status.published();
    if (now.leading()) {
      return new Route.Here();
    }
    return now.leader().isEmpty() ? new Route.Nobody("no primary") : new Route.At(now.leader());
  }

  /** Routes queries to the leader, or here if follower reads are on and this voter is current. */
  @Override
  public Route queries() {
    View now = status.published();
    boolean follows = now.role().equals(RaftCore.Role.FOLLOWER.name()) && !now.leader().isEmpty();
    boolean isCurrent =
        now.commitIndex() - applier.applied() <= READ_LAG_MAX && !status.isDiskStalled();
    return reads.allowsFollowerReads() && follows && isCurrent ? new Route.Here() : commands();
  }

  @Override
  public boolean coordinates() {
    return status.published().leading();
  }

  /** Returns this member's protocol state as of the last round of the event loop. */
  public View view() {
    return status.current();
  }

  @Override
  public Standing standing() {
    return status.standing();
  }

  @Override
  public void describe(NodeStatus.Builder nodeStatus) {
    status.describe(nodeStatus);
  }

  @Override
  public void receive(String from, ByteString message) {
    enqueue(decode(message), from);
  }

  @Override
  public void receiveInline(String from, ByteString bytes) {
    receiveInline(from, bytes, () -> {});
  }

  @Override
  public void receiveInline(String from, ByteString bytes, Runnable handOff) {
    Received received = decode(bytes);
    if (received.message() instanceof Message.ReadIndex) {
      enqueue(received, from);
    } else {
      loop.receiveInline(received, from, handOff);
    }
  }

  /** Accepts a message from another member, or drops it if the queue is full. */
  public void receive(Message message, String fromName) {
    enqueue(new Received(message, DiskState.UNREPORTED, 0, 0, busy.now()), fromName);
  }

  private Received decode(ByteString bytes) {
    RaftMessage wire = MessageCodec.parse(bytes);
    return new Received(
        MessageCodec.decode(wire),
        wire.getDisk(),
        wire.getSyncNanos(),
        wire.getApplyNanos(),
        busy.arrival());
  }

  private void enqueue(Received received, String fromName) {
    if (received.message() instanceof Message.ReadIndex request
        && reads.tryReply(request, fromName)) {
      return;
    }
    loop.receive(received, fromName);
  }

  @Override
  public ByteString handle(ByteString request, ByteBuffer payload)
      throws IOException, InterruptedException {
    SnapshotChunk chunk;
    try {
      chunk = SnapshotChunk.parseFrom(request);
    } catch (InvalidProtocolBufferException e) {
      throw new PosixException(Errno.EPROTO, "malformed snapshot chunk: " + e.getMessage());
    }
    long next = receiveChunk(chunk, payload);
    return SnapshotChunk.newBuilder().setOffset(next).build().toByteString();
  }

  /**
   * Stores a chunk of the leader's snapshot. The call for the last chunk returns only when the
   * snapshot can replace the log without losing data.
   *
   * @return the offset at which the sender should continue
   * @throws PosixException if the chunk does not continue the previous one, or a snapshot is being
   *     installed
   */
  public long receiveChunk(SnapshotChunk chunk, ByteBuffer bytes)
      throws IOException, InterruptedException {
    try (var _ = diskTasks.begin()) {
      return installer.receive(chunk, bytes);
    }
  }

  /** Replaces the local snapshot, as a stream does that finds it corrupt. */
  void renewSnapshot(String reason) throws IOException, InterruptedException {
    streams.renew(reason);
  }
}

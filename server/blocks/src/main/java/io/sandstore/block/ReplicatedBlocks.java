package io.sandstore.block;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.sandstore.host.BufferPool;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.replication.BackgroundBudget;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.BlockSink;
import io.sandstore.replication.Catalog;
import io.sandstore.replication.Cluster;
import io.sandstore.replication.Settings;
import io.sandstore.replication.Site;
import io.sandstore.replication.Whereabouts;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.Reply;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Member;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadBlockReply;
import io.sandstore.wire.StoreBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/** Blocks in the stores of this member and others, with three replicas by default. */
public final class ReplicatedBlocks implements BlockPlane {

  private static final long SETTING_MAX = (1 << 20) - 1;

  /** Disk that file data may not use, so that the log can go on when it is full. */
  public static final Settings.Key RESERVE =
      new Settings.Key(
          "SANDSTORE_RESERVE_MB",
          256,
          Settings.Unit.MEGABYTES,
          "disk space reserved for metadata, which file data may not use");

  public static final Settings.Key SCRUB =
      new Settings.Key(
          "SANDSTORE_SCRUB_MS",
          0,
          0,
          SETTING_MAX,
          Settings.Unit.MILLISECONDS,
          "fixed pause after each 4 MiB checked by the scrubber; 0: derived from SANDSTORE_SCRUB_PERIOD_S");

  /** Two of the longest periods stay below the 30 days after which a scrub counts as overdue. */
  public static final Settings.Key SCRUB_PERIOD =
      new Settings.Key(
          "SANDSTORE_SCRUB_PERIOD_S",
          DEFAULT_SCRUB_PERIOD.toSeconds(),
          1,
          Duration.ofDays(14).toSeconds(),
          Settings.Unit.SECONDS,
          "time in which a node verifies all its data once");

  public static final Settings.Key COLLECT =
      new Settings.Key(
          "SANDSTORE_COLLECT_S",
          60,
          Settings.Unit.SECONDS,
          "duration of one garbage collection scan of the disk");

  public static final Settings.Key REBALANCE =
      new Settings.Key(
          "SANDSTORE_REBALANCE_MB",
          0,
          0,
          SETTING_MAX,
          Settings.Unit.MEGABYTES,
          "most data per second that a node receives for rebalancing and draining; 0: no limit");

  public static final List<Settings.Key> KEYS =
      List.of(RESERVE, SCRUB, SCRUB_PERIOD, COLLECT, REBALANCE);

  /** The default and highest number of replicas. See {@link #replicas} for a cluster's. */
  public static final int COPIES = Placement.REPLICAS_MAX;

  /** Memory for blocks that are kept in it, with all that they need; see MemoryBlockStore. */
  public static final Settings.Key MEMORY =
      new Settings.Key(
          "SANDSTORE_MEMORY_MB", 256, Settings.Unit.MEGABYTES, "memory limit for blocks");

  /** Of a node that keeps blocks in memory. */
  public static final List<Settings.Key> KEYS_IN_MEMORY =
      List.of(MEMORY, SCRUB, SCRUB_PERIOD, COLLECT);

  /** More than one command has. */
  private static final int TOPPED_UP_MAX = 8192;

  /** Where blocks got more copies: a command that comes again goes on from there. */
  private final Map<Long, Long> toppedUp = new ConcurrentHashMap<>();

  private final Host host;
  private final long self;
  private final Settings settings;
  private final BlockStore store;
  private final MemberSink sink;

  /** The disk of the blocks; empty if they are in memory. */
  private final Optional<Disk> disk;

  private final Placement placement;
  private final boolean onAll;
  private final boolean chained;
  private final boolean lostItsLog;
  private @Nullable Parts connected;

  /** What there is once the rest of the node is. */
  private record Parts(
      CopyChain chain,
      BlockWriter writer,
      Repair repair,
      LocalMember local,
      Rebalancer rebalancer) {}

  /** Over blocks in files of this node's disk. */
  public ReplicatedBlocks(Site site) throws IOException {
    this(site, new FileBlockStore(site.host(), site.disk(), site.settings().bytes(RESERVE)));
  }

  /** Over a store of this node's: a majority of the holders is enough for a block to be there. */
  public ReplicatedBlocks(Site site, BlockStore store) {
    this(site, store, COPIES);
  }

  /** As {@link #ReplicatedBlocks(Site, BlockStore)}, with one to three replicas. */
  public ReplicatedBlocks(Site site, BlockStore store, int replicas) {
    this(site, store, replicas, Placer.DEFAULT);
  }

  /** Likewise, with the placer that ranks the members. It is closed with the store. */
  public ReplicatedBlocks(Site site, BlockStore store, int replicas, Placer placer) {
    this(site, store, new Placement(replicas, false, placer), false);
  }

  /**
   * Over a store that ends with its process: all holders must have a block for it to be there.
   *
   * @param chained copies go down a chain, else to all at once
   */
  public static ReplicatedBlocks inMemory(Site site, BlockStore store, boolean chained) {
    return inMemory(site, store, chained, COPIES);
  }

  /** As {@link #inMemory(Site, BlockStore, boolean)}, with one to three replicas. */
  public static ReplicatedBlocks inMemory(
      Site site, BlockStore store, boolean chained, int replicas) {
    return new ReplicatedBlocks(site, store, new Placement(replicas, true), chained);
  }

  private ReplicatedBlocks(Site site, BlockStore store, Placement placement, boolean chained) {
    this.placement = placement;
    this.onAll = placement.inMemory();
    this.chained = chained;
    this.host = site.host();
    this.self = site.memberId();
    this.lostItsLog = !site.identity().getFormerCluster().isEmpty();
    this.settings = site.settings();
    this.store = store;
    this.sink = new MemberSink(self, store);
    this.disk = onAll ? Optional.empty() : Optional.of(site.disk());
  }

  @Override
  public BlockSink sink() {
    return sink;
  }

  @Override
  public Whereabouts whereabouts() {
    return new HolderMask(placement, !onAll);
  }

  @Override
  public void connect(Catalog catalog, Cluster cluster) {
    connect(catalog, cluster, new BackgroundBudget(host.clock()));
  }

  @Override
  public void connect(Catalog catalog, Cluster cluster, BackgroundBudget budget) {
    Repair.Pace pace =
        new Repair.Pace(
            Repair.Pace.standard().look(), settings.time(COLLECT), settings.time(SCRUB));
    CopyChain chain = new CopyChain(host, cluster, store);
    LocalMember local = new LocalMember(host, cluster, self, catalog, store, placement, budget);
    BlockWriter writer =
        new BlockWriter(local, onAll, chained ? Optional.of(chain) : Optional.empty());
    Repair repair = new Repair(local, pace, scrubPeriod(), lostItsLog, disk);
    sink.connect(repair.surplus);
    // A custom profile may not list this setting.
    long rate = settings.values().getOrDefault(REBALANCE.name(), 0L);
    Rebalancer rebalancer =
        new Rebalancer(local, repair.fetcher, repair.peers, repair.surplus, rate);
    connected = new Parts(chain, writer, repair, local, rebalancer);
  }

  private Parts parts() {
    Parts parts = connected;
    if (parts == null) {
      throw new IllegalStateException("not connected yet");
    }
    return parts;
  }

  @Override
  public void start() {
    parts().repair.start();
    if (!onAll) {
      host.threads().start("rebalance", parts().rebalancer::run);
    }
  }

  @Override
  public WriteBlockReply write(ByteBuffer data, Optional<ChunkSums> sums, Deadline deadline)
      throws IOException, InterruptedException {
    return parts().writer.write(data, sums, deadline);
  }

  @Override
  public WriteBlockReply writeTo(
      String holder, ByteBuffer data, Optional<ChunkSums> sums, Deadline deadline)
      throws IOException, InterruptedException {
    return parts().writer.writeTo(holder, data, sums, deadline);
  }

  @Override
  public WriteBlockReply writeCompacted(ByteBuffer data, Deadline deadline)
      throws IOException, InterruptedException {
    return parts().writer.writeCompacted(data, deadline);
  }

  @Override
  public long topUp(long block, int length, long where, Deadline deadline)
      throws IOException, InterruptedException {
    long known = where | toppedUp.getOrDefault(block, 0L);
    List<Member> lacking = parts().writer.lacking(block, known);
    if (lacking.isEmpty()) {
      return known;
    }
    try (Reply whole =
        read(ReadBlock.newBuilder().setBlock(block).setLength(length).build(), deadline)) {
      long more = parts().writer.copy(block, whole.payload(), lacking);
      if (toppedUp.size() >= TOPPED_UP_MAX) {
        toppedUp.clear();
      }
      toppedUp.merge(block, more, (a, b) -> a | b);
      return known | more;
    } catch (PosixException e) {
      // Who had it has ended. Once the members are known to be others, the command is refused.
      throw e.errno() == Errno.ENOENT
          ? new PosixException(Errno.EAGAIN, "no member has block " + block)
          : e;
    }
  }

  @Override
  public Reply read(ReadBlock request, Deadline deadline) throws IOException, InterruptedException {
    long block = request.getBlock();
    if (request.getLocal() && request.getProbe()) {
      parts().repair.fetcher.lost.answerProbe(block);
      return Reply.of(Header.newBuilder().setReadBlockReply(ReadBlockReply.getDefaultInstance()));
    }
    if (placement.isLossy() && isLost(block)) {
      throw new PosixException(
          Errno.EIO, "block %d was lost: every node that held it has stopped".formatted(block));
    }
    if (request.getLocal() && !request.getUnchecked()) { // A forwarded read, and not a copy.
      parts().local.budget.recordClientActivity();
    }
    try {
      // Also for a lost block: the range may be intact in one of its corrupt copies.
      Reply reply = parts().repair.reader().read(request, deadline);
      if (request.getLocal() && parts().local.budget.isBusy()) {
        reply.header().getReadBlockReplyBuilder().setBusy(true);
      }
      return reply;
    } catch (PosixException e) {
      if (request.getLocal() || e.errno() == Errno.EINVAL || !isLost(block)) {
        throw e;
      }
      throw new PosixException(
          Errno.EIO,
          "block %d was lost: no node has an intact replica; run 'sandstore fsck'"
              .formatted(block));
    }
  }

  @Override
  public boolean isLost(long block) {
    return parts().local.isLost(block);
  }

  @Override
  public long unrecordedLosses() {
    return parts().repair.fetcher.lost.unrecorded();
  }

  @Override
  public boolean foundCorruptionWithin(Duration time) {
    return parts().repair.foundCorruptionWithin(time);
  }

  @Override
  public ByteString handle(ByteString request, ByteBuffer payload, Optional<ChunkSums> sums)
      throws IOException, InterruptedException {
    StoreBlock block = parse(request);
    if (block.getSpace()) {
      return PeerSpace.of(store).toByteString();
    }
    if (block.getConfirm()) {
      parts().repair.surplus.confirm(block.getBlock());
      return ByteString.EMPTY;
    }
    if (block.getDiscard() && parts().local.catalog.blockLength(block.getBlock()) == 0) {
      store.delete(block.getBlock());
      return ByteString.EMPTY;
    }
    if (block.getBlock() <= 0 || !payload.hasRemaining()) {
      throw new PosixException(
          Errno.EINVAL,
          "cannot store block " + block.getBlock() + ": its id is invalid or it has no data");
    }
    if (block.getCompacted()) {
      store.putCompacted(block.getBlock(), payload, store.sums(sums, payload));
      return ByteString.EMPTY;
    }
    if (!parts().chain.mayGoOn(block.getThenList())) {
      throw new PosixException(
          Errno.EINVAL,
          "invalid forwarding list of " + block.getThenCount() + " members for a block");
    }
    parts().local.budget.recordClientActivity();
    return parts()
        .chain
        .keep(block.getBlock(), payload, store.sums(sums, payload), block.getThenList())
        .toByteString();
  }

  private static StoreBlock parse(ByteString request) throws PosixException {
    try {
      return StoreBlock.parseFrom(request);
    } catch (InvalidProtocolBufferException e) {
      throw new PosixException(Errno.EPROTO, "malformed block request: " + e.getMessage());
    }
  }

  @Override
  public String lacks() throws IOException {
    return store.lacks();
  }

  @Override
  public String lacks(long moreBytes) throws IOException {
    return store.lacks(moreBytes);
  }

  @Override
  public long indexBytes() {
    return store.indexBytes();
  }

  @Override
  public Capacity capacity() throws IOException {
    return new Capacity(store.totalBytes(), store.freeBytes(), store.availableBytes());
  }

  @Override
  public Capacity pooledCapacity(int members) throws IOException, InterruptedException {
    return parts().local.usesTopology()
        ? parts().repair.peers.total()
        : BlockPlane.super.pooledCapacity(members);
  }

  @Override
  public long bytesToMove() {
    return parts().rebalancer.bytesToMove();
  }

  @Override
  public long blocksToConvert() {
    return store.unconverted();
  }

  @Override
  public Optional<BlockDisks> disks() {
    return store instanceof DiskSet set ? Optional.of(set.roster) : Optional.empty();
  }

  @Override
  public String diskId() {
    return store instanceof DiskSet set ? set.fileSystem() : disk.map(Disk::id).orElse("");
  }

  @Override
  public int replicas(int members) {
    return Math.min(placement.replicas(), members);
  }

  @Override
  public String degraded() {
    return parts().repair.degraded();
  }

  @Override
  public Duration scrubPeriod() {
    // A custom profile may not list this setting.
    return settings.values().containsKey(SCRUB_PERIOD.name())
        ? settings.time(SCRUB_PERIOD)
        : DEFAULT_SCRUB_PERIOD;
  }

  @Override
  public Duration scrubAge() {
    return parts().repair.scrubAge();
  }

  @Override
  public Health health() {
    Repair repair = parts().repair;
    boolean fullCache = placement.isLossy() && !repair.degraded().isEmpty();
    boolean complete = repair.complete() && (fullCache || !(onAll && repair.lacksSome()));
    return new Health(store.count(), repair.corruptFound(), repair.corruptRepaired(), complete);
  }

  @Override
  public boolean has(long block) {
    return store.has(block);
  }

  @Override
  public BufferPool.Lease peek(long block, int offset, int length) throws IOException {
    return store.read(block, offset, length);
  }

  @Override
  public boolean verify(long block, int length) throws IOException {
    boolean mayStillArrive =
        !parts().local.cluster.hasReplayed() || store.owesBlocks() || store.awaitsDisk();
    boolean intact = parts().repair.fetcher.isIntact(block);
    if (!intact && mayStillArrive) {
      throw new PosixException(Errno.EAGAIN, "this node cannot verify block " + block + " yet");
    }
    if (intact) {
      store.requireDecodable(block); // A codec's fault is no corruption, and starts no repair.
    }
    return intact;
  }

  @Override
  public Optional<String> audit() throws IOException {
    Catalog catalog = parts().local.catalog;
    Optional<Member> member = parts().local.member();
    if (member.isEmpty()) {
      return Optional.of("no member");
    }
    Set<Long> here = new TreeSet<>();
    for (int shard = 0; shard < 256; shard++) {
      here.addAll(store.shard(shard));
    }
    for (long block : catalog.blocksAfter(0, Integer.MAX_VALUE)) {
      boolean mine = HolderMask.has(catalog.where(block).orElse(0), member.get());
      if (mine && !here.remove(block)) {
        return Optional.of("block " + block + " is missing");
      }
      if (mine && !store.verify(block)) {
        return Optional.of("block " + block + " is corrupt");
      }
    }
    here.removeIf(block -> block >= catalog.blockFloor());
    return here.stream().findFirst().map(block -> "block " + block + " is garbage");
  }

  @Override
  public void close() {
    if (connected != null) {
      connected.repair.close();
    }
  }

  @Override
  public void closeStore() throws IOException {
    placement.placer().close();
    store.close();
  }
}

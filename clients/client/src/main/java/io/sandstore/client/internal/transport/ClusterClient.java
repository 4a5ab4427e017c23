package io.sandstore.client.internal.transport;

import static io.sandstore.client.internal.transport.ReplicaReads.request;
import static io.sandstore.client.internal.transport.ReplicaReads.requestedBytes;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.internal.disk.BlockCache;
import io.sandstore.client.internal.transport.ReplicaSelector.Route;
import io.sandstore.host.ChunkSums;
import io.sandstore.host.Clock;
import io.sandstore.host.Crc32c;
import io.sandstore.host.Deadline;
import io.sandstore.host.Failures;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.host.Logs;
import io.sandstore.rpc.DamagedException;
import io.sandstore.rpc.LostException;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.Transfers;
import io.sandstore.rpc.UntrustedException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.task.internal.ClusterWaits;
import io.sandstore.wire.Answer;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Extent;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.NewExtent;
import io.sandstore.wire.Ping;
import io.sandstore.wire.ReadBlock;
import io.sandstore.wire.ReadBlockReply;
import io.sandstore.wire.ReadRanges;
import io.sandstore.wire.WriteBlock;
import io.sandstore.wire.WriteBlockReply;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The nodes a client knows, and how a request gets to one that answers: the one that answered last
 * first, then the others, again and again until the deadline. All requests carry an id or change
 * nothing, so that sending one twice is safe.
 */
public final class ClusterClient implements Closeable {

  private static final Logger log = Logs.of(ClusterClient.class);

  private static final Duration RETRY_MIN = Duration.ofMillis(10);
  private static final Duration RETRY_MAX = Duration.ofMillis(250);

  /** A node that hangs must not use up the time in which another one would answer. */
  static final Duration ATTEMPT_LIMIT = Duration.ofSeconds(3);

  private final Host host;
  private final Clock clock;
  private final Duration timeout;
  private final ClusterLevel level;
  private final Routes routes;
  private final HedgeDelay hedges = new HedgeDelay();
  private final ReplicaSelector replicas;
  private final ReplicaReads reads;
  private final AtomicLong turn = new AtomicLong();

  /** The nodes that replies have named for further blocks. Each upload takes one and adds one. */
  private final Queue<String> nextHolders = new ConcurrentLinkedQueue<>();

  private volatile int disksPerNode;

  private final Readers readers;
  private final Transfers uploads;
  private final Transfers downloads;
  private final ClusterRecord record;

  private volatile RpcClient preferred;
  private volatile String clusterId = "";
  private volatile boolean replaced;
  private volatile Optional<IOException> rejection = Optional.empty();
  private volatile @Nullable PosixException abandoned;
  private volatile Optional<CachedReads> cachedReads = Optional.empty();
  private volatile Optional<SharedReads> sharedReads = Optional.empty();

  public ClusterClient(Host host, ClientConfig config) {
    this(host, config, ClusterRecord.none());
  }

  /** Continues with the cluster and the nodes in {@code record}, if it has any. */
  public ClusterClient(Host host, ClientConfig config, ClusterRecord record) {
    this.host = host;
    this.clock = host.clock();
    this.timeout = config.timeout();
    this.routes = new Routes(host, config, this::hello);
    this.level = new ClusterLevel(clock, timeout, this::awaitHandshake, this::sendAtAnyLevel);
    this.replicas = new ReplicaSelector(routes, host.random(), turn);
    this.readers = new Readers(host);
    this.uploads = new Transfers(clock, config.timeout());
    this.downloads = new Transfers(clock, config.timeout());
    this.reads = new ReplicaReads(host, this, replicas, hedges, downloads);
    this.preferred = routes.peers().getFirst();
    this.record = record;
    HelloReply inherited = record.read();
    this.clusterId = inherited.getClusterId();
    routes.heard(inherited);
    log.debug("using the nodes {} with a timeout of {} ms", config.seeds(), timeout.toMillis());
  }

  public Host host() {
    return host;
  }

  public Duration timeout() {
    return timeout;
  }

  /** Returns the deadline of a request that starts now. */
  public Deadline deadline() {
    return clock.deadline(timeout);
  }

  /** Sends a request whose failure the caller can tolerate. Returns false if it failed. */
  public boolean tryCall(Header.Builder request, Duration limit) throws InterruptedException {
    try {
      call(request, clock.deadline(limit));
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  public ClusterLevel level() {
    return level;
  }

  /** Whose nodes these are; empty before the first of them has answered. */
  public String clusterId() {
    return clusterId;
  }

  /** Returns true if a seed belongs to another cluster, and no poll has reached this one since. */
  boolean isReplaced() {
    return replaced;
  }

  /** Returns, once, the error of a poll that found another cluster or a distrusted certificate. */
  Optional<IOException> takeRejection() {
    Optional<IOException> last = rejection;
    rejection = Optional.empty();
    return last;
  }

  /** Makes every current and future request fail with ESTALE, without a retry. */
  void abandon() {
    abandoned = new PosixException(Errno.MISMATCH, "a new cluster has replaced it");
  }

  public void requireNotAbandoned() throws PosixException {
    PosixException reason = abandoned;
    if (reason != null) {
      throw otherCluster(reason);
    }
  }

  /**
   * Requests the list of nodes from the first node that responds, and connects to new ones. Unlike
   * a request, a late poll closes no connection.
   *
   * @param round selects the node to try first, since a partitioned node has an outdated list
   * @return false if no node of the cluster responded
   */
  boolean pollNodes(int round) throws InterruptedException {
    Ping ping = Ping.newBuilder().setListNodes(true).build();
    List<RpcClient> peers = routes.peers();
    try {
      for (RpcClient peer : order(peers.get(Math.floorMod(round, peers.size())))) {
        Deadline limit = clock.deadline(peer.patience(ATTEMPT_LIMIT));
        try (Frame response = peer.call(Header.newBuilder().setPing(ping), limit)) {
          HelloReply nodes = response.header().getHelloReply();
          if (nodes.getClusterId().equals(clusterId)) {
            replaced = false;
            level.report(nodes.getFeatureLevel());
            if (nodes.getNodesCount() > 0 && routes.polled(nodes)) {
              record.write(nodes);
            }
            return true;
          }
        } catch (PosixException e) {
          if (e.errno() == Errno.MISMATCH && !continuesWithout(peer)) {
            replaced = true;
            rejection = Optional.of(otherCluster(e));
            return false;
          }
        } catch (UntrustedException e) {
          rejection = Optional.of(e);
          routes.failed(peer);
        } catch (IOException _) {
          routes.failed(peer);
        }
      }
      return false;
    } finally {
      routes.seek();
    }
  }

  /** See {@link Routes#mayDelayPoll}. */
  boolean mayDelayPoll() {
    return routes.mayDelayPoll();
  }

  /** Returns true if the cluster may still exist although another one has this address. */
  private boolean continuesWithout(RpcClient foreign) {
    return routes.forget(foreign) || routes.reaches(clusterId, foreign);
  }

  public Transfers uploads() {
    return uploads;
  }

  public Transfers downloads() {
    return downloads;
  }

  private Hello hello() {
    return Hello.newBuilder()
        .setClusterId(clusterId)
        .setToken(host.network().token())
        .setKnownLevel(ClusterLevel.RELEASE_0_6)
        .build();
  }

  /**
   * Metadata: to the node that carries it out if it is known, else to who answered last. Queries,
   * where every node answers them, to the one that this client chose.
   */
  public Header call(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    try (Frame answer = ask(request, deadline)) {
      return answer.header();
    }
  }

  /** Likewise, with the payload that came with the answer; the caller releases it. */
  public Frame ask(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    return ask(request, request.hasAsk() && !request.getAsk().hasCache(), deadline);
  }

  /**
   * @param anyNode whether to prefer this client's chosen node, where every node answers queries
   */
  public Frame ask(Header.Builder request, boolean anyNode, Deadline deadline)
      throws IOException, InterruptedException {
    Frame answer = call(request, Frame.NO_PAYLOAD, deadline, first(anyNode), false);
    if (!answer.header().getRoute().isEmpty()) {
      follow(answer.header().getRoute());
    }
    return answer;
  }

  /** Sends a request with the client's timeout. */
  public Header call(Header.Builder request) throws IOException {
    return Waits.interruptibly(() -> call(request, deadline()));
  }

  /**
   * Connects if no node has completed a handshake yet, and records the levels in the handshakes.
   */
  void awaitHandshake(Deadline deadline) throws InterruptedException {
    routes.meet(deadline);
    routes.peers().stream()
        .map(RpcClient::greeting)
        .filter(Objects::nonNull)
        .forEach(greeting -> level.report(greeting.getFeatureLevel()));
  }

  private Header sendAtAnyLevel(Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    try (Frame response = send(request, Frame.NO_PAYLOAD, deadline, preferred, false)) {
      return response.header();
    }
  }

  /** True if who orders commands, as far as is known, lets clients keep answers. */
  public boolean givesLeases() {
    return Readers.givesLeases(preferred);
  }

  /** True of a cluster for work that reads much more than it writes. */
  public boolean isForReaders() {
    return Readers.answers(preferred);
  }

  private RpcClient first(boolean anyNode) {
    if (!anyNode || !Readers.answers(preferred)) {
      return preferred;
    }
    routes.seek();
    return readers.choose(routes.peers(), preferred).orElse(preferred);
  }

  /** The next metadata goes to the node itself, if it greeted us; who has not is being asked. */
  private void follow(String route) {
    routes.named(route).ifPresentOrElse(peer -> preferred = peer, routes::seek);
  }

  /**
   * Stores a block through the node that an earlier reply has named, or else through the nodes in
   * turn, which spreads the work. Every replica keeps the checksums computed here, and returns them
   * to readers.
   */
  public NewExtent.Builder store(WriteBlock options, ByteBuffer data, Deadline deadline)
      throws IOException {
    ChunkSums checksums = ChunkSums.of(data, host.telemetry());
    String holder = Objects.requireNonNullElse(nextHolders.poll(), "");
    Header.Builder request =
        Header.newBuilder()
            .setWriteBlock(options.toBuilder().setHolder(holder))
            .setChunkBytes(checksums.chunkBytes())
            .addAllChunkCrcs(checksums.crcs());
    routes.seek();
    int length = data.remaining();
    try (Frame answer =
        uploads.run(
            length, deadline, limit -> call(request, data, limit, uploadPeer(holder), true))) {
      WriteBlockReply stored = answer.header().getWriteBlockReply();
      disksPerNode = stored.getDisks();
      if (!stored.getNextHolder().isEmpty()) {
        nextHolders.add(stored.getNextHolder());
      }
      return NewExtent.newBuilder()
          .setLength(length)
          .setBlock(stored.getBlock())
          .setCapability(stored.getCapability())
          .setWhere(stored.getWhere());
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  /** Returns the disks of the node that stored the last block; 0 if it has only one. */
  public int disksPerNode() {
    return disksPerNode;
  }

  private RpcClient uploadPeer(String holder) {
    Optional<RpcClient> named = holder.isEmpty() ? Optional.empty() : routes.named(holder);
    return named.orElseGet(() -> next(routes.peers()));
  }

  private RpcClient next(List<RpcClient> peers) {
    return peers.get(Math.floorMod(routes.position(turn.getAndIncrement()), peers.size()));
  }

  /** Makes {@link #fetch}, {@link #read} and {@link #begin} use a disk cache for single ranges. */
  public void useCache(BlockCache cache) {
    cachedReads = Optional.of(new CachedReads(host, this, cache));
  }

  /** Makes {@link #begin} join equal reads. Their responses are then read-only. */
  public void shareConcurrentReads() {
    sharedReads = Optional.of(new SharedReads());
  }

  /** Returns true if recent reads were quick enough for larger ones to stay far from a timeout. */
  public boolean hasQuickReads() {
    return hedges.isQuick();
  }

  public Optional<CachedReads> cachedReads() {
    return cachedReads;
  }

  /** Connects to the remaining nodes in the background. */
  void seekNodes() {
    routes.seek();
  }

  /** Like {@link #fetchFromCluster}, but uses the disk cache if there is one. */
  public Frame fetch(ReadBlock part, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    return cachedReads.isEmpty()
        ? fetchFromCluster(part, holders, deadline)
        : cachedReads.get().fetch(part, holders, () -> fetchFromCluster(part, holders, deadline));
  }

  /**
   * A part of a block: from a holder if one is known, and from another one if the first takes long.
   * Bytes that are damaged are asked for again, to be checked by the node, which mends its block or
   * gets them from another one.
   *
   * @return whose {@link #asked} bytes are what was asked for; the caller releases it
   */
  public Frame fetchFromCluster(ReadBlock part, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    Frame answer = reads.fetched(request(part), route(holders), holders, deadline);
    if (asked(answer, part).remaining() != part.getLength()) {
      answer.close();
      throw new PosixException(Errno.EIO, "short read of block " + part.getBlock());
    }
    return answer;
  }

  /**
   * Copies a range of an extent's block into a buffer.
   *
   * @param verifyHere whether the client verifies the checksums instead of the node
   */
  public void read(ByteBuffer into, Extent extent, int offset, int length, boolean verifyHere)
      throws IOException {
    ReadBlock part = range(extent, offset, length, verifyHere);
    try (Frame response = fetch(part, extent.getHoldersList(), deadline())) {
      into.put(asked(response, part));
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  /**
   * Adds the contents of a small file to a lookup's response, if the node has not sent them and
   * they are one extent. Takes the response over. Without them if the block is gone or corrupt,
   * which does not prevent opening the file.
   */
  public Frame withContents(Frame lookup, int bytesMax) throws IOException {
    Answer found = lookup.header().getAnswer();
    long size = found.getAttributes().getSize();
    if (found.getWhole() || size > bytesMax || found.getExtentsCount() != 1) {
      return lookup;
    }
    Extent extent = found.getExtents(0);
    if (extent.getOffset() != 0 || extent.getLength() != size) {
      return lookup;
    }
    lookup.close();
    // A whole block has no other bytes in its checksum chunks, so the node need not read it.
    ReadBlock all =
        range(extent, extent.getBlockOffset(), (int) size, size == extent.getBlockLength());
    try {
      Frame bytes = fetch(all, extent.getHoldersList(), deadline());
      Header whole =
          lookup.header().toBuilder().setAnswer(found.toBuilder().setWhole(true)).build();
      return new Frame(whole, asked(bytes, all), bytes::close);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.EIO) {
        throw e;
      }
      return Frame.of(lookup.header(), Frame.NO_PAYLOAD);
    } catch (InterruptedException e) {
      throw Waits.interrupted(e);
    }
  }

  private static ReadBlock range(Extent extent, int offset, int length, boolean verifyHere) {
    return ReadBlock.newBuilder()
        .setBlock(extent.getBlock())
        .setCapability(extent.getCapability())
        .setOffset(offset)
        .setLength(length)
        .setUnchecked(verifyHere)
        .build();
  }

  /** See {@link Readers#preferredReplicas}. */
  public List<String> preferredReplicas(long block, List<String> holders) {
    return Readers.preferredReplicas(routes.peers(), block, holders);
  }

  /** Returns the connection on which a read that the caller waits for should start. */
  public Route route(List<String> holders) {
    return reads.route(holders);
  }

  /**
   * Reads ranges from a node, and from another of {@code holders} if that one is slow or fails. The
   * caller closes the reply.
   */
  public Frame fetch(ReadRanges ranges, Route first, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    Header request = Header.newBuilder().setReadRanges(ranges).build();
    return reads.fetched(request, first, holders, deadline);
  }

  /** Returns the CRC32C of a range. A node that returns the bytes instead is understood too. */
  public int checksum(ReadBlock range, List<String> holders, Deadline deadline)
      throws IOException, InterruptedException {
    try (Frame answer =
        reads.fromAny(
            request(range.toBuilder().setChecksumOnly(true).build()), holders, deadline)) {
      ReadBlockReply reply = answer.header().getReadBlockReply();
      return reply.hasRangeCrc()
          ? reply.getRangeCrc()
          : Crc32c.of(asked(answer, range), host.telemetry());
    }
  }

  /** Asks for a part of a block, to be waited for later; if it fails: {@link #fetch}. */
  public PendingRead begin(ReadBlock part, List<String> holders, Deadline deadline) {
    Supplier<HedgedRead> send =
        () -> reads.begin(request(part), replicas.inTurn(holders), deadline);
    if (cachedReads.isPresent()) {
      return cachedReads.get().begin(part, holders, () -> await(send.get(), holders));
    }
    return sharedReads.isEmpty() ? send.get() : sharedReads.get().begin(part, send);
  }

  /** Waits for a part that was asked for; if it is late, asks another holder, too. */
  public Frame await(PendingRead begun, List<String> holders)
      throws IOException, InterruptedException {
    if (begun instanceof SharedReads.Share share) {
      return share.await(read -> await(read, holders));
    }
    return begun instanceof HedgedRead hedged
        ? hedged.await(first -> replicas.other(holders, first))
        : cachedReads.orElseThrow().await((CachedReads.Background) begun);
  }

  /** The bytes of an answer that were asked for: it may hold whole chunks around them. */
  public static ByteBuffer asked(Frame answer, ReadBlock part) {
    ByteBuffer payload = answer.payload();
    int chunkBytes = answer.header().getReadBlockReply().getChunkBytes();
    int before = chunkBytes == 0 ? 0 : part.getOffset() % chunkBytes;
    int from = Math.min(before, payload.remaining());
    return payload.slice(from, Math.min(part.getLength(), payload.remaining() - from));
  }

  /**
   * All nodes, from one on in turn, the suspect behind the others, and strangers behind those that
   * have greeted: one that stands still takes a dial and never greets.
   */
  private List<RpcClient> order(RpcClient first) {
    List<RpcClient> peers = routes.peers();
    int start = Math.max(0, peers.indexOf(first));
    return IntStream.range(0, peers.size())
        .mapToObj(i -> peers.get((start + i) % peers.size()))
        .sorted(
            Comparator.comparing(RpcClient::isSuspect)
                .thenComparing(peer -> peer.greeting() == null))
        .toList();
  }

  Frame call(
      Header.Builder request, ByteBuffer payload, Deadline deadline, RpcClient first, boolean bulk)
      throws IOException, InterruptedException {
    ClusterWaits.note(bulk ? ClusterWaits.Kind.DATA : ClusterWaits.Kind.QUERY);
    if (request.hasPing() || request.hasStatusRequest()) {
      routes.meet(deadline);
    } else {
      level.requireFloor(deadline);
    }
    return send(request, payload, deadline, first, bulk);
  }

  private Frame send(
      Header.Builder request, ByteBuffer payload, Deadline deadline, RpcClient first, boolean bulk)
      throws IOException, InterruptedException {
    Duration pause = RETRY_MIN;
    List<RpcClient> order = order(first);
    boolean mayHaveHappened = false;
    int untrusted = 0;
    for (int attempt = 0; ; attempt++) {
      requireNotAbandoned();
      RpcClient peer = order.get(attempt);
      IOException last;
      try {
        Frame answer =
            bulk
                ? transfer(peer, request, payload, deadline)
                : peer.call(
                    request.clone(),
                    clock.deadline(deadline.leftAtMost(peer.patience(ATTEMPT_LIMIT))));
        boolean anyone = request.hasKeepLeases() || (request.hasAsk() && Readers.answers(peer));
        remember(peer, bulk || anyone);
        return answer;
      } catch (PosixException e) {
        boolean elsewhere = e.errno() == Errno.MISMATCH && continuesWithout(peer);
        boolean open = mayHaveHappened && e.isOfOneNode();
        if (!elsewhere && !isTransient(e.errno()) && !open) {
          if (e.errno() == Errno.MISMATCH) {
            replaced = true;
            throw otherCluster(e);
          }
          throw e;
        }
        if (request.hasAsk()) {
          readers.failed(peer);
        }
        mayHaveHappened |= request.hasMutate() && e.errno() == Errno.ETIMEDOUT;
        last = e;
      } catch (DamagedException e) {
        if (request.getReadBlock().getUnchecked()) {
          throw e;
        }
        last = e;
      } catch (LostException e) {
        peer.failed(); // where only the cluster was slow, the next probe says so
        peer.dropUnresponsive();
        routes.failed(peer);
        mayHaveHappened |= request.hasMutate();
        last = e;
      } catch (IOException e) {
        untrusted += e instanceof UntrustedException ? 1 : 0;
        routes.failed(peer);
        last = e;
      }
      log.debug("{} failed at {}: {}", request.getBodyCase(), peer.address(), last.toString());
      routes.seek();
      if (deadline.left().compareTo(pause) <= 0) {
        throw timeout(last);
      }
      if (attempt + 1 == order.size()) {
        if (untrusted == order.size()) {
          throw mayHaveHappened ? timeout(last) : last; // nobody's matter of time
        }
        routes.requireAdmission();
        untrusted = 0;
        long jitter = host.random().nextLong(pause.toNanos());
        clock.sleep(pause.plusNanos(jitter));
        order = order(first);
        attempt = -1;
        pause = pause.plus(pause).compareTo(RETRY_MAX) < 0 ? pause.plus(pause) : RETRY_MAX;
      }
    }
  }

  /** One attempt to send a block, or to fetch a part of one. */
  private Frame transfer(
      RpcClient peer, Header.Builder request, ByteBuffer payload, Deadline deadline)
      throws IOException, InterruptedException {
    Transfers transfers = request.hasReadBlock() || request.hasReadRanges() ? downloads : uploads;
    Duration patience = transfers.patience(payload.remaining() + requestedBytes(request));
    long begin = clock.nanos();
    try {
      Deadline limit = clock.deadline(deadline.leftAtMost(peer.patience(patience)));
      return peer.call(peer.bulkLane(), request.clone(), payload.duplicate(), limit);
    } finally {
      transfers.attempted(begin);
    }
  }

  /**
   * @param anyone would have done
   */
  private void remember(RpcClient peer, boolean anyone) {
    if (!anyone) {
      preferred = peer;
    }
    HelloReply greeting = peer.greeting();
    routes.heard(greeting);
    level.report(greeting == null ? 0 : greeting.getFeatureLevel());
    if (clusterId.isEmpty() && greeting != null && !greeting.getClusterId().isEmpty()) {
      record.write(greeting);
      clusterId = greeting.getClusterId();
    }
  }

  static boolean isTransient(Errno errno) {
    return switch (errno) {
      case EAGAIN, ETIMEDOUT, NOT_PRIMARY -> true;
      default -> false;
    };
  }

  /** A seed stays: what this client knows of, files and sessions, is not there any more. */
  private static PosixException otherCluster(PosixException refusal) {
    PosixException stale =
        new PosixException(
            Errno.ESTALE,
            "the cluster that this client connected to no longer exists: " + refusal.getMessage());
    stale.initCause(refusal);
    return stale;
  }

  private PosixException timeout(IOException last) {
    List<String> addresses = routes.peers().stream().map(RpcClient::address).toList();
    PosixException timeout =
        new PosixException(
            Errno.ETIMEDOUT,
            "request to %s timed out: %s".formatted(addresses, Failures.describe(last)));
    timeout.initCause(last);
    return timeout;
  }

  /** A link of an operator, for whom a node keeps places when clients have taken all of theirs. */
  RpcClient operator(String address) {
    return new RpcClient(host, address, () -> hello().toBuilder().setOperator(true).build());
  }

  /** Every known node, for questions to each of them. */
  List<RpcClient> peers() {
    return routes.peers();
  }

  @Override
  public void close() {
    routes.close();
  }
}

package io.sandstore.client.internal.transport;

import io.sandstore.client.ClientConfig;
import io.sandstore.host.Deadline;
import io.sandstore.host.Host;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import io.sandstore.wire.NodeAddresses;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that a client can reach: its seeds, which stay, and others that it learned of. A
 * greeting names the nodes and where they say they are; not every client gets there, and somebody
 * else may be there. So a node is asked nothing before it was dialled in the background and greeted
 * under that name and cluster. Thread-safe.
 */
final class Routes implements Closeable {

  private static final Duration GREET_LIMIT = Duration.ofSeconds(2);

  /** How long a seed has to greet before the next one is dialled beside it. */
  private static final Duration GREET_PATIENCE = Duration.ofMillis(100);

  private static final Duration PAUSE_MIN = Duration.ofSeconds(1);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(60);
  private static final Duration REFRESH = Duration.ofSeconds(10);

  private static final Duration CROWDED_GREET_LIMIT = Duration.ofSeconds(14);
  private static final int CROWDED_TRANSFERS_PER_NODE = 16;

  private record Learned(String name, RpcClient peer) {}

  private final Host host;
  private final Supplier<Hello> hello;
  private final boolean seedsOnly;
  private final List<RpcClient> seeds;
  private volatile List<RpcClient> peers;

  /** The latest greeting that names nodes, and the one whose nodes are all known. */
  private volatile HelloReply heard = HelloReply.getDefaultInstance();

  private volatile HelloReply settled = heard;

  /** True once a poll has returned the nodes. A handshake's list is as old as its connection. */
  private volatile boolean polled;

  // Guarded by this.
  private final List<Learned> learned = new ArrayList<>();
  private HelloReply inVain = heard;
  private boolean everPolled;
  private boolean seeking;
  private boolean closed;
  private int crowdedStart = -1;
  private long pausedAt;
  private Duration pause = Duration.ZERO;

  Routes(Host host, ClientConfig config, Supplier<Hello> hello) {
    this.host = host;
    this.hello = hello;
    this.seedsOnly = config.seedsOnly();
    this.seeds =
        config.seeds().stream().map(seed -> new RpcClient(host, seed, this.hello)).toList();
    this.peers = seeds;
  }

  /** The nodes to ask, seeds first; never empty. */
  List<RpcClient> peers() {
    return peers;
  }

  /**
   * Returns the position in {@link #peers}, modulo their number, for a client's nth transfer. In a
   * crowded cluster consecutive transfers share a node, since each node costs a handshake.
   */
  long position(long transfer) {
    return isCrowded() ? crowdedStart() + transfer / CROWDED_TRANSFERS_PER_NODE : transfer;
  }

  /** Random, so that clients that start together use different nodes. */
  private synchronized int crowdedStart() {
    if (crowdedStart < 0) {
      crowdedStart = host.random().nextInt(Integer.MAX_VALUE);
    }
    return crowdedStart;
  }

  /** Returns true if a poll has listed the nodes, and a connected one is crowded. */
  boolean mayDelayPoll() {
    return polled && isCrowded();
  }

  private boolean isCrowded() {
    for (RpcClient peer : peers) {
      if (peer.isCrowded()) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns at once if a node has ever greeted, else when one does, all seeds have failed, or the
   * time is up. One that takes the dial and says nothing is not waited for: the next is dialled
   * beside it (as "Happy Eyeballs" does with addresses, RFC 8305).
   */
  void meet(Deadline deadline) throws InterruptedException {
    if (peers.stream().anyMatch(peer -> peer.greeting() != null)) {
      return;
    }
    CompletableFuture<Boolean> met = new CompletableFuture<>();
    List<CompletableFuture<Boolean>> failures = new ArrayList<>();
    for (RpcClient seed : seeds) {
      CompletableFuture<Boolean> failed = new CompletableFuture<>();
      failures.add(failed);
      host.threads().start("greet " + seed.address(), () -> greet(seed, met, failed));
      Waits.succeeds(
          host.clock(), CompletableFuture.anyOf(met, failed), deadline.leftAtMost(GREET_PATIENCE));
      if (met.isDone()) {
        return;
      }
    }
    CompletableFuture<?> all = CompletableFuture.allOf(failures.toArray(CompletableFuture[]::new));
    Waits.succeeds(
        host.clock(), CompletableFuture.anyOf(met, all), deadline.leftAtMost(GREET_LIMIT));
  }

  private void greet(
      RpcClient seed, CompletableFuture<Boolean> met, CompletableFuture<Boolean> failed) {
    try {
      seed.greet(host.clock().deadline(GREET_LIMIT));
      met.complete(true);
    } catch (IOException e) {
      failed.complete(true);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      failed.complete(true);
    }
  }

  /**
   * Fails with EAGAIN if no node has ever admitted this client, and one is at a connection limit. A
   * client that was admitted before may have work to finish, so it keeps retrying.
   */
  void requireAdmission() throws PosixException {
    if (peers.stream().anyMatch(peer -> peer.greeting() != null)) {
      return;
    }
    for (RpcClient peer : peers) {
      Optional<String> limit = peer.connectionLimit();
      if (limit.isPresent()) {
        throw new PosixException(
            Errno.EAGAIN,
            "too many clients at %s: %s; close some, or give the nodes more memory"
                .formatted(peer.address(), limit.get()));
      }
    }
  }

  /** Returns the node with this name. A learned address supersedes a seed's. */
  Optional<RpcClient> named(String name) {
    return peers.reversed().stream()
        .filter(peer -> peer.greeting() != null && Readers.name(peer).equals(name))
        .findFirst();
  }

  /** A node answered, and had greeted with this. */
  void heard(@Nullable HelloReply greeting) {
    HelloReply before = heard;
    if (!polled
        && greeting != null
        && greeting != before
        && greeting.getNodesCount() > 0
        && !greeting.getNodesList().equals(before.getNodesList())) {
      heard = greeting;
    }
  }

  /** Records the current list of nodes, and returns true if it is the first or has changed. */
  synchronized boolean polled(HelloReply current) {
    if (polled && current.getNodesList().equals(heard.getNodesList())) {
      return false;
    }
    polled = true;
    everPolled = true;
    heard = current;
    pause = Duration.ZERO;
    return true;
  }

  /** Returns true if a connection is open to a node of this cluster other than {@code except}. */
  boolean reaches(String clusterId, RpcClient except) {
    return peers.stream()
        .filter(peer -> peer != except && peer.isOpen(RpcClient.CONTROL))
        .map(RpcClient::greeting)
        .anyMatch(greeting -> greeting != null && greeting.getClusterId().equals(clusterId));
  }

  /** Has the list of nodes refreshed if a layout names one that joined after the last handshake. */
  void expect(List<String> holders) {
    HelloReply known = settled;
    if (known.getNodesCount() > 0 && !listsAll(known, holders)) {
      refreshSoon();
    }
  }

  private static boolean listsAll(HelloReply greeting, List<String> names) {
    int listed = 0;
    for (NodeAddresses node : greeting.getNodesList()) {
      listed += names.contains(node.getName()) ? 1 : 0;
    }
    return listed >= names.size();
  }

  private synchronized void refreshSoon() {
    if (host.clock().nanos() - pausedAt >= REFRESH.toNanos()) {
      settled = HelloReply.getDefaultInstance();
      inVain = heard;
    }
  }

  /** Other nodes would be of use: looks for them in the background, seldom if in vain. */
  void seek() {
    HelloReply latest = heard;
    if (seedsOnly || latest == settled) {
      return;
    }
    synchronized (this) {
      boolean paused = host.clock().nanos() - pausedAt < pause.toNanos();
      if (seeking || paused || closed) {
        return;
      }
      seeking = true;
    }
    host.threads().start("seek nodes", () -> seek(latest));
  }

  private void seek(HelloReply said) {
    HelloReply latest = said;
    boolean all = true;
    try {
      latest = isStale(said) ? askedAgain(said) : said;
      List<NodeAddresses> nodes =
          latest.getNodesList().stream().limit(Addresses.NODES_MAX).toList();
      forgetAllBut(nodes);
      for (NodeAddresses node : nodes) {
        if (named(node.getName()).filter(peer -> !hasMoved(node, peer)).isEmpty()) {
          all &= !maySeedBe(node) && reach(node, latest.getClusterId());
        }
      }
      all &= !latest.getClusterId().isEmpty();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      sought(said, latest, all);
    }
  }

  private static boolean hasMoved(NodeAddresses node, RpcClient peer) {
    return !node.getAddressesList().contains(peer.address()) && peer.isSuspect();
  }

  private synchronized void sought(HelloReply said, HelloReply latest, boolean all) {
    seeking = false;
    if (polled && heard != said) {
      return; // The list has changed meanwhile, so the next search starts without a pause.
    }
    heard = latest;
    pausedAt = host.clock().nanos();
    if (all) {
      settled = latest;
      inVain = HelloReply.getDefaultInstance();
      pause = PAUSE_MIN;
    } else {
      inVain = latest;
      Duration twice = pause.plus(pause);
      pause = twice.compareTo(PAUSE_MIN) < 0 ? PAUSE_MIN : twice;
      pause = pause.compareTo(PAUSE_MAX) > 0 ? PAUSE_MAX : pause;
    }
  }

  /** What a link said when it was opened, and led nowhere; or by a node that had no cluster yet. */
  private synchronized boolean isStale(HelloReply said) {
    return !polled && (said == inVain || said.getClusterId().isEmpty());
  }

  /** Returns the list from a new handshake with any known node. */
  private HelloReply askedAgain(HelloReply said) throws InterruptedException {
    for (RpcClient peer : peers) {
      try (RpcClient anew = new RpcClient(host, peer.address(), hello)) {
        HelloReply now = awaitHandshake(anew);
        if (now.getNodesCount() > 0) {
          return now;
        }
      } catch (IOException e) {
        // Perhaps the next one.
      }
    }
    return said;
  }

  /** Records that a node did not respond. It may have moved. */
  synchronized void failed(RpcClient peer) {
    if (polled || learned.stream().anyMatch(node -> node.peer == peer)) {
      settled = HelloReply.getDefaultInstance();
      inVain = heard;
    }
  }

  /** A seed that nobody asked yet may turn out to be this node; several may share an address. */
  private boolean maySeedBe(NodeAddresses node) {
    return seeds.stream()
        .anyMatch(
            seed -> seed.greeting() == null && node.getAddressesList().contains(seed.address()));
  }

  private boolean reach(NodeAddresses node, String clusterId) throws InterruptedException {
    for (String address : Addresses.valid(node.getAddressesList())) {
      RpcClient peer = new RpcClient(host, address, hello);
      try {
        HelloReply greeting = awaitHandshake(peer);
        if (!clusterId.isEmpty()
            && greeting.getName().equals(node.getName())
            && greeting.getClusterId().equals(clusterId)
            && add(node.getName(), peer)) {
          return true;
        }
      } catch (IOException e) {
        // Nobody is there, for this client.
      }
      peer.close();
    }
    return false;
  }

  /** Waits longer in a crowded cluster, where a new connection would only join the same queue. */
  private HelloReply awaitHandshake(RpcClient peer) throws IOException, InterruptedException {
    Deadline limit = host.clock().deadline(CROWDED_GREET_LIMIT);
    while (true) {
      try {
        return peer.greet(host.clock().deadline(GREET_LIMIT));
      } catch (IOException e) {
        if (!(e.getCause() instanceof TimeoutException) || !isCrowded() || limit.passed()) {
          throw e;
        }
      }
    }
  }

  private synchronized boolean add(String name, RpcClient peer) {
    if (closed) {
      return false;
    }
    learned.add(new Learned(name, peer));
    publish();
    return true;
  }

  private void publish() {
    List<RpcClient> all = new ArrayList<>(seeds);
    learned.forEach(node -> all.add(node.peer));
    peers = List.copyOf(all);
  }

  /**
   * Keeps the learned nodes that are still named; one that moved, for as long as it answers. A
   * client that polls keeps every node that answers, because the list may be a partitioned node's.
   */
  private synchronized void forgetAllBut(List<NodeAddresses> nodes) {
    forget(
        node ->
            (!everPolled || node.peer.isSuspect())
                && nodes.stream()
                    .filter(now -> now.getName().equals(node.name))
                    .allMatch(now -> hasMoved(now, node.peer)));
  }

  /**
   * Another cluster is there now.
   *
   * @return false if it is a seed, which stays
   */
  synchronized boolean forget(RpcClient peer) {
    return forget(node -> node.peer == peer);
  }

  private boolean forget(Predicate<Learned> which) {
    List<Learned> gone = learned.stream().filter(which).toList();
    learned.removeAll(gone);
    publish();
    gone.forEach(node -> node.peer.close());
    return !gone.isEmpty();
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    peers.forEach(RpcClient::close);
  }
}

package io.sandstore.client.internal.transport;

import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.HelloReply;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the connection for a block read. Concurrent reads use the healthy replicas and their
 * connections in turn. Reads that follow one another form a series on one connection, because a
 * short request costs far less CPU time on threads that have just served the last one. Thread-safe.
 */
public final class ReplicaSelector {

  /** The first series has one read, and each further one is this many times as long. */
  private static final int SERIES_GROWTH = 32;

  /** A series ends, so that a client does not stay with a slow or busy replica. */
  private static final int SERIES_READS_MAX = 32_768;

  /** One connection to a node. */
  public record Route(RpcClient peer, int lane) {
    static Route to(RpcClient peer) {
      return new Route(peer, peer.bulkLane());
    }
  }

  private record Series(Route route, int length, AtomicInteger reads) {}

  private final Routes routes;
  private final RandomGenerator random;
  private final AtomicLong turn;
  private volatile @Nullable Series series;

  /**
   * @param turn counts the transfers that are spread over the nodes
   */
  ReplicaSelector(Routes routes, RandomGenerator random, AtomicLong turn) {
    this.routes = routes;
    this.random = random;
    this.turn = turn;
  }

  /** Returns the route for a read that is the only one in flight. */
  Route inSeries(List<String> holders) {
    Series current = series;
    if (current == null || current.reads.incrementAndGet() > current.length) {
      int length = current == null ? 1 : Math.min(current.length * SERIES_GROWTH, SERIES_READS_MAX);
      if (length > SERIES_GROWTH) {
        // Clients that do the same work must not all choose the same node.
        turn.addAndGet(random.nextInt(routes.peers().size()));
      }
      return start(holders, length, new AtomicInteger(1));
    }
    Route route = current.route;
    if (rank(route.peer, holders) > 0 || !route.peer.isOpen(route.lane)) {
      return start(holders, current.length, current.reads);
    }
    discover(holders);
    return route;
  }

  private Route start(List<String> holders, int length, AtomicInteger reads) {
    Route route = inTurn(holders);
    series = new Series(route, length, reads);
    return route;
  }

  /** Returns a route to the replica whose turn it is, which is a healthy one if there is any. */
  Route inTurn(List<String> holders) {
    discover(holders);
    return Route.to(best(holders, Optional.empty()));
  }

  /** Returns the best node other than {@code first}, or empty if there is no other. */
  Optional<RpcClient> other(List<String> holders, RpcClient first) {
    return Optional.of(best(holders, Optional.of(first))).filter(peer -> peer != first);
  }

  private void discover(List<String> holders) {
    routes.expect(holders);
    routes.seek();
  }

  private RpcClient best(List<String> holders, Optional<RpcClient> avoided) {
    List<RpcClient> peers = routes.peers();
    int start = Math.floorMod(routes.position(turn.getAndIncrement()), peers.size());
    RpcClient best = peers.get(start);
    int bestRank = Integer.MAX_VALUE;
    for (int i = 0; i < peers.size(); i++) {
      RpcClient candidate = peers.get((start + i) % peers.size());
      int rank = rank(candidate, holders) + (avoided.orElse(null) == candidate ? 8 : 0);
      if (rank < bestRank) {
        best = candidate;
        bestRank = rank;
      }
    }
    return best;
  }

  /** Holders come first, then nodes that must fetch the block, then unknown and suspect ones. */
  private static int rank(RpcClient peer, List<String> holders) {
    HelloReply greeting = peer.greeting();
    int rank = greeting == null ? 2 : holders.contains(greeting.getName()) ? 0 : 1;
    return rank + (peer.isSuspect() ? 4 : 0);
  }
}

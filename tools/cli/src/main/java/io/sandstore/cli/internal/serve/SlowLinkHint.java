package io.sandstore.cli.internal.serve;

import io.sandstore.rpc.Addresses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Suggests write-back for a mount whose nodes are far away. */
final class SlowLinkHint {
  private static final Duration SLOW = Duration.ofMillis(2);
  private static final int CONNECT_LIMIT_MS = 300;
  private static final int PROBES = 3;

  private SlowLinkHint() {}

  /** Returns the suggestion if every TCP handshake with the seeds is slow. */
  static Optional<String> probe(List<String> seeds) {
    List<Duration> roundTrips = new ArrayList<>();
    for (int i = 0; i < PROBES && !seeds.isEmpty(); i++) {
      roundTrip(seeds.get(i % seeds.size())).ifPresent(roundTrips::add);
    }
    return of(roundTrips);
  }

  static Optional<String> of(List<Duration> roundTrips) {
    return roundTrips.stream()
        .min(Comparator.naturalOrder())
        .filter(best -> best.compareTo(SLOW) >= 0)
        .map(
            best ->
                "a round trip to the cluster takes "
                    + best.toMillis()
                    + " ms, and every file waits for one;"
                    + " mount with --writeback to change many small files faster");
  }

  /** Returns empty for a node that is unreachable or on this machine. */
  private static Optional<Duration> roundTrip(String seed) {
    if (!Addresses.isWellFormed(seed)) {
      return Optional.empty();
    }
    int colon = seed.lastIndexOf(':');
    try (SocketChannel channel = SocketChannel.open()) {
      InetAddress host = InetAddress.getByName(seed.substring(0, colon));
      if (host.isLoopbackAddress()) {
        return Optional.empty();
      }
      InetSocketAddress node =
          new InetSocketAddress(host, Integer.parseInt(seed.substring(colon + 1)));
      Socket socket = channel.socket();
      long start = System.nanoTime();
      socket.connect(node, CONNECT_LIMIT_MS);
      return Optional.of(Duration.ofNanos(System.nanoTime() - start));
    } catch (IOException | IllegalArgumentException _) {
      return Optional.empty();
    }
  }
}

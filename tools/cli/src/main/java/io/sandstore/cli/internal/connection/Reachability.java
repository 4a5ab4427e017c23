package io.sandstore.cli.internal.connection;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** Checks whether anything accepts TCP connections at a cluster's addresses. It sends no data. */
final class Reachability {

  private static final Duration LIMIT = Duration.ofMillis(800);

  private Reachability() {}

  /** Tries all addresses concurrently, and returns within 800 ms even if name resolution hangs. */
  static boolean any(List<String> addresses) throws InterruptedException {
    long begin = System.nanoTime();
    BlockingQueue<Boolean> results = new LinkedBlockingQueue<>();
    for (String address : addresses) {
      Thread.ofPlatform().daemon().name("probe").start(() -> results.add(accepts(address)));
    }
    for (int i = 0; i < addresses.size(); i++) {
      long left = LIMIT.toNanos() - (System.nanoTime() - begin);
      if (Boolean.TRUE.equals(results.poll(left, TimeUnit.NANOSECONDS))) {
        return true;
      }
    }
    return false;
  }

  /** Tries one address in this thread. Only the connection has a time limit. */
  static boolean accepts(String address) {
    int colon = address.lastIndexOf(':');
    int port = Integer.parseInt(address.substring(colon + 1));
    try (Socket socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(
          new InetSocketAddress(address.substring(0, colon), port), (int) LIMIT.toMillis());
      return true;
    } catch (IOException _) {
      return false;
    }
  }
}

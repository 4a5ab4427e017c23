package io.sandstore.node.internal.peer;

import io.sandstore.host.Deadline;
import io.sandstore.host.Frame;
import io.sandstore.host.Host;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.RpcClient;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.HelloReply;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;

/** The other nodes by name, at whatever address discovery gives them now. Thread-safe. */
public final class Peers implements Closeable {

  /** With the limit of a check: a node that stands still is known to within five seconds. */
  private static final Duration WATCH_EVERY = Duration.ofSeconds(2);

  private final Host host;
  private final AddressBook book;
  private final Supplier<Hello> hello;
  private final Map<String, RpcClient> peers = new ConcurrentHashMap<>();
  private volatile boolean closed;

  public Peers(Host host, AddressBook book, Supplier<Hello> hello) {
    this.host = host;
    this.book = book;
    this.hello = hello;
  }

  /** Returns the address of every node by name. */
  public Map<String, String> addresses() {
    return book.addresses();
  }

  public RpcClient get(String name) throws IOException {
    String address = book.address(name);
    if (address.isEmpty()) {
      throw new IOException("the address of " + name + " is unknown");
    }
    RpcClient peer = peers.get(name);
    if (peer != null && peer.address().equals(address)) {
      return peer;
    }
    return peers.compute(
        name,
        (n, old) -> {
          if (old != null && old.address().equals(address)) {
            return old;
          }
          if (old != null) {
            old.close();
          }
          return new RpcClient(host, address, hello, Optional.of(name));
        });
  }

  /** Sends a request whose response has no payload. */
  public Header call(String name, Header.Builder request, Deadline deadline)
      throws IOException, InterruptedException {
    try (Frame response = get(name).call(request, deadline)) {
      return response.header();
    }
  }

  /**
   * Where a node wants to be reached by clients, as it said when it last answered. One that was
   * never asked is asked in the background, for the next time.
   */
  public List<String> clientAddresses(String name) {
    try {
      RpcClient peer = get(name);
      HelloReply greeting = peer.greeting();
      if (greeting == null) {
        peer.isSuspect(); // asks a stranger who it is
        return List.of();
      }
      return greeting.getName().equals(name)
          ? Addresses.valid(greeting.getAddressesList())
          : List.of();
    } catch (IOException e) {
      return List.of(); // it has left
    }
  }

  /**
   * Returns a node whose last handshake announced no more memory for the state than {@code
   * stateBytes}.
   *
   * @param appliedBytes an unresponsive node with less memory than this is ignored: it needs a
   *     larger heap in any case, and must not stop the writes of the others. So is any unresponsive
   *     storage member
   */
  public Optional<String> tooSmallFor(long stateBytes, long appliedBytes) {
    for (Map.Entry<String, RpcClient> peer : peers.entrySet()) {
      HelloReply greeting = peer.getValue().greeting();
      long max = greeting == null ? 0 : greeting.getStateBytesMax();
      if (max > 0
          && stateBytes >= max
          && addresses().containsKey(peer.getKey())
          && ((max >= appliedBytes && !book.isStorage(peer.getKey()))
              || !peer.getValue().isSuspect())) {
        return Optional.of(peer.getKey());
      }
    }
    return Optional.empty();
  }

  /** Returns the nodes whose last handshake announced metadata on the heap. */
  public Set<String> withMetadataOnHeap() {
    Set<String> names = new TreeSet<>();
    peers.forEach(
        (name, peer) -> {
          HelloReply greeting = peer.greeting();
          if (greeting != null && greeting.getMetadataOnHeap() && addresses().containsKey(name)) {
            names.add(name);
          }
        });
    return names;
  }

  /**
   * Asks all others, until closed, whether they still answer, so that the first who needs one that
   * stands still does not find that out by waiting for it.
   */
  public void watch(String self) {
    try {
      while (!closed) {
        host.clock().sleep(WATCH_EVERY);
        for (String name : addresses().keySet()) {
          if (!name.equals(self)) {
            check(name);
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void check(String name) {
    try {
      get(name).check();
    } catch (IOException | RuntimeException | Error e) {
      // It has just left, or this process lacks something for a moment: there is a next time.
    }
  }

  @Override
  public void close() {
    closed = true;
    peers.values().forEach(RpcClient::close);
  }
}

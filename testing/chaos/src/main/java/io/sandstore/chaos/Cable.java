package io.sandstore.chaos;

import io.sandstore.host.Host;
import io.sandstore.host.Link;
import io.sandstore.host.Network;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** The network of one client, which can be pulled out. */
final class Cable implements Network {

  private final Network network;
  private final Set<Link> links = ConcurrentHashMap.newKeySet();
  private volatile boolean pulled;

  private Cable(Network network) {
    this.network = network;
  }

  static Cable of(Host host) {
    return new Cable(host.network());
  }

  /** The same machine behind this cable. */
  Host to(Host host) {
    return new Host(
        host.clock(),
        host.random(),
        host.threads(),
        this,
        host.buffers(),
        host.memory(),
        host.telemetry(),
        host.halt());
  }

  void pull() {
    pulled = true;
    links.forEach(Link::close);
    links.clear();
  }

  void plug() {
    pulled = false;
  }

  @Override
  public Listener listen(String address, Consumer<Link> accept) throws IOException {
    return network.listen(address, accept);
  }

  @Override
  public Link dial(String address, Duration limit) throws IOException {
    requirePlugged();
    Link link = network.dial(address, limit);
    links.add(link);
    if (pulled) {
      link.close();
    }
    requirePlugged();
    return link;
  }

  private void requirePlugged() throws IOException {
    if (pulled) {
      throw new IOException("the connection is cut");
    }
  }
}

package io.sandstore.cli.internal.serve;

import io.sandstore.client.SandstoreClient;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import java.util.function.IntSupplier;

/** Steps that the mount and the servers share when they start. */
final class Doors {

  private Doors() {}

  /**
   * Lists this process in 'sandstore status'.
   *
   * @param place where on this machine: a port, a directory
   * @param users how many use it now
   */
  static void show(SandstoreClient client, String kind, Object place, IntSupplier users) {
    String machine;
    try {
      machine = InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException e) {
      machine = "localhost";
    }
    client.showAsDoor(kind, machine + ":" + place, users);
  }

  /** Checks {@code --tls-cert} and {@code --tls-key}. */
  static void checkTls(Optional<String> tlsCert, String tlsKey) {
    if (tlsCert.filter(String::isBlank).isPresent()) {
      throw new IllegalArgumentException("--tls-cert is empty: give a path, or omit it for HTTP");
    }
    if (tlsCert.isEmpty() && !tlsKey.isEmpty()) {
      throw new IllegalArgumentException("--tls-key needs --tls-cert");
    }
  }
}

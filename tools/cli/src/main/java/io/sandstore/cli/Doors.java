package io.sandstore.cli;

import io.sandstore.client.SandstoreClient;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.function.IntSupplier;

/** Ways into a cluster that this machine has, as 'sandstore status' shows them. */
final class Doors {

  private Doors() {}

  /**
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
}

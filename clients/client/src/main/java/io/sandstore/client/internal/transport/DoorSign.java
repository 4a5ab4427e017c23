package io.sandstore.client.internal.transport;

import io.sandstore.host.Clock;
import io.sandstore.host.Host;
import io.sandstore.wire.Door;
import io.sandstore.wire.Header;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.IntSupplier;

/** Tells the cluster of a way into it that is not a client of ours, until the client is closed. */
public record DoorSign(String kind, String name, IntSupplier users) {

  private static final Duration EVERY = Duration.ofSeconds(10);

  public void start(Host host, ClusterClient cluster, BooleanSupplier closing) {
    host.threads().start("door " + kind, () -> loop(host.clock(), cluster, closing));
  }

  private void loop(Clock clock, ClusterClient cluster, BooleanSupplier closing) {
    try {
      while (!closing.getAsBoolean()) {
        var door = Door.newBuilder().setKind(kind).setName(name).setClients(users.getAsInt());
        cluster.tryCall(Header.newBuilder().setDoor(door), EVERY);
        clock.sleep(EVERY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}

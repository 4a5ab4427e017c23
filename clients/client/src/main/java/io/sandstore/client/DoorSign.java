package io.sandstore.client;

import io.sandstore.wire.Door;
import io.sandstore.wire.Header;
import java.io.IOException;
import java.time.Duration;
import java.util.function.IntSupplier;

/** Tells the cluster of a way into it that is not a client of ours, until the client is closed. */
final class DoorSign {

  private static final Duration EVERY = Duration.ofSeconds(10);

  private final String kind;
  private final String name;
  private final IntSupplier users;

  DoorSign(String kind, String name, IntSupplier users) {
    this.kind = kind;
    this.name = name;
    this.users = users;
  }

  void start(ClientContext context) {
    context.host().threads().start("door " + kind, () -> loop(context));
  }

  private void loop(ClientContext context) {
    try {
      while (!context.isClosed()) {
        say(context);
        context.clock().sleep(EVERY);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void say(ClientContext context) throws InterruptedException {
    Door door = Door.newBuilder().setKind(kind).setName(name).setClients(users.getAsInt()).build();
    try {
      context
          .clusterClient()
          .call(Header.newBuilder().setDoor(door), context.clock().deadline(EVERY));
    } catch (IOException e) {
      // It is said again; a release before this does not want to hear it.
    }
  }
}

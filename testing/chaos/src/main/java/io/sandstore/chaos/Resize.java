package io.sandstore.chaos;

import io.sandstore.client.SandstoreClient;
import io.sandstore.control.MemberView;
import io.sandstore.wire.Member;
import io.sandstore.wire.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Grows the cluster to five nodes and shrinks it again, with faults during both changes. */
record Resize(Fault.Scene scene, SandstoreClient client) {

  private static final Duration LIMIT = Duration.ofMinutes(5);

  private interface Condition {
    boolean test(MemberView view) throws IOException;
  }

  /** Returns the permanent nodes. */
  static List<Lab.LabNode> run(Fault.Scene scene) throws IOException, InterruptedException {
    try (SandstoreClient client = scene.lab().client(Duration.ofMinutes(1))) {
      new Resize(scene, client).cycle();
    }
    return scene.lab().machines;
  }

  private void cycle() throws IOException, InterruptedException {
    List<Lab.LabNode> spares = scene.lab().spares;
    for (Lab.LabNode spare : spares) {
      spare.provide();
      spare.start();
    }
    disturb();
    awaitFiveNodes();
    client.members().setVoters(scene.random().nextBoolean() ? 3 : 5);
    disturb();
    scene.hold(12_000, 20_000); // Blocks start to move 15 s after a change.
    disturb();
    awaitFiveNodes();
    List<String> names = spares.stream().map(spare -> spare.name).toList();
    do {
      client.members().remove(names);
      disturb();
      await("the removal", view -> view.names(Member::getLeaving).isEmpty());
      // A spare that restarted after its removal has joined again.
    } while (client.members().list().size() > Lab.NODES);
    for (Lab.LabNode spare : spares) {
      spare.kill();
    }
    client.members().remove(names);
    await("three members", view -> view.members().size() == Lab.NODES);
  }

  /** A spare that started under its removed identity exits once, and needs another start. */
  private void awaitFiveNodes() throws IOException, InterruptedException {
    await(
        "five ready nodes",
        view -> {
          for (Lab.LabNode spare : scene.lab().spares) {
            spare.start();
          }
          return view.responding().stream().filter(NodeStatus::getReady).count() == 5;
        });
  }

  /** Cuts the power or the network of the primary or of a random node. */
  private void disturb() throws IOException, InterruptedException {
    scene.hold(0, 2500);
    List<Lab.LabNode> all = scene.lab().all();
    Optional<String> primary = Lab.primary(Lab.status(client));
    Lab.LabNode victim =
        primary.isPresent() && scene.random().nextBoolean()
            ? scene.lab().named(primary.get())
            : all.get(scene.random().nextInt(all.size()));
    if (scene.random().nextBoolean()) {
      victim.losePower();
    } else {
      victim.rule("INPUT -j DROP");
    }
    scene.hold(500, 3000);
    victim.heal();
    victim.start();
  }

  private void await(String what, Condition done) throws IOException, InterruptedException {
    long start = System.nanoTime();
    while (true) {
      MemberView view = new MemberView(client.status());
      if (view.hasPrimary() && done.test(view)) {
        return;
      }
      if (System.nanoTime() - start > LIMIT.toNanos()) {
        throw new IOException("timed out waiting for " + what + ": " + view.members());
      }
      Thread.sleep(500);
    }
  }
}

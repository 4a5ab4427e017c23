package io.sandstore.chaos.mixed;

import io.sandstore.client.Snapshots;
import java.util.List;
import java.util.function.Predicate;

/** Takes a snapshot, changes its directory, reads the snapshot and restores it. */
final class SnapshotsFeature implements Feature {

  private static final String NAME = "mixed";

  @Override
  public int period() {
    return 40;
  }

  @Override
  public boolean isReady(World world) {
    return !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String directory = world.subtree();
    String snapshot = Snapshots.path(directory, NAME);
    world.audit(Tree.ROOT);
    Tree saved = world.model;
    Predicate<Actor> may = actor -> saved.may(actor, directory, Tree.READ);
    Client.Copies creator = world.clients.draw(Client.Copies.class, may);
    if (world
        .change(creator, "snapshot", directory)
        .requires(may.test(creator.actor()))
        .deniableIf(!saved.may(creator.actor(), directory, Tree.WRITE))
        .run(() -> creator.snapshot(directory, NAME), _ -> {})) {
      world.workIn(directory, world.random.nextInt(3, 30));

      Tree view = world.model.copy();
      view.duplicate(saved, directory, snapshot);
      world.requireEqual(view, world.observe(snapshot), snapshot);
      view.create(Tree.parent(snapshot), true, Actor.ADMIN);
      for (String file : view.files(snapshot).stream().limit(3).toList()) {
        new Reads(world).read(world.clients.draw(Client.class, _ -> true), view, file);
      }

      Client.Copies client =
          world.clients.draw(Client.Copies.class, List.of(Actor.ADMIN, creator.actor())::contains);
      boolean undoes = world.random.nextBoolean();
      if (undoes) {
        world.audit(Tree.ROOT);
      }
      Tree replaced = world.model;
      StringBuilder response = new StringBuilder();
      boolean restored =
          new Replacement(world, directory, saved, snapshot, client.actor() == Actor.ADMIN)
              .run(
                  world.change(client, "restore", directory),
                  client.actor(),
                  () -> response.append(client.restore(directory, NAME)));
      if (restored && undoes) {
        new WayBack(world, directory, replaced).afterRestore(response.toString());
      }
    }
    if (world.exists(snapshot)) {
      new Snapshots(world.admin()).delete(directory, NAME);
    }
  }
}

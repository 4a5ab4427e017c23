package io.sandstore.chaos.mixed;

import io.sandstore.client.Workspaces;
import io.sandstore.wire.Errno;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Clones a directory, changes the clone and sometimes the source, and promotes or merges the clone.
 */
final class ClonesFeature implements Feature {

  private static final String CLONE = Tree.ROOT + "/clone";

  @Override
  public int period() {
    return 50;
  }

  @Override
  public boolean isReady(World world) {
    return !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String source = world.subtree();
    Tree saved = world.model;
    Predicate<Actor> may = actor -> saved.mayReadAll(actor, source);
    Client.Copies creator = world.clients.draw(Client.Copies.class, may);
    Actor owner = creator.actor();
    world
        .change(creator, "clone", source, CLONE)
        .requires(may.test(owner))
        .run(() -> creator.cloneTree(source, CLONE), tree -> predict(tree, source, owner));
    if (!world.model.has(CLONE)) {
      return;
    }
    world.audit(CLONE);
    world.workIn(CLONE, world.random.nextInt(3, 25));
    if (world.random.nextInt(4) == 0) {
      world.workIn(source, 3);
    }
    promote(world, source, saved, owner);
    while (world.model.has(CLONE)) {
      world
          .change(world.clients.admin, "discard", CLONE)
          .run(() -> new Workspaces(world.admin()).discard(CLONE), tree -> tree.remove(CLONE));
    }
  }

  private static void predict(Tree tree, String source, Actor owner) {
    tree.duplicate(tree.copy(), source, CLONE);
    tree.update(CLONE, entry -> entry.with(Entry.NOTE, Entry.NONE));
    if (owner != Actor.ADMIN) {
      tree.graft(
          tree.copy(),
          CLONE,
          CLONE,
          entry ->
              entry
                  .with(Entry.UID, owner.uid)
                  .with(Entry.GID, owner.uid)
                  .with(
                      Entry.CACHE,
                      CachesFeature.isEvictable(entry.get(Entry.CACHE))
                          ? Entry.NONE
                          : entry.get(Entry.CACHE)));
    }
  }

  /** Adds a directory to the source, which a merge must keep. */
  private static void merge(
      World world, String source, Tree wanted, boolean hasControls, Actor owner) throws Exception {
    String added = source + "/theirs" + world.random.nextInt(1 << 20);
    if (!world
        .change(world.clients.admin, "mkdir", added)
        .run(
            () -> world.admin().mkdir(added, 0755),
            tree -> tree.create(added, true, Actor.ADMIN))) {
      return;
    }

    wanted.put(added, world.model.get(added));
    new Replacement(world, source, wanted, CLONE, owner == Actor.ADMIN)
        .run(
            world
                .change(world.clients.admin, "merge", CLONE, source)
                .mayFailIf(hasControls, Errno.EPERM),
            Actor.ADMIN,
            () -> new Workspaces(world.admin()).merge(CLONE, source, Optional.empty()));
  }

  private static void promote(World world, String source, Tree saved, Actor owner)
      throws Exception {
    Tree model = world.model;
    Tree wanted = new Tree();
    wanted.graft(model, CLONE, source, entry -> entry);
    wanted.put(source, model.get(source));
    Workspaces workspaces = new Workspaces(world.admin());
    boolean stale =
        !workspaces.version(source).equals(workspaces.origin(CLONE).orElseThrow().sourceVersion());
    boolean changed =
        !saved.paths(source).equals(model.paths(source))
            || saved.files(source).stream()
                .anyMatch(file -> !saved.get(file).contents().equals(model.get(file).contents()));
    if (!stale && world.random.nextInt(3) == 0) {
      merge(world, source, wanted, saved.hasControlsBelow(source), owner);
      return;
    }
    Client.Copies client =
        world.clients.draw(Client.Copies.class, List.of(Actor.ADMIN, owner)::contains);
    boolean promoted =
        new Replacement(
                world, source, wanted, CLONE, owner == Actor.ADMIN && client.actor() == Actor.ADMIN)
            .run(
                world
                    .change(client, "promote", CLONE, source)
                    .mayFailIf(stale, Errno.ESTALE)
                    .mayFailIf(saved.hasControlsBelow(source), Errno.EPERM),
                client.actor(),
                () -> client.promote(CLONE));
    world.journal.check(!promoted || !changed, "a promotion overwrote changes in " + source);
  }
}

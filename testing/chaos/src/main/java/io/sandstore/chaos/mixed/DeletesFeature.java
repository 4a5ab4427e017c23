package io.sandstore.chaos.mixed;

import io.sandstore.client.TreeRemoval;
import io.sandstore.client.Undo;
import java.util.ArrayList;
import java.util.List;

/** Fills a new directory, and deletes it recursively. A rejected delete must remove nothing. */
final class DeletesFeature implements Feature {
  private static final String TOP = Tree.ROOT + "/doomed";

  @Override
  public int period() {
    return 100;
  }

  @Override
  public boolean isReady(World world) {
    return !world.full && !world.model.has(TOP);
  }

  @Override
  public void run(World world) throws Exception {
    Actor actor = world.clients.draw(Client.class, each -> world.model.mayName(each, TOP)).actor();
    CliClient client = new CliClient(actor, world.deployment);
    if (!world
        .change(client, "mkdir", TOP)
        .requires(world.model.mayName(actor, TOP))
        .run(() -> client.mkdir(TOP), tree -> tree.create(TOP, true, actor))) {
      return;
    }
    world.workIn(TOP, world.random.nextInt(5, 30));
    world.audit(TOP);
    Tree model = world.model;
    boolean removed =
        world
            .change(client, "remove recursively", TOP)
            .requires(model.paths(TOP).stream().allMatch(path -> model.mayName(actor, path)))
            .deniableIf(!model.mayReadAll(actor, TOP))
            .run(() -> client.run("rm", "-r", TOP), tree -> tree.remove(TOP));
    world.audit(Tree.ROOT);
    boolean expendable = model.paths(TOP).size() == 1 || CachesFeature.mayEvict(model, TOP);
    WayBack wayBack = new WayBack(world, TOP, model);
    if (removed && !expendable) {
      wayBack.afterRemoval(client.messages());
    }
    while (world.model.has(TOP)) {
      List<Undo> undos = new ArrayList<>();
      world
          .change(world.clients.admin, "remove recursively", TOP)
          .run(
              () -> undos.addAll(TreeRemoval.remove(world.admin(), TOP, Undo.Mode.SNAPSHOT)),
              tree -> tree.remove(TOP));
      if (!undos.isEmpty()) {
        wayBack.afterRemoval(undos.getFirst());
      }
    }
  }
}

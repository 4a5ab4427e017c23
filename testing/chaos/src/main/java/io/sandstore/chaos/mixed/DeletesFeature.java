package io.sandstore.chaos.mixed;

import io.sandstore.client.TreeRemoval;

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
    Tree model = world.model;
    world
        .change(client, "remove recursively", TOP)
        .requires(model.paths(TOP).stream().allMatch(path -> model.mayName(actor, path)))
        .deniableIf(!model.mayReadAll(actor, TOP))
        .run(() -> client.run("rm", "-r", TOP), tree -> tree.remove(TOP));
    world.audit(Tree.ROOT);
    while (world.model.has(TOP)) {
      world
          .change(world.clients.admin, "remove recursively", TOP)
          .run(() -> TreeRemoval.remove(world.admin(), TOP), tree -> tree.remove(TOP));
    }
  }
}

package io.sandstore.chaos.mixed;

/** Lets a directory's files expire, and checks that every client sees exactly those disappear. */
final class EvictionFeature implements Feature {

  private static final String MARK = "ttl=1";

  @Override
  public int period() {
    return 600;
  }

  @Override
  public boolean isReady(World world) {
    return world.depth() == 0 && !world.directories().isEmpty();
  }

  @Override
  public void run(World world) throws Exception {
    String top = world.subtree();
    JavaClient admin = world.clients.admin;
    // A mark acts with its owner's rights.
    world
        .change(admin, "chown 0:0 and mark " + MARK, top)
        .run(
            () -> {
              admin.chown(top, 0, 0);
              admin.setXattr(top, Entry.CACHE, MARK);
            },
            tree ->
                tree.update(
                    top,
                    entry -> entry.with(Entry.UID, 0).with(Entry.GID, 0).with(Entry.CACHE, MARK)));
    for (String file : world.model.files(top)) {
      if (CachesFeature.mayEvict(world.model, file)
          && world.model.nearest(file, Entry.CACHE).equals(MARK)) {
        world.journal.await(file + " has expired", () -> !world.exists(file));
      }
    }
    CachesFeature.endEviction(world);
    new Reads(world).listEverywhere(top);
  }
}

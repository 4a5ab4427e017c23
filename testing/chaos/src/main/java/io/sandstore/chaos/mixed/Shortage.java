package io.sandstore.chaos.mixed;

/** Works while a resource is used up. A change may then fail, but an acknowledged one must stay. */
interface Shortage extends Feature {

  void exhaust(World world) throws Exception;

  void release(World world) throws Exception;

  /** Eviction can delete files anywhere in the tree. */
  @Override
  default boolean isReady(World world) {
    return world.depth() == 0;
  }

  @Override
  default void run(World world) throws Exception {
    world.faulty = true;
    world.full = true;
    exhaust(world);
    CachesFeature.endEviction(world);
    world.work(100);
    world.journal.log("end " + name());
    release(world);
    world.deployment.awaitHealthy();
    // Nodes learn each other's free space with a delay.
    world.work(20);
    world.full = false;
    world.faulty = false;
  }
}

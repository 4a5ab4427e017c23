package io.sandstore.chaos.mixed;

import com.google.protobuf.ByteString;

/** Works while a resource is used up. A change may then fail, but an acknowledged one must stay. */
interface Shortage extends Feature {

  /** Exists during the shortage. Its removal without a snapshot must succeed at the worst time. */
  String BALLAST = "/ballast";

  void exhaust(World world) throws Exception;

  /** Ends the shortage, unless the removal of the ballast has. */
  default void release(World world) throws Exception {}

  /** Eviction can delete files anywhere in the tree. */
  @Override
  default boolean isReady(World world) {
    return world.depth() == 0;
  }

  @Override
  default void run(World world) throws Exception {
    world.faulty = true;
    world.full = true;
    world.clients.admin.mkdir(BALLAST);
    world.clients.admin.put(BALLAST + "/file", ByteString.copyFrom(new byte[100_000]));
    exhaust(world);
    CachesFeature.endEviction(world);
    world.work(100);
    world.journal.log("end " + name());
    new CliClient(Actor.ADMIN, world.deployment).run("rm", "-r", "--no-snapshot", BALLAST);
    release(world);
    world.deployment.awaitHealthy();
    // Nodes learn each other's free space with a delay.
    world.work(20);
    world.full = false;
    world.faulty = false;
  }
}

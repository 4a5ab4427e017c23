package io.sandstore.chaos.mixed;

import io.sandstore.control.MemberView;
import java.util.List;

/** Kills a node during operations, or restarts all nodes, the gateway or a mount between two. */
final class KillsFeature implements Feature {

  @Override
  public int period() {
    return 350;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    Deployment deployment = world.deployment;
    deployment.awaitHealthy();
    world.faulty = true;
    switch (world.random.nextInt(deployment.durable ? 7 : 6)) {
      case 0, 1 -> killDuringWork(world, new MemberView(world.admin().status()).source().getName());
      case 2, 3 -> killDuringWork(world, world.pick(deployment.nodes));
      case 4 -> world.clients.gateway.killAndRestart();
      case 5 -> world.pick(world.clients.mounts()).killAndRestart();
      default -> {
        world.journal.log("kill all nodes");
        for (String node : deployment.nodes) {
          deployment.cluster.kill(node);
        }
        for (String node : deployment.nodes) {
          deployment.startNode(node);
        }
      }
    }
    deployment.awaitHealthy();
    world.faulty = false;
  }

  private static void killDuringWork(World world, String node) throws Exception {
    int delayMs = world.random.nextInt(300);
    World.concurrently(
        List.of(
            () -> world.work(30),
            () -> {
              Thread.sleep(delayMs);
              world.journal.log("kill " + node);
              world.deployment.cluster.kill(node);
            }));
    world.deployment.startNode(node);
    world.work(30);
  }
}

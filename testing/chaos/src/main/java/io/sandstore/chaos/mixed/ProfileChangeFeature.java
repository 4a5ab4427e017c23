package io.sandstore.chaos.mixed;

import java.util.List;

/** Converts the cluster to the profile {@code large}, node by node, between operations. */
final class ProfileChangeFeature implements Feature {

  @Override
  public int period() {
    return 1200;
  }

  @Override
  public boolean supports(String profile) {
    return profile.startsWith("raft") || profile.equals("flash");
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty && !world.full;
  }

  @Override
  public void run(World world) throws Exception {
    Deployment deployment = world.deployment;
    String target = deployment.profile().replaceFirst("^[a-z]+", "large");
    deployment.awaitHealthy();
    world.faulty = true;
    // With the default addresses, the command would look for a local cluster in the checkout.
    String address = deployment.cluster.address(deployment.nodes.getFirst());
    new CliClient(Actor.ADMIN, deployment)
        .run(
            "profile", "change", deployment.withFeatures(target), "--no-wait", "--target", address);
    deployment.useProfile(target);
    for (String node : List.copyOf(deployment.nodes)) {
      world.journal.log("convert " + node);
      deployment.cluster.stop(node);
      world.work(10);
      deployment.startNode(node);
      world.work(20);
      deployment.awaitHealthy();
    }
    world.faulty = false;
    world.audit(Tree.ROOT);
  }
}

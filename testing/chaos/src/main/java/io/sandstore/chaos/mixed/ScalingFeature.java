package io.sandstore.chaos.mixed;

import io.sandstore.control.MemberView;
import io.sandstore.replication.Profile;
import java.util.List;
import java.util.stream.Stream;

/** Adds one or three nodes and removes as many of the first ones, with busy or idle clients. */
final class ScalingFeature implements Feature {

  @Override
  public int period() {
    return 700;
  }

  @Override
  public boolean supports(String profile) {
    return Profile.named(profile).survivesRestart();
  }

  /** Runs once, because new nodes join through the first three. */
  @Override
  public boolean isReady(World world) {
    return !world.faulty && world.deployment.nodes.contains("sandstore-0");
  }

  @Override
  public void run(World world) throws Exception {
    Deployment deployment = world.deployment;
    List<String> leaving = List.copyOf(deployment.nodes.subList(0, world.pick(List.of(1, 3))));
    int operations = world.pick(List.of(0, 40));
    world.faulty = true;
    for (int i = 0; i < leaving.size(); i++) {
      deployment.addNode("sandstore-" + deployment.nodes.size());
    }
    world.work(operations);
    deployment.awaitHealthy();
    deployment.nodes.removeAll(leaving);
    world.journal.log("remove " + leaving);
    new CliClient(Actor.ADMIN, deployment)
        .run(
            Stream.concat(Stream.of("node", "remove", "--no-wait"), leaving.stream())
                .toArray(String[]::new));
    world.work(operations);
    world.journal.await(
        leaving + " are removed",
        () -> new MemberView(world.admin().status()).members().size() == deployment.nodes.size());
    for (String name : leaving) {
      deployment.cluster.kill(name);
    }
    deployment.awaitHealthy();
    world.faulty = false;
  }
}

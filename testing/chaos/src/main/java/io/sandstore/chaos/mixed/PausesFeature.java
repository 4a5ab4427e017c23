package io.sandstore.chaos.mixed;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Stops a node or a client's process for longer than a lease, during operations. */
final class PausesFeature implements Feature {

  @Override
  public int period() {
    return 200;
  }

  @Override
  public boolean isReady(World world) {
    return !world.faulty;
  }

  @Override
  public void run(World world) throws Exception {
    world.deployment.awaitHealthy();
    Clients clients = world.clients;
    Map<String, ProcessHandle> processes =
        new TreeMap<>(
            Map.of(
                "mount",
                clients.mount.process(),
                "writeback",
                clients.writeBack.process(),
                "s3",
                clients.gateway.process()));
    for (String node : world.deployment.nodes) {
      processes.put(node, world.deployment.cluster.process(node).orElseThrow());
    }
    Map.Entry<String, ProcessHandle> victim = world.pick(List.copyOf(processes.entrySet()));
    int delayMs = world.random.nextInt(300);
    int pauseMs = world.random.nextInt(1000, 4000);
    world.faulty = true;
    World.concurrently(
        List.of(
            () -> world.work(30),
            () -> {
              Thread.sleep(delayMs);
              world.journal.log("pause " + victim.getKey() + " for " + pauseMs + " ms");
              Libc.signal(victim.getValue(), Libc.SIGSTOP);
              Thread.sleep(pauseMs);
              Libc.signal(victim.getValue(), Libc.SIGCONT);
            }));
    world.deployment.awaitHealthy();
    world.faulty = false;
  }
}

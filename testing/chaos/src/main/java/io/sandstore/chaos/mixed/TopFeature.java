package io.sandstore.chaos.mixed;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Pattern;

/** Watches the cluster and a mount with {@code sandstore top}, while the work and faults go on. */
final class TopFeature implements Feature {

  @Override
  public int period() {
    return 1500;
  }

  /** An enclosing feature may have stopped the nodes. */
  @Override
  public boolean isReady(World world) {
    return world.depth() == 0;
  }

  @Override
  public void run(World world) throws Exception {
    Process cluster = start(world);
    Process mount = start(world, world.clients.mount.point().toString());
    world.work(100);
    world.journal.await("top has exited", () -> !cluster.isAlive() && !mount.isAlive());
    check(world, cluster, "timed out|no longer exists");
    check(world, mount, "process has ended|process does not respond|is not a mount");
  }

  private static Process start(World world, String... operands) throws Exception {
    ProcessBuilder top = world.deployment.command(Actor.ADMIN, "top", "--interval=1", "--count=2");
    top.command().addAll(List.of(operands));
    return world.deployment.start(top.redirectErrorStream(true));
  }

  /**
   * @param faults the errors that a kill or a pause explains
   */
  private static void check(World world, Process top, String faults) throws Exception {
    String output = new String(top.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    world.journal.check(
        top.exitValue() == 0 ? !output.isBlank() : Pattern.compile(faults).matcher(output).find(),
        "top has failed: " + output);
  }
}

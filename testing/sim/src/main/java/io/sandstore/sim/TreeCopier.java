package io.sandstore.sim;

import io.sandstore.client.FrozenTree;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Random;

/**
 * Copies the whole tree repeatedly, as overlapping backups do. Each copy can double the state with
 * one small command, which {@code StateHasRoom} detects if the command was admitted wrongly.
 */
final class TreeCopier extends Load {

  private static final long THINK_NANOS = 1_000_000_000;
  private static final int HELD_MAX = 3;

  private final SandstoreClient client;
  private final Random random;
  private final ArrayDeque<FrozenTree> held = new ArrayDeque<>();

  TreeCopier(Simulation simulation, SimProcess process, SandstoreClient client, Random random) {
    super(simulation, process, process.name);
    this.client = client;
    this.random = random;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      process.park(1 + random.nextLong(THINK_NANOS));
      boolean copied = copy();
      if (!held.isEmpty() && (!copied || held.size() > HELD_MAX)) {
        held.removeFirst().close();
      }
    }
    held.forEach(FrozenTree::close);
    client.close();
  }

  private boolean copy() throws IOException {
    try {
      held.addLast(client.freeze("/", true));
      simulation.fault("tree copy");
      return true;
    } catch (PosixException e) {
      switch (e.errno()) {
        case ENOSPC -> simulation.fault("tree copy refused");
        case ETIMEDOUT, EAGAIN, EIO, SESSION_EXPIRED -> {}
        default -> throw e;
      }
      return false;
    }
  }
}

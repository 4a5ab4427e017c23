package io.sandstore.sim;

import io.sandstore.client.OpenFlag;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Snapshots;
import io.sandstore.client.Workspaces;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Changes a directory only by promotion, merge and restore. A snapshot of it must then show all
 * files from one generation and keep showing that one, and the quota must count exactly those
 * files.
 */
final class WorkspaceLoad extends Load {
  private static final long THINK_NANOS = 500_000_000;
  private static final String SOURCE = "/source";
  private static final List<String> NAMES = List.of("/a", "/b");
  private static final int FILE_BYTES = 6000;

  private final SandstoreClient client;
  private final Snapshots snapshots;
  private final Workspaces workspaces;
  private final Random random;
  private final TreeMap<Integer, Integer> generationBySnapshot = new TreeMap<>();

  /** The generations of commands whose outcome is unknown, and of the last acknowledged one. */
  private final Set<Integer> possible = new TreeSet<>();

  private boolean filled;
  private int round;

  WorkspaceLoad(Simulation simulation, SimProcess process, Random random) {
    super(simulation, process, process.name);
    this.client = simulation.client(process);
    this.snapshots = new Snapshots(client);
    this.workspaces = new Workspaces(client);
    this.random = random;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      process.park(1 + random.nextLong(THINK_NANOS));
      round++;
      try {
        if (generationBySnapshot.isEmpty() || random.nextInt(3) > 0) {
          editClone();
        } else {
          restore();
        }
        if (filled) {
          snapshot();
          verify();
        }
      } catch (PosixException e) {
        if (e.errno() != Errno.EPROTO) {
          RegisterWriter.requireUnknown(e);
        }
      }
    }
    if (filled) {
      verify();
    }
    client.close();
  }

  private void editClone() throws IOException {
    if (!filled) {
      client.mkdirs(SOURCE);
      new Quotas(client).setForDirectory(SOURCE, (long) NAMES.size() * FILE_BYTES, 0);
    }
    String clone = "/clone-" + round;
    workspaces.create(SOURCE, clone, Optional.empty());
    for (String name : NAMES) {
      try (SandFile file =
          client.open(clone + name, Set.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT), 0644)) {
        file.write(ByteBuffer.wrap(content(name, round)));
      }
    }
    if (random.nextInt(4) == 0) {
      workspaces.discard(clone);
      return;
    }
    possible.add(round);
    if (round % 2 == 0) {
      workspaces.merge(clone, SOURCE, Optional.empty());
    } else {
      workspaces.promote(clone);
    }
    acknowledge(round, "promotion");
  }

  private void restore() throws IOException {
    Map.Entry<Integer, Integer> oldest = generationBySnapshot.firstEntry();
    possible.add(oldest.getValue());
    snapshots.restore(SOURCE, oldest.getKey().toString());
    acknowledge(oldest.getValue(), "restore");
  }

  private void acknowledge(int generation, String event) {
    possible.retainAll(Set.of(generation));
    filled = true;
    simulation.fault(event);
  }

  private void snapshot() throws IOException {
    if (generationBySnapshot.size() > 2) {
      snapshots.delete(SOURCE, generationBySnapshot.pollFirstEntry().getKey().toString());
    }
    snapshots.create(SOURCE, Integer.toString(round));
    int generation = ByteBuffer.wrap(read(round, NAMES.getFirst())).getInt();
    if (!possible.contains(generation)) {
      throw simulation.violation(
          "the source has generation %d, not one of %s".formatted(generation, possible));
    }
    generationBySnapshot.put(round, generation);
  }

  private void verify() throws IOException {
    for (Map.Entry<Integer, Integer> snapshot : generationBySnapshot.entrySet()) {
      for (String name : NAMES) {
        if (!Arrays.equals(read(snapshot.getKey(), name), content(name, snapshot.getValue()))) {
          throw simulation.violation(
              "%s is wrong in snapshot %d".formatted(name, snapshot.getKey()));
        }
      }
    }
    Quotas.Quota quota = new Quotas(client).at(SOURCE).getFirst();
    if (quota.bytes() != quota.bytesMax() || quota.files() != NAMES.size() + 1) {
      throw simulation.violation("the quota's usage is wrong: " + quota);
    }
  }

  private byte[] read(int snapshot, String name) throws IOException {
    return client.readAll(Snapshots.path(SOURCE, Integer.toString(snapshot)) + name);
  }

  private static byte[] content(String name, int generation) {
    byte[] bytes = new byte[FILE_BYTES];
    new Random(31L * name.hashCode() + generation).nextBytes(bytes);
    return ByteBuffer.wrap(bytes).putInt(generation).array();
  }
}

package io.sandstore.sim;

import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.Invariants.Replica;
import io.sandstore.sim.Locker.Mishap;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Clients that not every run has, beside those with a directory of their own: in a third of all
 * runs some that lock the same files, in a fifth one that changes things and one that watches it,
 * in half of those where clients have leases some that keep a file open, or list a directory, while
 * others change it, in a seventh one that copies the tree, in an eleventh some that cache as mounts
 * do, in a thirteenth one that writes back, in a seventeenth one that uses batches, and in a
 * nineteenth one that clones.
 */
public final class Guests {

  /** Seeds that it divides have clients that lock. */
  public static final int LOCKING = 3;

  /** Seeds that it divides have lock delegations, for all clients that lock but one. */
  static final int DELEGATING = 2 * LOCKING;

  /** Seeds that it divides have clients that watch. */
  public static final int WATCHING = 5;

  /** Seeds that it divides have clients that keep a file open, where those keep what they know. */
  public static final int KEEPING = 2;

  /** Seeds that it divides have little memory on every profile, and a client that copies trees. */
  public static final int COPYING = 7;

  /** Seeds that it divides have clients that cache under directory leases. */
  public static final int CACHING = 11;

  /**
   * Seeds that it divides have a client that writes back, where the primary answers all queries.
   */
  public static final int WRITING_BACK = 13;

  /** Seeds that it divides have a client that writes and reads batches. */
  static final int BATCHING = 17;

  /** Seeds that it divides have a client that uses snapshots, clones and a quota. */
  static final int CLONING = 19;

  /** A seed that has none of these clients. */
  static final int NONE = 1;

  private static final int LOCKERS = 4;
  private static final int KEEPERS = 2;

  private final List<Load> loads = new ArrayList<>();
  private final List<FeedWatcher> watchers = new ArrayList<>();
  private final List<WriteBackLoad> writeBacks = new ArrayList<>();
  private final LockBook locks;
  private final LockInvariants lockInvariants;
  private final boolean hasLockers;

  Guests(Simulation simulation, long seed) {
    this.locks = new LockBook(simulation);
    this.lockInvariants = new LockInvariants(simulation);
    Random random = simulation.world.random;
    this.hasLockers = seed % LOCKING == 0;
    if (hasLockers) {
      Mishap mishap = Mishap.values()[random.nextInt(Mishap.values().length)];
      for (int i = 0; i < LOCKERS; i++) {
        SimProcess process = process(simulation, "locker-" + i);
        loads.add(
            new Locker(
                simulation,
                process,
                simulation.client(process),
                locks,
                lockInvariants,
                new Random(random.nextLong()),
                i == 0 ? mishap : Mishap.NONE,
                seed % DELEGATING == 0 && i < LOCKERS - 1));
      }
    }
    if (seed % WATCHING == 0) {
      FeedBook book = new FeedBook(simulation);
      SimProcess process = process(simulation, "writer");
      FeedWriter writer =
          new FeedWriter(
              simulation, process, simulation.client(process), book, new Random(random.nextLong()));
      process = process(simulation, "watcher");
      FeedWatcher watcher =
          new FeedWatcher(
              simulation,
              process,
              simulation.client(process),
              writer,
              book,
              new Random(random.nextLong()));
      loads.add(writer);
      loads.add(watcher);
      watchers.add(watcher);
    }
    if (seed % COPYING == 0) {
      SimProcess process = process(simulation, "copier");
      loads.add(
          new TreeCopier(
              simulation, process, simulation.client(process), new Random(random.nextLong())));
    }
    if (seed % BATCHING == 0) {
      SimProcess process = process(simulation, "batcher");
      loads.add(new BatchLoad(simulation, process, new Random(random.nextLong())));
    }
    if (seed % CLONING == 0) {
      loads.add(
          new WorkspaceLoad(
              simulation, process(simulation, "cloner"), new Random(random.nextLong())));
    }
    if (seed % CACHING == 0) {
      CachingClient.Registers registers = new CachingClient.Registers(simulation);
      for (int capacity : new int[] {10_000, 10_000, 8}) {
        SimProcess process = simulation.keeper("caching-" + loads.size());
        loads.add(
            new CachingClient(
                simulation, process, registers, capacity, new Random(random.nextLong())));
      }
    }
    if (seed % WRITING_BACK == 0 && !simulation.readsEverywhere()) {
      writeBacks.add(
          new WriteBackLoad(
              simulation,
              process(simulation, "write-back-observer"),
              new Random(random.nextLong())));
      loads.addAll(writeBacks);
    }
    if (seed % KEEPING == 0 && simulation.givesLeases()) {
      Register bytes = new Register(simulation);
      Register time = new Register(simulation);
      SimProcess writer = process(simulation, "register-writer");
      for (SandstoreClient client : simulation.impatient(writer)) {
        loads.add(
            new RegisterWriter(
                simulation, writer, client, bytes, time, new Random(random.nextLong())));
      }
      for (int i = 0; i < KEEPERS; i++) {
        SimProcess reader = simulation.keeper("register-reader-" + i);
        loads.add(
            new RegisterReader(
                simulation,
                reader,
                simulation.client(reader),
                bytes,
                time,
                new Random(random.nextLong())));
      }
    }
  }

  private static SimProcess process(Simulation simulation, String name) {
    return new SimProcess(simulation.world, name, simulation.network);
  }

  void observe(SimNetwork.Sent sent) {
    writeBacks.forEach(load -> load.observe(sent));
  }

  List<Load> loads() {
    return loads;
  }

  /** Locks that somebody was sure of. */
  int locked() {
    return locks.count();
  }

  /** Changes that somebody was told of. */
  int told() {
    return watchers.stream().mapToInt(FeedWatcher::told).sum();
  }

  void check(List<Replica> replicas) {
    if (hasLockers) {
      lockInvariants.check(replicas);
    }
  }
}

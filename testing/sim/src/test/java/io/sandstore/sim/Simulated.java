package io.sandstore.sim;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.node.Build;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;

/** Lets the contract suites of other packages at the simulated ports. */
public final class Simulated {

  private Simulated() {}

  public static Disk disk(long seed) {
    return new SimDisk(new Random(seed));
  }

  /** One with room for so many bytes. */
  public static Disk disk(long seed, long capacityBytes) {
    SimDisk disk = new SimDisk(new Random(seed));
    disk.capacityBytes = capacityBytes;
    return disk;
  }

  /** A task of a contract suite. */
  public interface Task {
    void run(Host host) throws Exception;
  }

  /** Runs a task as the only process of a calm world. */
  public static void run(Task task) throws Exception {
    World world = new World(1);
    SimProcess process = new SimProcess(world, "only", new SimNetwork(world));
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    process
        .host
        .threads()
        .start(
            "test",
            () -> {
              try {
                task.run(process.host);
                done.complete(true);
              } catch (Throwable e) {
                done.completeExceptionally(e);
              }
            });
    world.run(Duration.ofHours(1).toNanos(), done::isDone);
    done.get();
  }

  /** Returns another client of the cluster that {@link #cluster} runs. */
  public static SandstoreClient client(Host host) {
    return CalmCluster.client(host);
  }

  /** What programs do with a cluster. */
  public interface Use {
    void run(Host host, SandstoreClient client) throws Exception;
  }

  /** Runs that as a process beside three nodes, all of which are whole. */
  public static void cluster(Use use) throws Exception {
    cluster(Build.THIS, use);
  }

  /** Runs two tasks, and advances the wall clocks of all nodes between them. */
  public static void cluster(Use before, Duration jump, Use after) throws Exception {
    CalmCluster cluster = new CalmCluster(Map.of());
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            before.run(host, client);
            long dateMs = host.clock().millis() + jump.toMillis();
            cluster.names().forEach(name -> cluster.setWallOffset(name, jump));
            while (client.setattr("/", AttributeChange.NONE).ctimeMs() < dateMs) {
              host.clock().sleep(Duration.ofSeconds(1));
            }
            after.run(host, client);
          }
        });
  }

  /** Runs one task, with nodes that know a limited feature level. */
  public static void cluster(Build build, Use use) throws Exception {
    runOn(new CalmCluster(Map.of(), build), use);
  }

  /** Runs one task, with nodes whose variables differ from the defaults. */
  public static void cluster(Map<String, String> settings, Use use) throws Exception {
    runOn(new CalmCluster(settings), use);
  }

  private static void runOn(CalmCluster cluster, Use use) throws Exception {
    cluster.run(
        host -> {
          cluster.awaitAll(host);
          try (SandstoreClient client = CalmCluster.client(host)) {
            use.run(host, client);
          }
        });
  }
}

package io.sandstore.sim.locks;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.Handover;
import io.sandstore.client.InodeCache;
import io.sandstore.client.LockHolder;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.SimProcess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * A client in a process of its own, whose callers outlive it like the programs on a mount. After
 * {@link #restart} a successor takes over the open files and repeats the unanswered calls.
 */
final class LockingClient {

  enum Kind {
    /** Has directory leases, and therefore requests delegations. */
    MOUNT,
    /** The same, with a handover that cannot store local locks. */
    MOUNT_WITHOUT_LOCK_MEMORY,
    PLAIN
  }

  interface Call<T> {
    T run() throws IOException;
  }

  interface FileCall<T> {
    T run(SandFile file) throws IOException;
  }

  /** An open file that stays valid across restarts. */
  final class Handle {
    private final long id;

    private Handle(long id) {
      this.id = id;
    }

    <T> CompletableFuture<T> call(FileCall<T> call) {
      return start(() -> call.run(files.get(id)));
    }

    CompletableFuture<Boolean> tryLock(long start, long length, boolean shared) {
      return call(file -> file.tryLock(start, length, shared));
    }

    CompletableFuture<Boolean> lock(long start, long length, boolean shared) {
      return call(file -> file.lock(start, length, shared, SandFile.FOREVER));
    }

    CompletableFuture<List<LockHolder>> locks(long start, long length) {
      return call(file -> file.locks(start, length));
    }

    CompletableFuture<Boolean> unlock(long start, long length) {
      return call(
          file -> {
            file.unlock(start, length);
            return true;
          });
    }
  }

  final String name;
  private final SimCluster cluster;
  private final Kind kind;
  private final ByteBuffer memory = ByteBuffer.allocateDirect(Handover.BYTES);
  private final ByteBuffer clusterMemory = ByteBuffer.allocateDirect(Handover.clusterBytes());
  private final ByteBuffer lockMemory = ByteBuffer.allocateDirect(Handover.lockBytes());
  private final Map<Long, SandFile> files = new LinkedHashMap<>();
  private final Set<Runnable> unanswered = new LinkedHashSet<>();
  private boolean serving;

  SimProcess process;
  SandstoreClient client;
  InodeCache cache;

  LockingClient(SimCluster cluster, String name, Kind kind) {
    this.cluster = cluster;
    this.name = name;
    this.kind = kind;
    restart();
  }

  /** Kills the process, if it runs, and starts a successor. */
  void restart() {
    if (process != null) {
      kill();
    }
    process = new SimProcess(cluster.world, name, cluster.network);
    process.host.threads().start("main", this::takeOver);
  }

  private void takeOver() {
    ClientConfig config =
        ClientConfig.of(cluster.seeds())
            .withTimeout(Duration.ofSeconds(50))
            .withBlockBytes(64 << 10)
            .withInlineBytes(4 << 10);
    Handover handover =
        kind == Kind.MOUNT
            ? new Handover(memory, clusterMemory, lockMemory)
            : new Handover(memory, clusterMemory);
    client = SandstoreClient.continued(process.host, config, handover);
    cache = kind == Kind.PLAIN ? null : InodeCache.enable(client, InodeCache.Listener.NONE);
    client.askedAgain(Set.of());
    client.inherited().forEach(file -> files.put(file.id(), file));
    serving = true;
    List.copyOf(unanswered).forEach(call -> process.host.threads().start("call", call));
  }

  void kill() {
    serving = false;
    process.kill();
    cluster.network.drop(process);
  }

  void cutOff() {
    for (String node : SimCluster.NAMES) {
      cluster.network.cut(name, node);
      cluster.network.cut(node, name);
    }
  }

  <T> CompletableFuture<T> start(Call<T> call) {
    CompletableFuture<T> done = new CompletableFuture<>();
    Runnable task =
        new Runnable() {
          @Override
          public void run() {
            try {
              done.complete(call.run());
            } catch (IOException | RuntimeException | AssertionError e) {
              done.completeExceptionally(e);
            }
            unanswered.remove(this);
          }
        };
    unanswered.add(task);
    if (serving) {
      process.host.threads().start("call", task);
    }
    return done;
  }

  CompletableFuture<Handle> open(String path) {
    return start(
        () -> {
          SandFile file = client.open(path, EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT), 0644);
          files.put(file.id(), file);
          return new Handle(file.id());
        });
  }
}

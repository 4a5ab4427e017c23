package io.sandstore.sim.locks;

import static org.assertj.core.api.Assertions.assertThat;

import io.sandstore.client.SandFile;
import io.sandstore.sim.SimCluster;
import io.sandstore.sim.locks.LockingClient.Handle;
import io.sandstore.sim.locks.LockingClient.Kind;
import io.sandstore.wire.Command;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Programs on two mounts and a plain client lock one file in bursts. Each fault hits while a
 * program holds a lock that the cluster does not know of, and another client then tries to take it.
 * No fault outlasts a session, so every lock must last until its program releases it. {@code
 * -Dlocks.seeds=N} runs more.
 */
class LockDelegationFaultsTest {

  private static final long MILLI = 1_000_000;
  private static final int ROUNDS = 2;

  private enum Fault {
    FAILOVER,
    POWER_LOSS,
    PAUSE,
    PARTITION,
    CRASH,
    CRASH_DURING_FAILOVER,
    REPEATED_CRASHES
  }

  /** A flock, or a lock on one byte. A program that holds byte 0 exclusively counts up. */
  private record Lock(boolean whole, int offset, boolean shared) {
    boolean conflicts(Lock other) {
      return whole == other.whole && offset == other.offset && !(shared && other.shared);
    }

    boolean acquire(SandFile file, Duration limit) throws IOException {
      return whole ? file.flock(shared, limit) : file.lock(offset, 1, shared, limit);
    }

    boolean release(SandFile file) throws IOException {
      if (whole) {
        file.funlock();
      } else {
        file.unlock(offset, 1);
      }
      return true;
    }
  }

  private final List<Program> programs = new ArrayList<>();
  private final List<CompletableFuture<Boolean>> ends = new ArrayList<>();
  private final Map<String, Integer> lockCommands = new HashMap<>();
  private SimCluster cluster;
  private Random random;
  private boolean finishing;
  private long counter;

  private final class Program {
    final LockingClient client;
    final Handle file;

    /** From the response to the lock call until the call that releases it. */
    @Nullable Lock held;

    /** True while it holds a lock that took no command, and has not passed {@link #mayRelease}. */
    boolean heldLocally;

    /** The program keeps its lock until this completes. */
    CompletableFuture<Boolean> mayRelease = CompletableFuture.completedFuture(true);

    Program(LockingClient client) {
      this.client = client;
      this.file = await(client.open("/f"));
    }

    void run() {
      while (!finishing) {
        boolean reads = random.nextInt(3) == 0;
        for (int i = random.nextInt(12); i >= 0; i--) {
          boolean whole = random.nextInt(3) == 0;
          Lock lock =
              new Lock(whole, whole ? 0 : random.nextInt(2), reads || random.nextInt(4) == 0);
          use(lock, random.nextBoolean() ? Duration.ZERO : SandFile.FOREVER);
          cluster.clientProcess.park(1 + random.nextLong(20 * MILLI));
        }
        cluster.clientProcess.park(1 + random.nextLong(4000 * MILLI));
      }
    }

    void use(Lock lock, Duration limit) {
      Integer before = lockCommands.get(client.name);
      if (!file.call(open -> lock.acquire(open, limit)).join()) {
        return;
      }
      for (Program other : programs) {
        assertThat(other.held != null && other.held.conflicts(lock))
            .as("%s got %s while %s holds %s", client.name, lock, other.client.name, other.held)
            .isFalse();
      }
      held = lock;
      heldLocally = Objects.equals(lockCommands.get(client.name), before);
      cluster.clientProcess.park(1 + random.nextLong(20 * MILLI));
      heldLocally = false;
      mayRelease.join();
      if (!lock.whole && lock.offset == 0) {
        assertThat(file.call(LockDelegationFaultsTest::read).join()).isEqualTo(counter);
        if (!lock.shared) {
          long next = ++counter;
          file.call(open -> write(open, next)).join();
        }
      }
      held = null;
      file.call(lock::release).join();
    }
  }

  private static long read(SandFile file) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES);
    file.read(bytes, 0);
    return bytes.getLong(0);
  }

  private static boolean write(SandFile file, long value) throws IOException {
    file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, value), 0);
    file.fsync();
    return true;
  }

  @ParameterizedTest
  @MethodSource("seeds")
  @Tag("scenarios")
  void localLockStaysExclusiveUnderEveryFault(long seed) {
    cluster = new SimCluster(seed);
    random = new Random(seed);
    cluster.network.observer =
        sent -> {
          Command command = sent.header().getMutate().getCommand();
          if (command.hasLockFile()) {
            lockCommands.merge(sent.from().name, 1, Integer::sum);
          }
        };
    for (String name : List.of("first", "second")) {
      LockingClient mount = new LockingClient(cluster, name, Kind.MOUNT);
      programs.add(new Program(mount));
      programs.add(new Program(mount));
    }
    LockingClient plain = new LockingClient(cluster, "plain", Kind.PLAIN);
    programs.add(new Program(plain));
    Program rival = new Program(plain);
    programs.forEach(program -> ends.add(start(program::run)));
    programs.add(rival);

    List<Fault> faults = new ArrayList<>();
    Collections.nCopies(ROUNDS, List.of(Fault.values())).forEach(faults::addAll);
    Collections.shuffle(faults, random);
    for (Fault fault : faults) {
      runUntil(() -> localHolder() != null);
      Program holder = localHolder();
      Lock wanted = new Lock(holder.held.whole, holder.held.offset, false);
      holder.mayRelease = new CompletableFuture<>();
      Duration limit = random.nextBoolean() ? Duration.ZERO : SandFile.FOREVER;
      CompletableFuture<Boolean> attempt = start(() -> rival.use(wanted, limit));
      ends.add(attempt);
      inject(fault, holder.client);
      pass(8000);
      holder.mayRelease.complete(true);
      runUntil(attempt::isDone);
    }
    finishing = true;
    runUntil(() -> ends.stream().allMatch(CompletableFuture::isDone));
    assertThat(await(rival.file.locks(0, 0))).isEmpty();
    assertThat(counter).isPositive();
  }

  /** Returns a program that has just got a lock without a command. */
  private @Nullable Program localHolder() {
    return programs.stream().filter(program -> program.heldLocally).findFirst().orElse(null);
  }

  private void inject(Fault fault, LockingClient holder) {
    switch (fault) {
      case FAILOVER -> restartPrimary();
      case POWER_LOSS -> SimCluster.NAMES.forEach(node -> cluster.restart(node, true));
      case PAUSE -> {
        holder.process.pause();
        pass(random.nextInt(30_000));
        holder.process.resume();
      }
      case PARTITION -> {
        holder.cutOff();
        pass(random.nextInt(20_000));
        cluster.network.heal();
      }
      case CRASH, CRASH_DURING_FAILOVER -> {
        holder.kill();
        if (fault == Fault.CRASH_DURING_FAILOVER) {
          restartPrimary();
        }
        pass(random.nextInt(5000));
        holder.restart();
      }
      case REPEATED_CRASHES -> {
        for (int i = 0; i < 5; i++) {
          holder.restart();
          pass(random.nextInt(30));
        }
      }
    }
  }

  private void restartPrimary() {
    for (String node : SimCluster.NAMES) {
      if (cluster.node(node).inspect().filter(state -> state.serves()).isPresent()) {
        cluster.restart(node, true);
      }
    }
  }

  private CompletableFuture<Boolean> start(Runnable program) {
    return CompletableFuture.supplyAsync(
        () -> {
          program.run();
          return true;
        },
        task -> cluster.clientProcess.host.threads().start("program", task));
  }

  private <T> T await(CompletableFuture<T> future) {
    runUntil(future::isDone);
    return future.join();
  }

  private void pass(int millis) {
    run(millis * MILLI, () -> false);
  }

  private void runUntil(BooleanSupplier condition) {
    assertThat(run(120_000 * MILLI, condition)).as("progress within two minutes").isTrue();
  }

  /** Rethrows the failure of a program. */
  private boolean run(long nanos, BooleanSupplier until) {
    return cluster.world.run(
        nanos,
        () -> {
          for (CompletableFuture<Boolean> end : ends) {
            end.getNow(true);
          }
          return until.getAsBoolean();
        });
  }

  static LongStream seeds() {
    return FileLocksTest.seeds();
  }
}

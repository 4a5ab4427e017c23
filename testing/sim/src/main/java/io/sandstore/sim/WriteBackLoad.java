package io.sandstore.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.sandstore.client.DirectoryPage;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Frame;
import io.sandstore.host.internal.IoTask;
import io.sandstore.namespace.internal.command.Operations;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.RpcClient;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.sim.WriteBackHistory.File;
import io.sandstore.wire.CloseSession;
import io.sandstore.wire.Command;
import io.sandstore.wire.Errno;
import io.sandstore.wire.Header;
import io.sandstore.wire.Hello;
import io.sandstore.wire.Mutate;
import io.sandstore.wire.OpenSession;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Predicate;

/**
 * Has a {@link WriteBackMount} change one new directory after another, and disturbs it as another
 * client. In addition to the invariants of {@link WriteBackHistory} it checks:
 *
 * <ul>
 *   <li><b>CompletedVisible</b>: a query or a command sees every completed operation, unless a
 *       fault has cost the mount its lease or it has reported a loss.
 *   <li><b>OthersFileSurvives</b>: an operation that is committed after its lease was lost does not
 *       remove a file that another client has put in its place or written to.
 * </ul>
 */
final class WriteBackLoad extends Load {

  /** Among the faults of a summary: compound commands that were sent. */
  static final String BATCHES = "write-back batch";

  private enum Disturbance {
    QUERY,
    COMMAND,
    KILL,
    TAKEOVER
  }

  private static final String PREFIX = "write-back-";
  private static final List<String> NAMES = List.of("a", "b", "c");

  /**
   * The name that this client takes over, by a symbolic link or a write. It sorts after the others.
   */
  private static final String CONTESTED = "contested";

  /** Rounds after all faults have ended, when leases are granted and last. */
  private static final int CALM_ROUNDS = 12;

  private static final long ROOT = 1;
  private static final long MILLI = 1_000_000;

  private final SandstoreClient client;

  /**
   * A client whose cache prefetches the mount's directories, and loses them to the mount when idle.
   */
  private final SandstoreClient reader;

  private final InodeCache readerCache;
  private final Random random;
  private final Set<Long> sessionNonces = new LinkedHashSet<>();
  private WriteBackMount mount;
  private int names;

  WriteBackLoad(Simulation simulation, SimProcess process, Random random) {
    super(simulation, process, process.name);
    this.client = simulation.client(process);
    this.reader = simulation.client(process);
    this.readerCache = InodeCache.enable(reader, InodeCache.Listener.NONE);
    this.random = random;
    this.mount = new WriteBackMount(simulation, PREFIX + 0, newStorage());
  }

  private WriteBack.Storage newStorage() {
    return WriteBack.Storage.of(Optional.of(new SimDisk(random)));
  }

  private void replaceMount(WriteBack.Storage storage) {
    mount.kill();
    mount = new WriteBackMount(simulation, PREFIX + ++names, storage);
  }

  void observe(SimNetwork.Sent sent) {
    mount.witness.observe(sent);
    Command command = sent.header().getMutate().getCommand();
    if (sent.from() == mount.process && command.hasOpenSession()) {
      sessionNonces.add(command.getOpenSession().getNonce());
    } else if (sent.from() == mount.process && command.hasCompound()) {
      simulation.fault(BATCHES);
    }
  }

  @Override
  void work() throws IOException {
    for (int calm = 0; calm < CALM_ROUNDS; calm += isFinishing() ? 1 : 0) {
      try {
        round();
      } catch (PosixException e) {
        RegisterWriter.requireUnknown(e);
      }
      if (mount.hasLost()) {
        simulation.fault("write-back loss");
        replaceMount(newStorage()); // It would write through for a minute.
      }
      process.park(1 + random.nextLong(200 * MILLI));
    }
    mount.kill();
    closeSessions();
    reader.close();
    client.close();
  }

  private void round() throws IOException {
    long parent = client.directory(ROOT).mkdir(PREFIX + ++names, 0755).inode();
    long[] inode = {parent};
    // The lease on a directory extends to those that its holder creates in it.
    if (random.nextBoolean() && !await(mount.start(() -> inode[0] = mount.mkdir(parent)))) {
      return;
    }
    SandDirectory directory = client.directory(inode[0]);
    WriteBackHistory history = new WriteBackHistory(simulation);
    boolean cached = random.nextInt(4) == 0;
    if (cached) {
      readerCache.list(reader, directory.inode(), "");
      process.park(1100 * MILLI);
    }
    Disturbance disturbance = Disturbance.values()[random.nextInt(Disturbance.values().length)];
    CompletableFuture<Boolean> script = startScript(directory, history, disturbance);
    boolean tookOver = false;
    if (disturbance == Disturbance.TAKEOVER) {
      tookOver = await(script) && (random.nextBoolean() ? takeOver(directory) : writeTo(directory));
    } else {
      CompletableFuture<Boolean> due = new CompletableFuture<>();
      simulation.world.after(random.nextLong(400 * MILLI), () -> due.complete(true));
      var _ = script.whenComplete((_, _) -> due.complete(true));
      due.join();
      if (cached) {
        tries(() -> checkByCache(directory, history));
      }
      disturb(disturbance, directory, history);
    }
    if (disturbance != Disturbance.KILL || script.isDone()) {
      await(script);
    }
    await(mount.start(mount.new Operations(directory.inode(), history, random)::sync));
    while (!tries(() -> check(directory, history))) {
      process.park(200 * MILLI);
    }
    if (tookOver && !has(directory, CONTESTED)) {
      throw simulation.violation("OthersFileSurvives: a late unlink removed another client's file");
    }
  }

  private CompletableFuture<Boolean> startScript(
      SandDirectory directory, WriteBackHistory history, Disturbance disturbance) {
    WriteBackMount writer = mount;
    WriteBackMount.Operations operations =
        writer.new Operations(directory.inode(), history, random);
    return writer.start(
        () -> {
          if (disturbance == Disturbance.TAKEOVER) {
            operations.create(CONTESTED);
            operations.sync();
          }
          for (int left = 2 + random.nextInt(12); left > 0; left--) {
            if (disturbance == Disturbance.TAKEOVER && left == 2) {
              operations.unlink(CONTESTED);
            }
            writer.process.park(1 + random.nextLong(30 * MILLI));
            operations.any(NAMES);
          }
        });
  }

  private void disturb(Disturbance disturbance, SandDirectory directory, WriteBackHistory history)
      throws IOException {
    if (disturbance == Disturbance.KILL) {
      simulation.fault("killed write-back client");
      replaceMount(mount.storage);
    } else if (disturbance == Disturbance.QUERY) {
      tries(() -> check(directory, history));
    } else {
      for (String name : NAMES) {
        tries(() -> checkByCommand(directory, name, history));
      }
    }
  }

  /** Replaces the contested name while the mount stands still. Returns true if that is certain. */
  private boolean takeOver(SandDirectory directory) throws IOException {
    simulation.fault("paused write-back client");
    mount.process.pause();
    boolean replaced =
        tries(
            () -> {
              String name = "link-" + ++names;
              SandDirectory root = client.directory(ROOT);
              root.symlink("target", name);
              root.rename(name, directory, CONTESTED, false);
            });
    mount.process.resume();
    return replaced;
  }

  /** Writes to the contested file while the mount is paused. Returns true if it kept its name. */
  private boolean writeTo(SandDirectory directory) throws IOException {
    simulation.fault("paused write-back client");
    mount.process.pause();
    try (SandFile file = directory.open(CONTESTED, EnumSet.of(OpenFlag.O_WRONLY), 0)) {
      file.write(ByteBuffer.allocate(1));
      file.fsync();
      return has(directory, CONTESTED);
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT && e.errno() != Errno.ESTALE) {
        RegisterWriter.requireUnknown(e);
      }
      return false;
    } finally {
      mount.process.resume();
    }
  }

  // --- Observing ---

  /** One observation, with what was known when it started. */
  private final class Observation {
    private final WriteBackHistory history;
    private final int completed;
    private final int synced;
    private final long grant = mount.grantOfLastOperation();

    Observation(WriteBackHistory history) {
      this.history = history;
      this.completed = history.completed();
      this.synced = history.synced();
    }

    void found(String what, Predicate<SortedMap<String, File>> matches) {
      int prefix = history.observe(what, synced, matches);
      if (prefix < completed && !mount.hasLost()) {
        simulation.fault("stale read of a write-back directory");
        mount.witness.violateUnlessLost(
            grant,
            "CompletedVisible: %s has only %d of %d completed operations, although the lease was valid"
                .formatted(what, prefix, completed));
        process.park(1000 * MILLI);
      }
    }
  }

  private void check(SandDirectory directory, WriteBackHistory history) throws IOException {
    Observation observation = new Observation(history);
    SortedMap<String, File> found = new TreeMap<>();
    for (DirectoryPage.Entry entry : directory.readdir("", 10).entries()) {
      if (NAMES.contains(entry.name())) {
        found.put(entry.name(), new File(entry.stat().mode() & 0777, read(entry)));
      }
    }
    observation.found(
        "the listing " + found.keySet(), state -> state.headMap(CONTESTED).equals(found));
  }

  /** Reads as much as the listing showed, since later operations only append. */
  private String read(DirectoryPage.Entry entry) throws IOException {
    ByteBuffer text = ByteBuffer.allocate((int) entry.stat().size());
    if (text.hasRemaining()) {
      try (SandFile file = client.open(entry.stat().inode(), EnumSet.of(OpenFlag.O_RDONLY))) {
        while (text.hasRemaining() && file.read(text) > 0) {
          // Until the buffer is full.
        }
      }
    }
    return new String(text.array(), 0, text.position(), US_ASCII);
  }

  private void checkByCache(SandDirectory directory, WriteBackHistory history) throws IOException {
    for (String name : NAMES) {
      Observation observation = new Observation(history);
      boolean exists =
          Attempts.run(() -> readerCache.lookup(reader, directory.inode(), name), Errno.ENOENT);
      observation.found("the cached lookup of " + name, state -> state.containsKey(name) == exists);
    }
  }

  private void checkByCommand(SandDirectory directory, String name, WriteBackHistory history)
      throws IOException {
    Observation observation = new Observation(history);
    boolean exists = has(directory, name);
    observation.found("the result of rmdir " + name, state -> state.containsKey(name) == exists);
  }

  /** Tests for a file with a command that cannot succeed. */
  private boolean has(SandDirectory directory, String name) throws IOException {
    try {
      directory.rmdir(name);
    } catch (PosixException e) {
      if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENOTDIR) {
        return e.errno() == Errno.ENOTDIR;
      }
      throw e;
    }
    throw simulation.violation("rmdir removed the file " + name);
  }

  /** Returns false if a fault made the task fail. */
  private static boolean tries(IoTask task) throws IOException {
    try {
      task.run();
      return true;
    } catch (PosixException e) {
      RegisterWriter.requireUnknown(e);
      return false;
    }
  }

  private static boolean await(CompletableFuture<Boolean> task) {
    try {
      return task.join();
    } catch (CompletionException e) {
      if (e.getCause() instanceof Error error) {
        throw error;
      }
      throw e;
    }
  }

  // --- Finishing ---

  /** Closes the sessions of the killed mounts, which would expire only after ten minutes. */
  private void closeSessions() throws IOException {
    String address = simulation.addresses().values().iterator().next();
    RpcClient node = new RpcClient(process.host, address, Hello::getDefaultInstance);
    for (long nonce : sessionNonces) {
      long session =
          send(node, Command.newBuilder().setOpenSession(OpenSession.newBuilder().setNonce(nonce)));
      send(
          node,
          Command.newBuilder()
              .setCloseSession(CloseSession.newBuilder().setSession(session).setNonce(nonce)));
    }
    node.close();
  }

  /** Repeats a command until it has an outcome, and returns its value. */
  private long send(RpcClient node, Command.Builder command) throws IOException {
    while (true) {
      Header.Builder request =
          Header.newBuilder().setMutate(Mutate.newBuilder().setCommand(command));
      try (Frame response =
          node.call(request, process.host.clock().deadline(Duration.ofSeconds(5)))) {
        return response.header().getOutcome().getValue();
      } catch (IOException e) {
        process.park(200 * MILLI);
      } catch (InterruptedException e) {
        throw new IOException(e);
      }
    }
  }
}

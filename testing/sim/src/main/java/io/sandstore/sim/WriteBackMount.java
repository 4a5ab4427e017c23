package io.sandstore.sim;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.Identity;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.sim.WriteBackHistory.File;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;

/** A process that writes back as a mount does, and records its operations in a history. */
final class WriteBackMount {

  private static final int APPENDED_MAX = 6000;

  final SimProcess process;
  final LeaseWitness witness;

  /** Outlives the process, as a mount's local disk and the memory of its supervisor do. */
  final WriteBack.Storage storage;

  private final Simulation simulation;
  private final SandstoreClient caller;
  private final InodeCache cache;
  private final WriteBack writeBack;
  private boolean hasLost;
  private long grantOfLastOperation;

  WriteBackMount(Simulation simulation, String name, WriteBack.Storage storage) {
    this.simulation = simulation;
    this.storage = storage;
    this.process = simulation.keeper(name);
    this.witness = new LeaseWitness(simulation, process);
    SandstoreClient client = simulation.client(process);
    this.cache = InodeCache.enable(client, InodeCache.Listener.NONE);
    try {
      this.writeBack = WriteBack.enable(client, storage, _ -> hasLost = true);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    this.caller = client.as(Identity.of(0, 0).withUmask(0));
  }

  /** Returns true once the client has warned of a loss. */
  boolean hasLost() {
    return hasLost;
  }

  /** Returns the grant of leases under which the last completed operation started. */
  long grantOfLastOperation() {
    return grantOfLastOperation;
  }

  /** Runs a task in this process. The result is false if a fault or a loss made it fail. */
  CompletableFuture<Boolean> start(IoTask task) {
    CompletableFuture<Boolean> result = new CompletableFuture<>();
    process
        .host
        .threads()
        .start(
            "task",
            () -> {
              try {
                result.complete(succeeds(task));
              } catch (IOException | RuntimeException | Error e) {
                result.completeExceptionally(e);
              }
            });
    return result;
  }

  private boolean succeeds(IoTask task) throws IOException {
    try {
      task.run();
      return true;
    } catch (PosixException e) {
      if (!hasLost) {
        RegisterWriter.requireUnknown(e);
      }
      return false;
    }
  }

  void kill() {
    process.kill();
    simulation.network.drop(process);
  }

  /** Creates a subdirectory durably, and returns its inode. */
  long mkdir(long parent) throws IOException {
    lookUp(parent, "sub");
    long inode = caller.directory(parent).mkdir("sub", 0755).inode();
    writeBack.sync(inode, true);
    return inode;
  }

  /** Returns the inode of a name, or 0. The kernel looks up every name before it changes it. */
  private long lookUp(long directory, String name) throws IOException {
    try {
      return cache.lookup(caller, directory, name).stat().inode();
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return 0;
    }
  }

  /** The operations in one directory. Each changes the state atomically. */
  final class Operations {
    private final SandDirectory directory;
    private final WriteBackHistory history;
    private final Random random;

    Operations(long directory, WriteBackHistory history, Random random) {
      this.directory = caller.directory(directory);
      this.history = history;
      this.random = random;
    }

    /** Runs a random operation on one of the names. */
    void any(List<String> names) throws IOException {
      String name = names.get(random.nextInt(names.size()));
      File file = history.latest().get(name);
      if (file == null) {
        create(name);
        return;
      }
      switch (random.nextInt(9)) {
        case 0 -> unlink(name);
        case 1, 2 -> rename(name, names.get((names.indexOf(name) + 1) % names.size()));
        case 3 -> chmod(name, file);
        case 4 -> sync();
        case 5 -> list();
        default -> append(name, file);
      }
    }

    private void change(SortedMap<String, File> result, IoTask operation) throws IOException {
      long grant = witness.grant();
      history.start(result);
      operation.run();
      history.complete();
      grantOfLastOperation = grant;
    }

    private SortedMap<String, File> with(String name, File file) {
      SortedMap<String, File> result = history.latest();
      result.put(name, file);
      return result;
    }

    private long require(String name) throws IOException {
      return cache.lookup(caller, directory.inode(), name).stat().inode();
    }

    void create(String name) throws IOException {
      lookUp(directory.inode(), name);
      var flags = EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);
      change(with(name, new File(0644, "")), () -> directory.open(name, flags, 0644).close());
    }

    void unlink(String name) throws IOException {
      require(name);
      SortedMap<String, File> result = history.latest();
      result.remove(name);
      change(result, () -> directory.unlink(name));
    }

    private void rename(String from, String to) throws IOException {
      require(from);
      lookUp(directory.inode(), to);
      SortedMap<String, File> result = history.latest();
      result.put(to, result.remove(from));
      change(result, () -> directory.rename(from, directory, to, false));
    }

    private void chmod(String name, File file) throws IOException {
      long inode = require(name);
      int mode = 0600 | random.nextInt(0100);
      change(
          with(name, new File(mode, file.text())),
          () -> caller.inode(inode).setattr(AttributeChange.NONE.withMode(mode)));
    }

    private void append(String name, File file) throws IOException {
      long inode = require(name);
      String text =
          Character.toString('a' + random.nextInt(26)).repeat(1 + random.nextInt(APPENDED_MAX));
      change(
          with(name, new File(file.mode(), file.text() + text)),
          () -> {
            try (SandFile open = caller.open(inode, EnumSet.of(OpenFlag.O_WRONLY))) {
              open.write(ByteBuffer.wrap(text.getBytes(US_ASCII)), file.text().length());
            }
          });
    }

    /** The client sees all its operations, with or without a lease, unless it has lost some. */
    private void list() throws IOException {
      List<String> found = new ArrayList<>();
      for (DirectoryPage.Entry entry : cache.list(caller, directory.inode(), "").entries()) {
        found.add(entry.name() + ":" + cache.stat(entry.stat().inode()).stat().size());
      }
      List<String> expected =
          history.latest().entrySet().stream()
              .map(entry -> entry.getKey() + ":" + entry.getValue().text().length())
              .toList();
      if (!found.equals(expected) && !hasLost) {
        throw simulation.violation(
            "OwnChangesVisible: listed %s instead of %s".formatted(found, expected));
      }
    }

    void sync() throws IOException {
      boolean succeeded = false;
      try {
        writeBack.sync(directory.inode(), true);
        succeeded = true;
      } finally {
        history.recordSync(succeeded);
      }
    }
  }
}

package io.sandstore.sim;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.DirectoryPage;
import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandDirectory;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Random;
import java.util.Set;

/**
 * Uses an {@link InodeCache} as a mount does. Several of these read, and sometimes write, four
 * registers: the bytes of a file and of one in a subdirectory, which prefetch each other, another's
 * modification time, and the target of a symbolic link that is replaced by a rename.
 */
final class CachingClient extends Load {

  /** The registers that all caching clients share. */
  record Registers(Register bytes, Register time, Register link, Register nested) {
    Registers(Simulation simulation) {
      this(
          new Register(simulation),
          new Register(simulation),
          new Register(simulation),
          new Register(simulation));
    }
  }

  private static final String DIRECTORY = "/cached";
  private static final long THINK_NANOS = 30_000_000;
  private static final int READS_PER_WRITE = 15;
  private static final Set<OpenFlag> CREATE = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private final SandstoreClient client;
  private final InodeCache cache;
  private final Registers registers;
  private final Random random;

  /**
   * @param capacity a small one makes the cache release and lease its directory again and again
   */
  CachingClient(
      Simulation simulation, SimProcess process, Registers registers, int capacity, Random random) {
    super(simulation, process, process.name);
    this.client = simulation.client(process);
    this.cache = InodeCache.enable(client, InodeCache.Listener.NONE, capacity);
    this.registers = registers;
    this.random = random;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      try {
        client.mkdirs(DIRECTORY + "/sub");
        SandDirectory directory = client.openDirectory(DIRECTORY);
        directory.open("time", CREATE, 0644).close();
        directory.open("bytes", CREATE, 0644).close();
        directory.open("sub/bytes", CREATE, 0644).close();
        while (!isFinishing()) {
          if (random.nextInt(READS_PER_WRITE) == 0) {
            write(directory);
          } else {
            read(directory);
          }
          process.park(1 + random.nextLong(THINK_NANOS));
        }
      } catch (PosixException e) {
        RegisterWriter.requireUnknown(e);
        process.park(1 + random.nextLong(THINK_NANOS));
      }
    }
    client.close();
  }

  private SandFile openBytes(SandDirectory directory, Register register) throws IOException {
    long parent =
        register == registers.nested
            ? cache.lookup(client, directory.inode(), "sub").stat().inode()
            : directory.inode();
    long inode = cache.lookup(client, parent, "bytes").stat().inode();
    SandFile file = client.open(inode, EnumSet.of(OpenFlag.O_RDWR));
    cache.cacheSmallReads(file);
    return file;
  }

  private Register anyBytes() {
    return random.nextBoolean() ? registers.bytes : registers.nested;
  }

  private void write(SandDirectory directory) throws IOException {
    int which = random.nextInt(3);
    Register register = which == 0 ? anyBytes() : which == 1 ? registers.time : registers.link;
    int number = register.begins();
    switch (which) {
      case 0 -> {
        try (SandFile file = openBytes(directory, register)) {
          file.write(ByteBuffer.allocate(Integer.BYTES).putInt(0, number), 0);
        }
      }
      case 1 ->
          directory.setattr("time", AttributeChange.NONE.withMtime(Instant.ofEpochSecond(number)));
      default -> {
        directory.symlink(Integer.toString(number), "new-" + number);
        directory.rename("new-" + number, directory, "link", false);
      }
    }
    register.isThere(number);
  }

  private void read(SandDirectory directory) throws IOException {
    switch (random.nextInt(3)) {
      case 0 -> {
        Register register = anyBytes();
        long before = register.latest();
        try (SandFile file = openBytes(directory, register)) {
          ByteBuffer into = ByteBuffer.allocate(Integer.BYTES);
          int number = file.read(into, 0) < Integer.BYTES ? 0 : into.getInt(0);
          register.found(process.name, number, before);
        }
      }
      case 1 -> {
        long before = registers.time.latest();
        long seconds =
            cache.lookup(client, directory.inode(), "time").stat().mtime().getEpochSecond();
        registers.time.found(
            process.name, seconds < Register.NUMBERS_MAX ? (int) seconds : 0, before);
      }
      default -> {
        long before = registers.link.latest();
        long inode = random.nextBoolean() ? lookUpLink(directory) : listLink(directory);
        registers.link.found(
            process.name,
            inode == 0 ? 0 : Integer.parseInt(client.inode(inode).readlink()),
            before);
      }
    }
  }

  private long lookUpLink(SandDirectory directory) throws IOException {
    try {
      return cache.lookup(client, directory.inode(), "link").stat().inode();
    } catch (PosixException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return 0;
    }
  }

  private long listLink(SandDirectory directory) throws IOException {
    DirectoryPage page = cache.list(client, directory.inode(), "");
    return page.entries().stream()
        .filter(entry -> entry.name().equals("link"))
        .mapToLong(entry -> entry.stat().inode())
        .findFirst()
        .orElse(0);
  }
}

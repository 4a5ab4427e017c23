package io.sandstore.sim;

import io.sandstore.client.AttributeChange;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.internal.IoTask;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

/** Changes what others watch, one thing after the other, and notes what it was told of each. */
final class FeedWriter extends Load {

  static final String WATCHED = "/watched";

  private static final String BELOW = "below/";
  private static final long MILLI = 1_000_000;
  private static final long THINK_NANOS = 150 * MILLI;
  private static final Set<OpenFlag> NEW =
      EnumSet.of(OpenFlag.O_WRONLY, OpenFlag.O_CREAT, OpenFlag.O_EXCL);

  private final SandstoreClient client;
  private final FeedBook book;
  private final Random random;

  /** Links that are there for certain. */
  private final List<String> links = new ArrayList<>();

  private boolean begun;
  private int made;

  FeedWriter(
      Simulation simulation,
      SimProcess process,
      SandstoreClient client,
      FeedBook book,
      Random random) {
    super(simulation, process, process.name);
    this.client = client;
    this.book = book;
    this.random = random;
  }

  /** True once there is something to watch. */
  boolean hasBegun() {
    return begun;
  }

  @Override
  void work() throws IOException {
    make(WATCHED);
    make(WATCHED + "/" + BELOW);
    begun = true;
    while (!isFinishing()) {
      step();
      process.park(1 + random.nextLong(THINK_NANOS));
    }
    while (!link()) {
      process.park(500 * MILLI); // the last change is a certain one
    }
    client.close();
  }

  private void make(String directory) throws IOException {
    while (true) {
      try {
        client.mkdir(directory, 0755);
        return;
      } catch (PosixException e) {
        if (e.errno() == Errno.EEXIST) {
          return;
        }
        requireUnknown(e);
      }
    }
  }

  private static void requireUnknown(PosixException e) throws PosixException {
    switch (e.errno()) {
      case ETIMEDOUT, EAGAIN, EIO, ENOSPC, SESSION_EXPIRED -> {}
      default -> throw e;
    }
  }

  /** True if it happened for certain. */
  private boolean change(IoTask action, String... changes) throws IOException {
    List<Integer> numbers = new ArrayList<>();
    for (String change : changes) {
      numbers.add(book.begins(change));
    }
    try {
      action.run();
    } catch (PosixException e) {
      requireUnknown(e);
      return false;
    }
    numbers.forEach(book::happened);
    return true;
  }

  private static String path(String name) {
    return WATCHED + "/" + name;
  }

  private void step() throws IOException {
    switch (random.nextInt(6)) {
      case 0 -> write();
      case 1 -> {
        if (!links.isEmpty()) {
          String name = links.remove(random.nextInt(links.size()));
          change(() -> client.unlink(path(name)), "REMOVED " + name);
        }
      }
      case 2 -> {
        if (!links.isEmpty()) {
          String from = links.remove(random.nextInt(links.size()));
          String to = BELOW + "l" + made++;
          if (change(() -> client.rename(path(from), path(to)), "REMOVED " + from, "ADDED " + to)) {
            links.add(to);
          }
        }
      }
      default -> link();
    }
  }

  private boolean link() throws IOException {
    String name = (random.nextBoolean() ? BELOW : "") + "l" + made++;
    boolean done = change(() -> client.symlink("x", path(name)), "ADDED " + name);
    if (done) {
      links.add(name);
    }
    return done;
  }

  /** A file that stays, since of what is gone nothing but its names is told. */
  private void write() throws IOException {
    String name = BELOW + "f" + made++;
    List<SandFile> file = new ArrayList<>();
    if (change(() -> file.add(client.open(path(name), NEW, 0644)), "ADDED " + name)
        && change(() -> writeAndClose(file.getFirst()), "CONTENT " + name)) {
      change(
          () -> client.setattr(path(name), AttributeChange.NONE.withMode(0600)),
          "ATTRIBUTES " + name);
    }
  }

  private static void writeAndClose(SandFile file) throws IOException {
    try (file) {
      file.write(ByteBuffer.allocate(10));
    }
  }
}

package io.sandstore.sim;

import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.internal.session.Session;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.FileLock;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.Set;

/**
 * A client that locks files, as such and in ranges, waits for others that have them, and changes
 * what only one may change at a time. It may die with its locks, or fall silent until others have
 * them.
 */
final class Locker extends Load {

  /** Files that all lockers share. */
  static final int FILES = 2;

  private static final long MILLI = 1_000_000;

  /** Longer than the cluster keeps the locks of a client that says nothing. */
  private static final long SILENCE_NANOS = 80_000 * MILLI;

  private static final long USE_NANOS = 60 * MILLI;
  private static final long PATIENCE_MILLIS = 3000;

  /** Until then the dead are found out, and those before this one are done. */
  private static final Duration LAST_PATIENCE = Duration.ofMinutes(3);

  private static final long HALF = 100;
  private static final long TO_THE_END = Long.MAX_VALUE;
  private static final Set<OpenFlag> FLAGS = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  /** What befalls a client while it has a lock. */
  enum Mishap {
    NONE,
    DIES,
    FALLS_SILENT
  }

  private final SandstoreClient client;
  private final LockBook book;
  private final LockInvariants state;
  private final Random random;
  private final boolean caches;
  private Mishap mishap;
  private int opened;
  private boolean wasSilent;

  Locker(
      Simulation simulation,
      SimProcess process,
      SandstoreClient client,
      LockBook book,
      LockInvariants state,
      Random random,
      Mishap mishap,
      boolean caches) {
    super(simulation, process, process.name);
    this.caches = caches;
    if (caches) {
      InodeCache.enable(client, InodeCache.Listener.NONE); // It requests lock delegations.
    }
    this.client = client;
    this.book = book;
    this.state = state;
    this.random = random;
    this.mishap = mishap;
  }

  static String path(int file) {
    return "/locked-" + file;
  }

  @Override
  void work() throws IOException {
    while (!isFinishing()) {
      int file = random.nextInt(4) == 0 ? 1 : 0; // mostly where others are
      boolean whole = random.nextBoolean();
      attempt(file, handle -> use(handle, whole));
      process.park(1 + random.nextLong(USE_NANOS));
    }
    for (int file = 0; file < FILES; file++) {
      while (!attempt(file, this::haveAll)) {
        process.park(500 * MILLI);
      }
    }
    client.close();
  }

  private interface Use {
    void of(Handle handle) throws IOException;
  }

  /** True if nothing was refused. */
  private boolean attempt(int number, Use use) throws IOException {
    try (SandFile file = client.open(path(number), FLAGS, 0644)) {
      use.of(new Handle(file, number, process.name + "#" + opened++));
      return true;
    } catch (PosixException e) {
      return switch (e.errno()) {
        case ETIMEDOUT, EAGAIN, EIO, ENOSPC, ENOLCK, EDEADLK, SESSION_EXPIRED -> false;
        case ESTALE -> {
          if (!wasSilent && e.fault().getMessage().contains(Session.lost().fault().getMessage())) {
            throw simulation.violation(
                "LocksAreKept: %s lost a lock, and was there all the time".formatted(process.name));
          }
          yield false;
        }
        default -> throw e;
      };
    }
  }

  private void use(Handle handle, boolean whole) throws IOException {
    boolean shared = random.nextBoolean();
    long start = whole ? 0 : random.nextInt(2) * HALF;
    long end = whole ? TO_THE_END : start + HALF;
    if (!handle.take(whole, shared, start, end, patience())) {
      return;
    }
    process.park(random.nextLong(USE_NANOS));
    handle.makeSure();
    if (whole && !shared) {
      change(handle);
    } else if (random.nextBoolean()) {
      // The other half as well, which may close a circle; or the same for itself.
      boolean more = !whole && random.nextBoolean();
      boolean has =
          handle.take(
              whole, false, more ? HALF - start : start, more ? TO_THE_END : end, patience());
      handle.makeSure();
      if (has && whole) {
        change(handle);
      }
    }
    if (random.nextBoolean()) {
      handle.giveUp(whole); // else by closing it
    }
  }

  /** In the end nobody has anything: neither the dead nor who waited in vain. */
  private void haveAll(Handle handle) throws IOException {
    for (boolean whole : new boolean[] {true, false}) {
      if (!handle.take(whole, false, 0, TO_THE_END, LAST_PATIENCE)) {
        throw simulation.violation(
            "LocksAreFreed: %s had no lock of %s within %s"
                .formatted(process.name, path(handle.number), LAST_PATIENCE));
      }
      if (whole) {
        change(handle);
      }
    }
  }

  private Duration patience() {
    return random.nextInt(3) == 0
        ? Duration.ZERO
        : Duration.ofMillis(random.nextLong(PATIENCE_MILLIS));
  }

  /** Changes the file under the last lock that was taken, which is one of the whole file alone. */
  private void change(Handle handle) throws IOException {
    LockBook.Term term = handle.terms.getLast();
    long before = handle.read();
    handle.makeSure();
    book.saw(term, before);
    befall();
    long value = book.next(term);
    handle.file.write(ByteBuffer.allocate(Long.BYTES).putLong(0, value), 0);
    handle.file.fsync();
    handle.makeSure();
    book.saw(term, value);
  }

  private void befall() {
    Mishap now = isFinishing() ? Mishap.NONE : mishap;
    mishap = Mishap.NONE;
    switch (now) {
      case NONE -> {}
      case DIES -> {
        simulation.fault("a client with locks dies");
        die();
      }
      case FALLS_SILENT -> {
        simulation.fault("a client with locks falls silent");
        wasSilent = true;
        process.pause();
        simulation.world.after(SILENCE_NANOS, process::resume);
        process.park(1);
      }
    }
  }

  /** An open file, and what this client was told of its locks. */
  private final class Handle {
    final SandFile file;
    final int number;
    private final String owner;
    final List<LockBook.Term> terms = new ArrayList<>();

    Handle(SandFile file, int number, String owner) {
      this.file = file;
      this.number = number;
      this.owner = owner;
    }

    /** False if somebody else had it all the time. */
    boolean take(boolean whole, boolean shared, long start, long end, Duration patience)
        throws IOException {
      // Who has something already passes those who wait for that.
      // So does a lock under a delegation whose recall has not arrived yet.
      boolean queues = terms.isEmpty() && !patience.isZero() && !caches;
      FileLock wanted =
          FileLock.newBuilder()
              .setWhole(whole)
              .setShared(shared)
              .setStart(start)
              .setLength(end == TO_THE_END ? 0 : end - start)
              .build();
      List<FileLock> ahead = queues ? state.ahead(number, wanted) : List.of();
      if (whole) {
        terms.clear(); // one of the other type is given up first
      }
      boolean granted =
          whole
              ? file.flock(shared, patience)
              : file.lock(start, wanted.getLength(), shared, patience);
      if (granted) {
        state.passed(number, wanted, ahead);
        terms.add(book.granted(new LockBook.Claim(owner, number, whole, shared, start, end)));
      }
      return granted;
    }

    /** Has the client say that the locks are still its own, or that they were lost. */
    void makeSure() throws IOException {
      long now = simulation.world.nowNanos();
      file.checkLocks();
      terms.forEach(term -> book.sure(term, now));
    }

    void giveUp(boolean whole) throws IOException {
      terms.clear();
      if (whole) {
        file.funlock();
      } else {
        file.unlock(0, 0);
      }
    }

    long read() throws IOException {
      ByteBuffer bytes = ByteBuffer.allocate(Long.BYTES);
      while (bytes.hasRemaining() && file.read(bytes, bytes.position()) > 0) {
        // Until all is there.
      }
      return bytes.getLong(0);
    }
  }
}

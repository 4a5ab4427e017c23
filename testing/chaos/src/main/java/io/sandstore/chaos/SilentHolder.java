package io.sandstore.chaos;

import io.sandstore.client.ClientConfig;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.host.Host;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * One client after the other takes a lock and is cut off with it. Another one must have it after a
 * minute, not much sooner; and then the first one must not change the file any more.
 */
final class SilentHolder {

  /** The cluster keeps locks for a minute; its clocks and this one's may differ by a tenth. */
  private static final Duration KEPT = Duration.ofSeconds(50);

  /** While there is no primary nothing is found out. */
  private static final Duration FOUND_OUT = Duration.ofMinutes(3);

  private static final Duration STEP = Duration.ofSeconds(1);
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final Set<OpenFlag> FLAGS = EnumSet.of(OpenFlag.O_RDWR, OpenFlag.O_CREAT);

  private final Lab lab;
  private final SandstoreClient heir;
  private final BooleanSupplier running;
  private final Consumer<String> violation;
  private final AtomicInteger lost = new AtomicInteger();

  /**
   * @param heir takes the locks over
   */
  SilentHolder(Lab lab, SandstoreClient heir, BooleanSupplier running, Consumer<String> violation) {
    this.lab = lab;
    this.heir = heir;
    this.running = running;
    this.violation = violation;
  }

  /** Locks that were lost by silence, and found to be so. */
  int lost() {
    return lost.get();
  }

  void run() {
    for (int round = 0; running.getAsBoolean(); round++) {
      Host machine = lab.host();
      Cable cable = Cable.of(machine);
      ClientConfig config = ClientConfig.of(lab.seeds()).withTimeout(TIMEOUT);
      try (SandstoreClient silent = new SandstoreClient(cable.to(machine), config)) {
        loseOne(silent, cable, "/silent-%x-%d".formatted(System.nanoTime(), round));
      } catch (IOException e) {
        // A question without an answer decides nothing: the next round asks again.
      }
    }
  }

  private void loseOne(SandstoreClient silent, Cable cable, String path) throws IOException {
    try (SandFile first = silent.open(path, FLAGS, 0644);
        SandFile second = heir.open(path, FLAGS, 0644)) {
      long heard = System.nanoTime(); // or a little later
      if (!first.flock(false, Duration.ZERO)) {
        violation.accept(path + " was just created but is already locked");
        return;
      }
      cable.pull();
      while (!second.flock(false, STEP)) {
        if (!running.getAsBoolean()) {
          cable.plug();
          return;
        }
        if (System.nanoTime() - heard > FOUND_OUT.toNanos()) {
          violation.accept(path + " is still locked by a disconnected client");
          return;
        }
      }
      Duration kept = Duration.ofNanos(System.nanoTime() - heard);
      if (kept.compareTo(KEPT) < 0) {
        violation.accept(
            "the lock on %s was granted to another client after only %d s"
                .formatted(path, kept.toSeconds()));
      }
      cable.plug();
      requireLost(first, path);
      if (second.stat().size() != 0) {
        violation.accept(path + " was written by a client that had lost the lock");
      }
      lost.incrementAndGet();
    }
  }

  private void requireLost(SandFile file, String path) throws IOException {
    try {
      file.write(ByteBuffer.allocate(1));
      file.fsync();
      violation.accept(path + " was written under a lost lock");
    } catch (PosixException e) {
      if (e.errno() != Errno.ESTALE) {
        throw e;
      }
    }
  }
}

package io.sandstore.mount.internal.handover;

import io.sandstore.mount.Kept;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.posix.ChildProcess;
import io.sandstore.mount.internal.posix.Libc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the mount's supervisor in turn with other containers. It stands by until it has the lock in
 * the handover directory, and then starts the supervisor on its predecessor's descriptors. The
 * serving process continues from there as it does after a crash.
 */
public final class MountRelay {
  private static final Logger LOG = LoggerFactory.getLogger(MountRelay.class);

  private static final int LOCK_EX_NB = 2 | 4;
  private static final int ECONNABORTED = 103;
  private static final int ENOTCONN = 107;
  private static final long POLL_MILLIS = 100;

  /** Covers the wait for running requests, and a flush that waits for the cluster. */
  private static final Duration STOPS_WITHIN = Duration.ofSeconds(100);

  private final Path directory;
  private final MountPoint point;
  private final Optional<Path> readyFile;
  private final MountHolder holder;
  private final CountDownLatch stopping = new CountDownLatch(1);
  private final CountDownLatch stopped = new CountDownLatch(1);

  /**
   * Joins the holders of a mount.
   *
   * @param readyFile exists while this process serves the mount or could replace the one that does
   */
  public MountRelay(Path directory, MountPoint point, Optional<Path> readyFile) throws IOException {
    this.directory = directory;
    this.point = point;
    this.readyFile = readyFile;
    this.holder = MountHolder.listen(directory, point);
  }

  /** Runs the serving command under the supervisor, until {@link #stop}. */
  public void run(List<String> server, Map<String, String> variables)
      throws IOException, InterruptedException {
    try {
      String path = directory.resolve("lock").toString();
      int flags = Libc.O_RDWR | Libc.O_CREAT | Libc.O_CLOEXEC;
      int lock = Libc.check("open " + path, Libc.call("open", path, flags, 0600));
      if (awaitTurn(lock)) {
        serve(server, variables, lock);
      } else {
        holder.awaitSuccessor();
      }
    } finally {
      stopped.countDown();
    }
  }

  /** Leaves the mount to a successor, or unmounts it if it is unused or none comes. */
  public void stop() {
    stopping.countDown();
    try {
      stopped.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** Returns false if this process was stopped first. */
  private boolean awaitTurn(int lock) throws IOException, InterruptedException {
    String logged = "";
    do {
      boolean locked = Libc.call("flock", lock, LOCK_EX_NB) == 0;
      boolean unknown = holder.askOthers() == MountHolder.Others.UNKNOWN;
      if (unknown && holder.connection().isEmpty()) {
        continue; // The silent holder may have the only descriptors.
      }
      Optional<String> obstacle = holder.isInUse() ? obstacle(locked) : Optional.empty();
      if (locked && obstacle.isEmpty()) {
        return true;
      }
      String status =
          obstacle.isEmpty()
              ? "standing by to take over the mount"
              : "cannot take over the mount, because %s: waiting until it is unused or has stopped"
                  .formatted(obstacle.get());
      if (!status.equals(logged)) {
        LOG.info("{}", status);
        logged = status;
        setReady(obstacle.isEmpty());
      }
    } while (!stopping.await(POLL_MILLIS, TimeUnit.MILLISECONDS));
    return false;
  }

  /** Returns why replacing the process that serves the mount would disconnect its users. */
  private Optional<String> obstacle(boolean locked) throws IOException {
    Optional<Connection> connection = holder.connection();
    if (connection.isPresent()) {
      return locked ? Optional.empty() : connection.get().whyNotResumable(false);
    }
    return locked && isDead()
        ? Optional.empty()
        : Optional.of("its process offers no handover (release 0.3.0 does not)");
  }

  private void serve(List<String> server, Map<String, String> variables, int lock)
      throws IOException, InterruptedException {
    Connection connection = inheritOrCreate();
    // The supervisor shares the lock, so that no successor starts if only this process is killed.
    List<Integer> descriptors = List.of(connection.device(), connection.state(), lock);
    List<String> command = new ArrayList<>(List.of("setsid"));
    command.addAll(Kept.keeperWithDescriptors(server));
    ChildProcess keeper = ChildProcess.start(command, variables, descriptors);
    boolean hasSuccessor;
    try {
      boolean mounted = false;
      do {
        if (!keeper.isAlive()) {
          throw new IOException("the mount's supervisor has exited");
        }
        if (!mounted && connection.isAlive()) {
          mounted = true;
          holder.serve(connection);
          setReady(true);
        }
      } while (!stopping.await(POLL_MILLIS, TimeUnit.MILLISECONDS));
      hasSuccessor = holder.awaitSuccessor();
      terminate(keeper);
    } finally {
      keeper.killGroup();
    }
    if (hasSuccessor && holder.isInUse()) {
      LOG.info("left the mount on {} to a successor", point.directory());
    } else {
      unmount(connection.isAlive());
    }
  }

  /** An unused mount starts afresh, since its state may be that of an uninstalled cluster. */
  private Connection inheritOrCreate() throws IOException {
    Optional<Connection> inherited = holder.connection();
    if (inherited.isPresent() && holder.isInUse()) {
      Optional<String> reason = inherited.get().whyNotResumable(true);
      if (reason.isEmpty()) {
        LOG.info("taking over the mount on {}", point.directory());
        return inherited.get();
      }
      LOG.warn("disconnecting the mount on {}, because {}", point.directory(), reason.get());
    }
    unmount(inherited.isPresent());
    LOG.info("mounting on {}", point.directory());
    return Connection.create();
  }

  /**
   * Removes dead mounts. A live one of release 0.3.0 stays, and the new mount covers it: its
   * container would otherwise restart and unmount the new one.
   *
   * @param own the topmost mount is this holder's, and is aborted first
   */
  private void unmount(boolean own) throws IOException {
    if (own && point.mounted().isPresent()) {
      point.unmount(true, true);
    }
    while (point.mounted().isPresent() && isDead()) {
      point.unmount(true, true);
    }
  }

  /** Sends a request to the mount, so it blocks on one that is held but not served. */
  private boolean isDead() {
    int result = Libc.call("open", point.directory().toString(), Libc.O_CLOEXEC, 0);
    if (result >= 0) {
      Libc.close(result);
    }
    return result == -ENOTCONN || result == -ECONNABORTED;
  }

  /** Repeats the signal, because the supervisor misses one between two serving processes. */
  private static void terminate(ChildProcess keeper) throws InterruptedException {
    for (long i = 0; i < STOPS_WITHIN.toMillis() / POLL_MILLIS && keeper.isAlive(); i++) {
      if (i % 20 == 0) {
        keeper.terminate();
      }
      Thread.sleep(POLL_MILLIS);
    }
  }

  private void setReady(boolean ready) throws IOException {
    if (readyFile.isEmpty()) {
      return;
    }
    if (ready) {
      Files.writeString(readyFile.get(), "");
    } else {
      Files.deleteIfExists(readyFile.get());
    }
  }
}

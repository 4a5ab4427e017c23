package io.sandstore.mount.internal.handover;

import io.sandstore.host.internal.IoTask;
import io.sandstore.host.internal.MountEntry;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.posix.Libc;
import io.sandstore.mount.internal.posix.UnixSockets;
import io.sandstore.mount.internal.posix.UnixSockets.Message;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One of the processes that keep a mount alive by holding its descriptors. Thread-safe.
 *
 * <p>Each holder has a socket in a shared directory. It responds to a connection of its own user
 * with one byte of flags and the descriptors, if it has them. Holders of different releases meet
 * here, so this exchange must not change.
 */
public final class MountHolder {
  private static final Logger LOG = LoggerFactory.getLogger(MountHolder.class);

  /** The holder will not exit before another one has the descriptors. */
  private static final int STAYS = 1;

  /** The holder serves the mount, so its descriptors are the current ones. */
  private static final int SERVES = 2;

  private static final Duration FOLLOW_EVERY = Duration.ofMillis(500);

  /** Long enough for Kubernetes to replace the other pod. */
  private static final Duration SUCCESSOR_WAIT = Duration.ofSeconds(60);

  /** The result of asking the other holders. */
  enum Others {
    /** One has the same descriptors and stays. */
    HOLD,
    DO_NOT_HOLD,
    /** One did not respond. */
    UNKNOWN
  }

  private final Path directory;
  private final Path socket;
  private final MountPoint point;

  // Guarded by this, which is never held while waiting for another holder.
  private @Nullable Connection held;
  private boolean serves;

  private volatile boolean stays = true;

  private MountHolder(Path directory, Path socket, MountPoint point) {
    this.directory = directory;
    this.socket = socket;
    this.point = point;
  }

  /** Starts to respond to other holders. Creates the directory, and closes it to other users. */
  static MountHolder listen(Path directory, MountPoint point) throws IOException {
    Files.createDirectories(directory);
    if (!Files.getAttribute(directory, "unix:uid").equals(Libc.call("geteuid"))) {
      throw new IOException("the handover directory " + directory + " belongs to another user");
    }
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwx------"));
    String name = Long.toHexString(ThreadLocalRandom.current().nextLong());
    // Renamed once it listens, because the others delete a socket that refuses connections.
    Path bound = directory.resolve(name + ".new");
    int listener = UnixSockets.listen(bound);
    Path socket = Files.move(bound, directory.resolve(name + ".sock"));
    MountHolder holder = new MountHolder(directory, socket, point);
    repeat("handover", Duration.ZERO, () -> holder.respond(UnixSockets.accept(listener)));
    return holder;
  }

  /** Holds the descriptors of whichever process serves the mount, until this process exits. */
  public static MountHolder follow(Path directory, MountPoint point) throws IOException {
    MountHolder holder = listen(directory, point);
    holder.askOthers();
    repeat("handover-follower", FOLLOW_EVERY, holder::askOthers);
    return holder;
  }

  private static void repeat(String name, Duration pause, IoTask step) {
    Runnable loop =
        () -> {
          try {
            while (true) {
              Thread.sleep(succeeds(step) ? pause : FOLLOW_EVERY);
            }
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        };
    Thread.ofPlatform().daemon().name(name).start(loop);
  }

  private static boolean succeeds(IoTask step) {
    try {
      step.run();
      return true;
    } catch (IOException e) {
      LOG.warn("handover of the mount: {}", e.getMessage());
      return false;
    }
  }

  private synchronized void respond(int peer) throws IOException {
    try {
      if (!UnixSockets.isOwnUser(peer)) {
        throw new IOException("rejected a process of another user");
      }
      int flags = (stays ? STAYS : 0) | (serves ? SERVES : 0);
      List<Integer> descriptors = connection().map(Connection::descriptors).orElse(List.of());
      UnixSockets.send(peer, new Message(flags, descriptors));
    } finally {
      Libc.close(peer);
    }
  }

  /** Returns the descriptors of a live mount. They stay open until the next {@link #askOthers}. */
  synchronized Optional<Connection> connection() {
    return Optional.ofNullable(held).filter(Connection::isAlive);
  }

  /** Takes ownership of the descriptors that this process serves. */
  synchronized void serve(Connection connection) {
    serves = true;
    hold(connection);
  }

  private synchronized void hold(Connection connection) {
    Connection old = held;
    held = connection;
    if (old != null && !old.equals(connection)) {
      old.close();
    }
  }

  /** Fetches the current descriptors from the other holders. */
  Others askOthers() throws IOException {
    boolean hold = false;
    boolean unknown = false;
    try (DirectoryStream<Path> sockets = Files.newDirectoryStream(directory, "*.sock")) {
      for (Path other : sockets) {
        try {
          hold |= !other.equals(socket) && ask(other);
        } catch (IOException e) {
          LOG.warn("no response from {}: {}", other, e.getMessage());
          unknown = true;
        }
      }
    }
    if (hold) {
      return Others.HOLD;
    }
    return unknown ? Others.UNKNOWN : Others.DO_NOT_HOLD;
  }

  private boolean ask(Path other) throws IOException {
    OptionalInt peer = UnixSockets.connect(other);
    if (peer.isEmpty()) {
      Files.deleteIfExists(other); // Its process has exited.
      return false;
    }
    try {
      Optional<Message> response =
          UnixSockets.isOwnUser(peer.getAsInt())
              ? UnixSockets.receive(peer.getAsInt())
              : Optional.empty();
      return response.isPresent() && adopt(response.get());
    } finally {
      Libc.close(peer.getAsInt());
    }
  }

  /** Returns true if the sender has the same descriptors as this holder, and stays. */
  private synchronized boolean adopt(Message response) throws IOException {
    List<Integer> descriptors = response.descriptors();
    if (descriptors.size() != 2) {
      descriptors.forEach(Libc::close);
      return false;
    }
    Connection theirs = new Connection(descriptors.get(0), descriptors.get(1));
    boolean theyStay = (response.flags() & STAYS) != 0;
    Optional<Connection> own = connection();
    boolean same = own.isPresent() && own.get().isSameAs(theirs);
    if (same || serves || (own.isPresent() && (response.flags() & SERVES) == 0)) {
      theirs.close();
      return same && theyStay;
    }
    hold(theirs);
    LOG.info("holding the mount on {}", point.directory());
    return theyStay;
  }

  /** Returns true if this process sees a bind mount of a directory in the mount. */
  boolean isInUse() throws IOException {
    Optional<String> device =
        MountEntry.atRealPath(point.directory().toString())
            .filter(MountEntry::isSandstore)
            .map(MountEntry::device);
    return device.isPresent()
        && MountEntry.all().stream()
            .anyMatch(bind -> bind.device().equals(device.get()) && !bind.root().equals("/"));
  }

  /**
   * Waits until this process may exit. It withdraws its promise to stay before it asks, so of two
   * holders that leave at once, at most one relies on the other.
   *
   * @return true if another holder keeps the mount; false if it is unused or none came in time
   */
  public boolean awaitSuccessor() throws IOException, InterruptedException {
    long begin = System.nanoTime();
    while (true) {
      stays = false;
      if (askOthers() == Others.HOLD) {
        return true;
      }
      if (connection().isEmpty() || !isInUse()) {
        return false;
      }
      if (System.nanoTime() - begin > SUCCESSOR_WAIT.toNanos()) {
        LOG.warn("no process took over the mount within {} s", SUCCESSOR_WAIT.toSeconds());
        return false;
      }
      stays = true;
      Thread.sleep(ThreadLocalRandom.current().nextLong(100, 300));
    }
  }
}

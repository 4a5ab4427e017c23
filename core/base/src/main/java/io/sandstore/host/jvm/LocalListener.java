package io.sandstore.host.jvm;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.ByteString;
import io.sandstore.host.Logs;
import io.sandstore.host.Telemetry;
import io.sandstore.host.Threads;
import io.sandstore.host.jvm.LocalHandshake.SocketFile;
import io.sandstore.wire.SocketOffer;
import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;

/**
 * The node's end of a {@link LocalRoute}: a Unix socket to which every user may connect, but which
 * accepts only the proof of an open offer. Thread-safe.
 */
final class LocalListener implements LocalRoute, Closeable {

  private static final Logger log = Logs.of(LocalListener.class);

  private static final int FILE_TYPE = 0170000;
  private static final int SOCKET = 0140000;
  private static final int STICKY = 01000;
  private static final int WRITABLE_BY_OTHERS = 02;

  /**
   * The bounds on connections that no link has taken over yet. A client that is rejected continues
   * over TLS.
   */
  record Limits(int pending, Duration timeout) {}

  /** A connection that has presented an offer's proof. */
  private record Claim(SocketChannel channel, CompletableFuture<Boolean> keep) {}

  private final ServerSocketChannel server;
  private final Path path;
  private final String fileId;
  private final Limits limits;
  private final Threads threads;
  private final Telemetry telemetry;
  private final Semaphore pending;
  private final SecureRandom random = new SecureRandom();

  /** By the client's proof; at most one per TLS connection. */
  private final Map<ByteString, Offer> offers = new ConcurrentHashMap<>();

  /**
   * Listens on {@code path}, in place of a socket that a killed process left there. Creates the
   * directory if only that is missing.
   *
   * @throws IOException if the path is too long, or another user could replace the socket
   */
  LocalListener(Path path, Limits limits, Threads threads, Telemetry telemetry) throws IOException {
    this.path = path.toAbsolutePath();
    this.limits = limits;
    this.threads = threads;
    this.telemetry = telemetry;
    this.pending = new Semaphore(limits.pending());
    int uid = Native.userId();
    prepareDirectory(this.path.resolveSibling(""), uid);
    this.server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      this.fileId = bind(server, this.path, uid);
    } catch (IOException | RuntimeException e) {
      server.close();
      throw e;
    }
    threads.start(
        "accept " + path,
        new AcceptLoop(server::accept, this::accept, Thread::sleep, System::nanoTime));
  }

  private static void prepareDirectory(Path directory, int uid) throws IOException {
    try {
      Files.createDirectory(directory);
      Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    } catch (FileAlreadyExistsException _) {
      // Checked below.
    }
    int[] owners = {stat(directory, "uid", LinkOption.NOFOLLOW_LINKS), stat(directory, "uid")};
    for (int owner : owners) {
      if (owner != uid && owner != 0) {
        throw new IOException(
            "%s belongs to uid %d, but must belong to uid %d or root"
                .formatted(directory, owner, uid));
      }
    }
    if ((stat(directory, "mode") & (WRITABLE_BY_OTHERS | STICKY)) == WRITABLE_BY_OTHERS) {
      throw new IOException(directory + " is writable by all users: run chmod o-w on it");
    }
  }

  private static int stat(Path path, String attribute, LinkOption... options) throws IOException {
    return (Integer) Files.getAttribute(path, "unix:" + attribute, options);
  }

  /** Returns the id of the new file. */
  private static String bind(ServerSocketChannel server, Path path, int uid) throws IOException {
    if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
        && (stat(path, "mode", LinkOption.NOFOLLOW_LINKS) & FILE_TYPE) == SOCKET) {
      Files.delete(path);
    }
    server.bind(UnixDomainSocketAddress.of(path), 128);
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rw-rw-rw-"));
    SocketFile file = SocketFile.at(path);
    if (file.uid() != uid) {
      throw new IOException("%s belongs to uid %d, not %d".formatted(path, file.uid(), uid));
    }
    return file.id();
  }

  @Override
  public Optional<Offer> offer() {
    byte[] secret = new byte[LocalHandshake.BYTES];
    random.nextBytes(secret);
    Offer offer = new Offer(ByteString.copyFrom(secret));
    offers.put(offer.clientProof, offer);
    return Optional.of(offer);
  }

  private void accept(SocketChannel channel) throws IOException {
    if (!pending.tryAcquire()) {
      telemetry.rejected("connections");
      channel.close();
      return;
    }
    CompletableFuture<Boolean> keep = LocalHandshake.closeUnlessKept(channel, limits.timeout());
    keep.thenRun(pending::release);
    threads.start("local handshake", () -> authenticate(new Claim(channel, keep)));
  }

  private void authenticate(Claim claim) {
    try {
      Offer offer = offers.remove(LocalHandshake.read(claim.channel));
      if (offer == null || !offer.claim(claim)) {
        throw new IOException("it has no open offer");
      }
      LocalHandshake.enlargeBuffers(claim.channel);
      LocalHandshake.write(claim.channel, LocalHandshake.nodeProof(offer.secret));
    } catch (IOException e) {
      log.debug("rejected a connection to {}: {}", path, e.toString());
      claim.keep.complete(false);
    }
  }

  /** Stops listening, and deletes the socket unless a successor has replaced it. */
  @Override
  public void close() throws IOException {
    server.close();
    try {
      if (SocketFile.at(path).id().equals(fileId)) {
        Files.delete(path);
      }
    } catch (IOException e) {
      log.debug("cannot delete {}: {}", path, e.toString());
    }
  }

  /** The right to continue one TLS connection on the socket, once. Thread-safe. */
  final class Offer {
    private final ByteString secret;
    private final ByteString clientProof;

    @GuardedBy("this")
    private @Nullable Claim claim;

    @GuardedBy("this")
    private boolean ended;

    private Offer(ByteString secret) {
      this.secret = secret;
      this.clientProof = LocalHandshake.clientProof(secret);
    }

    /** Contains the secret: send it only over TLS. */
    SocketOffer message() {
      return SocketOffer.newBuilder()
          .setPath(path.toString())
          .setFileId(fileId)
          .setSecret(secret)
          .build();
    }

    private synchronized boolean claim(Claim first) {
      assert claim == null : "a proof is valid once";
      claim = first;
      return !ended;
    }

    /** Ends the offer, and returns the connection that has claimed it, if any. */
    Optional<SocketChannel> take() {
      return end().filter(found -> found.keep.complete(true)).map(Claim::channel);
    }

    /** Ends the offer, and closes a connection that has claimed it and was not taken. */
    void withdraw() {
      end().ifPresent(found -> found.keep.complete(false));
    }

    private synchronized Optional<Claim> end() {
      ended = true;
      offers.remove(clientProof);
      return Optional.ofNullable(claim);
    }
  }
}

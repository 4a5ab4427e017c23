package io.sandstore.mount.internal.nfs;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Host;
import io.sandstore.mount.internal.activity.CallMeter;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.rpc.RpcListener;
import java.io.Closeable;
import java.io.IOException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A cluster that this process serves to the operating system's NFS client. Thread-safe. */
public final class NfsMount implements Closeable {

  private static final Logger LOG = LoggerFactory.getLogger(NfsMount.class);
  private static final SystemMounts SYSTEM = SystemMounts.current();
  private static final Duration POLL_INTERVAL = Duration.ofMillis(250);

  private final MountSecret secret;
  private final NfsService service;
  private final RpcListener listener;

  /** Starts to listen. The port is a predecessor's, or 0 for any. A Unix socket has none. */
  private NfsMount(MountSecret secret, NfsService service, int uid, boolean openPort, int port)
      throws IOException {
    this.secret = secret;
    this.service = service;
    if (openPort) {
      this.listener =
          RpcListener.start(
              RpcListener.loopback(port), service, this::mayBeKernel, NfsService.RECORD_BYTES_MAX);
    } else if (SYSTEM == SystemMounts.MACOS) {
      Path home = Path.of(System.getProperty("user.home"));
      this.listener = PrivateSocket.listen(home, uid, secret, service);
    } else {
      this.listener =
          port == 0 ? PrivilegedPort.listenOnAny(service) : PrivilegedPort.listen(port, service);
    }
  }

  /** Decides on a peer of an open port. On macOS, a user's mount connects from any port. */
  private boolean mayBeKernel(SocketAddress peer) {
    return (SYSTEM == SystemMounts.MACOS || PrivilegedPort.isPrivileged(peer))
        && (!service.isConfirmed() || mayBeMounted());
  }

  /**
   * Mounts a cluster, or continues the mount of a predecessor that was killed.
   *
   * @param client the caller closes it after the result
   * @param openPort whether to listen on an unprivileged TCP port, which other users can take or
   *     use while the kernel is not connected
   * @param state private memory with zeros, or what a predecessor left in it; empty if no process
   *     will follow this one
   * @param journal present if the mount writes back
   */
  public static NfsMount start(
      Host host,
      SandstoreClient client,
      MountRoot root,
      Path directory,
      boolean readOnly,
      boolean openPort,
      Optional<ByteBuffer> state,
      Optional<WriteBack.Storage> journal)
      throws IOException {
    NfsOptions options =
        new NfsOptions(id("-u"), id("-g"), readOnly, SYSTEM == SystemMounts.MACOS, root);
    Optional<SavedMount> saved = state.flatMap(SavedMount::readFrom);
    MountSecret secret = saved.map(SavedMount::secret).orElseGet(MountSecret::random);
    NfsService service = new NfsService(host, client, secret, options, journal);
    if (saved.isPresent()) {
      return resume(saved.get(), service, options.uid(), openPort);
    }

    checkMountPoint(directory);
    if (SYSTEM == SystemMounts.LINUX && options.uid() != 0) {
      throw new IOException("on Linux only root can mount NFS: use sudo, or omit --nfs");
    }
    client.inode(root.inode()).stat(); // Fails with the reason if the cluster is unreachable.
    NfsMount mount;
    try {
      if (!openPort) {
        requirePrivateAddress();
      }
      mount = new NfsMount(secret, service, options.uid(), openPort, 0);
    } catch (IOException e) {
      service.close();
      throw mountFailure(directory, e, !openPort);
    }
    try {
      state.ifPresent(new SavedMount(mount.listener.port(), secret)::writeTo);
      // If another user was faster with the export path, this fails and the key is discarded.
      SystemCommand.run(SYSTEM.mountCommand(secret, mount.listener.address(), directory, readOnly));
    } catch (IOException e) {
      mount.close();
      throw mountFailure(directory, e, !openPort && SYSTEM == SystemMounts.MACOS);
    }
    service.confirmMount();
    return mount;
  }

  private static void requirePrivateAddress() throws IOException {
    if (SYSTEM == SystemMounts.MACOS) {
      PrivateSocket.requireSupported(System.getProperty("os.version", ""));
    } else {
      PrivilegedPort.requireReserved(PrivilegedPort.SETTING);
    }
  }

  private static IOException mountFailure(Path directory, IOException cause, boolean suggestTcp) {
    String remedy =
        "; if you trust all users of this machine, try --nfs-tcp (docs/guides/macos.md)";
    return new IOException(
        "cannot mount on %s: %s%s"
            .formatted(directory, cause.getMessage(), suggestTcp ? remedy : ""),
        cause);
  }

  /** Rejects a path that is no directory, or has a cluster mounted through NFS. */
  public static void checkMountPoint(Path directory) throws IOException {
    if (SYSTEM.isMounted(directory)) {
      throw new IOException(
          "cannot mount on %s: a cluster is mounted there; run 'sandstore umount' first"
              .formatted(directory));
    }
    if (!Files.isDirectory(directory, LinkOption.NOFOLLOW_LINKS)) {
      throw new IOException(
          "cannot mount on %s: it is not a directory; create one with mkdir".formatted(directory));
    }
    Path listed = directory.toRealPath(); // macOS ignores case, but its mount table does not.
    if (!listed.equals(directory)) {
      throw new IOException("cannot mount on %s: spell it as %s".formatted(directory, listed));
    }
  }

  private static NfsMount resume(SavedMount saved, NfsService service, int uid, boolean openPort)
      throws IOException {
    Path directory =
        SYSTEM
            .directoryOf(saved.secret())
            .orElseThrow(() -> new IOException("cannot restart the server: its mount is gone"));
    service.confirmMount();
    try {
      return new NfsMount(saved.secret(), service, uid, openPort, saved.port());
    } catch (IOException e) {
      // The kernel must not wait forever, or continue with a program that has the address now.
      SYSTEM.unmount(directory, true, true);
      throw new IOException(
          "unmounted %s, because its server cannot listen again: %s"
              .formatted(directory, e.getMessage()),
          e);
    }
  }

  private static int id(String option) throws IOException {
    return Integer.parseUnsignedInt(SystemCommand.run(List.of("id", option)));
  }

  public CallMeter meter() {
    return service.meter();
  }

  /** Waits until the directory is unmounted and no program uses it any more. */
  public void awaitUnmount() throws InterruptedException {
    // The kernel disconnects when it unmounts, but also when it is idle.
    while (listener.hasAdmittedPeer() || mayBeMounted()) {
      Thread.sleep(POLL_INTERVAL);
    }
  }

  private boolean mayBeMounted() {
    try {
      return SYSTEM.directoryOf(secret).isPresent();
    } catch (IOException e) {
      LOG.debug("cannot read the mount table: {}", e.getMessage());
      return true;
    }
  }

  /** Stores what programs have written, unmounts even if in use, and stops the server. */
  @Override
  public synchronized void close() throws IOException {
    try (service;
        listener) {
      Optional<Path> directory = SYSTEM.directoryOf(secret);
      if (directory.isPresent()) {
        SYSTEM.flushAndUnmount(directory.get(), SystemCommand::run);
      }
    }
  }
}

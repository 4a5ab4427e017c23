package io.sandstore.mount;

import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.client.internal.ClusterTracker;
import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.mount.internal.activity.CallMeter;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.files.Owners;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A cluster that is mounted by this process. What programs do below the directory goes to the
 * cluster on their behalf; docs/guides/mount.md says what they can rely on.
 */
public final class FuseMount implements Closeable {

  /**
   * @param source what mount(8) and df(1) show, the cluster's addresses for instance
   * @param allowOther others than the user who mounts may use it
   * @param readOnly nothing may be changed
   * @param cache files that are open for writing use the page cache too
   * @param dirSync a create waits for its commit, like every other change of a directory
   */
  public record Options(
      String source, boolean allowOther, boolean readOnly, boolean cache, boolean dirSync) {}

  private static final Logger LOG = LoggerFactory.getLogger(FuseMount.class);

  private static final String DEVICE = "/dev/fuse";

  /** Longer than a request waits for the cluster by default. */
  private static final Duration REQUESTS_END_WITHIN = Duration.ofSeconds(70);

  /** Without ASYNC_READ the kernel reads in order, which lets the client read ahead of it. */
  private static final long INIT_FLAGS =
      Fuse.POSIX_LOCKS
          | Fuse.FLOCK_LOCKS
          | Fuse.ATOMIC_O_TRUNC
          | Fuse.BIG_WRITES
          | Fuse.ASYNC_DIO
          | Fuse.PARALLEL_DIROPS
          | Fuse.MAX_PAGES
          | Fuse.HANDLE_KILLPRIV_V2
          | Fuse.INIT_EXT
          | Fuse.HAS_RESEND
          | Fuse.DIRECT_IO_ALLOW_MMAP
          | Fuse.AUTO_INVAL_DATA;

  /** Creates the operations for one cluster. */
  interface OperationsFactory {
    Operations create(SandstoreClient client, NodeIds ids) throws IOException;
  }

  /** Passes the kernel's requests to the operations of the current cluster. */
  private record Requests(ClusterTracker<Operations> cluster, CallMeter meter)
      implements FuseSession.Handler {

    /**
     * Each cluster has its own generation of node IDs, so the kernel's old IDs fail with ESTALE.
     */
    static Requests start(
        SandstoreClient client,
        MountRoot root,
        boolean tagged,
        int firstGeneration,
        IntConsumer saveGeneration,
        OperationsFactory factory)
        throws IOException {
      AtomicInteger generation = new AtomicInteger(firstGeneration);
      ClusterTracker.Operation<SandstoreClient, Operations> start =
          connected -> {
            NodeIds ids =
                new NodeIds(
                    generation.get(), root, () -> tagged ? connected.clusterId().hashCode() : 0);
            if (ids.hasLostRoot()) {
              LOG.error("{} was lost with its cluster: unmount, and mount again", root.path());
            }
            Operations operations = factory.create(connected, ids);
            operations.start();
            return operations;
          };
      return new Requests(
          new ClusterTracker<>(
              client,
              start.apply(client),
              start,
              old -> {
                saveGeneration.accept(generation.incrementAndGet());
                old.closeAll();
              }),
          FuseCalls.newMeter());
    }

    @Override
    public ByteBuffer handle(FuseRequest request) throws IOException {
      return FuseCalls.measure(
          meter, request, () -> cluster.call(operations -> operations.handle(request.rewind())));
    }

    @Override
    public void answered(FuseRequest request) {
      cluster.latest().answered(request);
    }

    @Override
    public void takeOver(Set<Long> unanswered) throws IOException {
      cluster.latest().takeOver(unanswered);
    }

    void closeAll() {
      try (cluster) {
        cluster.latest().closeAll();
      } catch (IOException e) {
        LOG.warn("buffered writes were lost: {}", Failures.describe(e));
      }
    }
  }

  private final MountPoint point;
  private final Requests operations;
  private final FuseSession session;
  private final long mountId;

  private FuseMount(MountPoint point, Requests operations, FuseSession session) throws IOException {
    this.point = point;
    this.operations = operations;
    this.session = session;
    this.mountId = point.mounted().orElse(-1);
  }

  /**
   * Mounts a cluster, or continues a mount whose process has ended. Returns when the cluster
   * answers; requests are served until it is unmounted.
   *
   * @param client is the caller's to close, after {@link #awaitEnd}
   * @param journal present if the mount writes back; see {@link WriteBack.Storage#disk}
   * @param hidePrivileges the kernel sees no setuid and setgid bits, capabilities or device numbers
   * @param kept the state of a supervised mount, whose {@link Kept#handover} the client must use
   * @throws UnsupportedOperationException on a system without FUSE's protocol of Linux
   * @throws IOException if the kernel refuses it, or the cluster does not answer
   */
  public static FuseMount mount(
      SandstoreClient client,
      MountRoot root,
      MountPoint point,
      Options options,
      Optional<Disk> journal,
      boolean hidePrivileges,
      Optional<Kept> kept)
      throws IOException {
    Durability.Mode mode = mode(options, journal, kept);
    return kept.isPresent()
        ? mountSupervised(client, root, point, options, mode, hidePrivileges, kept.get())
        : mountAlone(client, root, point, options, mode, hidePrivileges, Owners.UNMAPPED);
  }

  private static Durability.Mode mode(
      Options options, Optional<Disk> journal, Optional<Kept> kept) {
    if (journal.isEmpty() && (options.dirSync || options.readOnly)) {
      return new Durability.Synchronous();
    }
    WriteBack.Storage storage =
        kept.map(state -> state.writeBack(journal)).orElseGet(() -> WriteBack.Storage.of(journal));
    return journal.isEmpty()
        ? new Durability.NewFiles(storage.memory())
        : new Durability.WrittenBack(storage);
  }

  /**
   * Mounts one directory of a cluster from this process alone, and shows the files of the client's
   * user as those of this process's user. Programs that check the owner, such as git, then accept
   * them.
   *
   * @param options without {@code allowOther}
   * @param journal present if the mount writes back
   */
  public static FuseMount mountAsLocalUser(
      SandstoreClient client,
      MountRoot root,
      MountPoint point,
      Options options,
      Optional<Disk> journal)
      throws IOException {
    if (options.allowOther) {
      throw new IllegalArgumentException("a mount that maps owners cannot allow other users");
    }
    Path self = Path.of("/proc/self");
    Owners owners =
        new Owners(
            client.effectiveIdentity(),
            (Integer) Files.getAttribute(self, "unix:uid"),
            (Integer) Files.getAttribute(self, "unix:gid"));
    Durability.Mode mode = mode(options, journal, Optional.empty());
    return mountAlone(client, root, point, options, mode, false, owners);
  }

  private static FuseMount mountAlone(
      SandstoreClient client,
      MountRoot root,
      MountPoint point,
      Options options,
      Durability.Mode mode,
      boolean hidePrivileges,
      Owners owners)
      throws IOException {
    FuseKernel kernel = FuseKernel.linux();
    check(client, root, point);
    int fd = kernel.open(DEVICE, FuseKernel.O_RDWR | FuseKernel.O_CLOEXEC);
    if (fd < 0) {
      throw new IOException(
          "cannot open %s (errno %d): run 'modprobe fuse'; in a container, add the device"
              .formatted(DEVICE, -fd));
    }
    attach(kernel, fd, client, point, options);
    OperationsFactory factory =
        factory(
            kernel,
            fd,
            options,
            hidePrivileges,
            owners,
            new ShownPlaces(ByteBuffer.allocate(ShownPlaces.BYTES)),
            mode);
    Requests operations = Requests.start(client, root, true, 0, _ -> {}, factory);
    FuseSession session = new FuseSession(kernel, fd, initFlags(mode, true), operations);
    session.start();
    point.raiseReadAhead();
    return new FuseMount(point, operations, session);
  }

  private static FuseMount mountSupervised(
      SandstoreClient client,
      MountRoot root,
      MountPoint point,
      Options options,
      Durability.Mode mode,
      boolean hidePrivileges,
      Kept kept)
      throws IOException {
    FuseKernel kernel = FuseKernel.linux();
    boolean goesOn = kept.isMounted();
    if (!goesOn) {
      check(client, root, point);
      attach(kernel, Kept.DEVICE, client, point, options);
      kept.mounted();
    }
    Requests operations =
        Requests.start(
            client,
            root,
            kept.hasTaggedNodes(),
            kept.generation(),
            kept::setGeneration,
            factory(
                kernel,
                Kept.DEVICE,
                options,
                hidePrivileges,
                Owners.UNMAPPED,
                kept.places(),
                mode));
    FuseSession session =
        new FuseSession(kernel, Kept.DEVICE, initFlags(mode, kept.hasTaggedNodes()), operations);
    Optional<List<byte[]>> unanswered = kept.unanswered();
    if (unanswered.isPresent()) {
      session.takeOver(unanswered.get(), kept::forgetUnanswered);
    } else if (goesOn) {
      session.takeOver();
    } else {
      session.start();
      point.raiseReadAhead();
      kept.setResends(session.resends());
    }
    return new FuseMount(point, operations, session);
  }

  /** With HAS_SYNCFS, every sync(1) on the machine waits for the cluster. */
  private static long initFlags(Durability.Mode mode, boolean tagged) {
    return INIT_FLAGS
        | (mode instanceof Durability.WrittenBack ? Fuse.HAS_SYNCFS : 0)
        | (tagged ? Fuse.EXPORT_SUPPORT : 0);
  }

  static OperationsFactory factory(
      FuseKernel kernel,
      int fd,
      Options options,
      boolean hidePrivileges,
      Owners owners,
      ShownPlaces places,
      Durability.Mode mode) {
    KernelNotifier notifier = new DeviceNotifier(kernel, fd);
    Privileges privileges = hidePrivileges ? Privileges.HIDDEN : Privileges.SHOWN;
    return (client, ids) ->
        new Operations(client, options, privileges, owners, mode, ids, notifier, places);
  }

  /** No mount of nothing, nor on nothing. */
  private static void check(SandstoreClient client, MountRoot root, MountPoint point)
      throws IOException {
    if (!Files.isDirectory(point.directory())) {
      throw new IOException(
          "cannot mount on "
              + point.directory()
              + ": it is not a directory, or is a stale mount; create"
              + " the directory, or run 'sandstore umount'");
    }
    client.inode(root.inode()).stat();
  }

  /** Mounts a descriptor of the device; who may not is helped by the system. */
  private static void attach(
      FuseKernel kernel, int fd, SandstoreClient client, MountPoint point, Options options)
      throws IOException {
    // The kernel follows cached names and opens sockets and FIFOs by itself, so it must keep users
    // apart too. It cannot if their local uids are not the ones that count in the cluster.
    boolean checks = options.allowOther && client.mayActForOthers();
    String common =
        "max_read="
            + FuseSession.IO_BYTES_MAX
            + (options.allowOther ? ",allow_other" : "")
            + (checks ? ",default_permissions" : "");
    // What lies in a cluster is not trusted to give anybody rights on this machine.
    long flags = FuseKernel.MS_NOSUID | FuseKernel.MS_NODEV;
    flags |= options.readOnly ? FuseKernel.MS_RDONLY : 0;
    flags |= options.dirSync ? FuseKernel.MS_DIRSYNC : 0;
    String data = "fd=%d,rootmode=40000,user_id=0,group_id=0,%s".formatted(fd, common);
    String directory = point.directory().toString();
    int result = kernel.mount(options.source, directory, MountPoint.TYPE, flags, data);
    if (result == -KernelException.EPERM) {
      String source = options.source.replace("\\", "\\\\").replace(",", "\\,");
      String more =
          ",nosuid,nodev%s%s,subtype=sandstore,fsname=%s"
              .formatted(options.readOnly ? ",ro" : "", options.dirSync ? ",dirsync" : "", source);
      int mounted = Fusermount.mount(point.directory(), common + more);
      result = kernel.join(fd, mounted);
      kernel.close(mounted);
    }
    if (result < 0) {
      throw new IOException("cannot mount on %s: errno %d".formatted(directory, -result));
    }
  }

  public CallMeter meter() {
    return operations.meter();
  }

  /** Waits until somebody unmounts it, and what was written is in the cluster. */
  public void awaitEnd() throws InterruptedException {
    session.awaitEnd();
    operations.closeAll();
  }

  /** The same, for a limited time. */
  public void awaitEnd(Duration limit) throws InterruptedException {
    Thread waiting = Thread.ofVirtual().start(session::awaitEndQuietly);
    if (waiting.join(limit)) {
      operations.closeAll();
    }
  }

  /**
   * Stops serving and flushes all files, so that a successor with the same {@link Kept} loses
   * nothing. The process must then exit without closing this mount or its client.
   */
  public void suspend(Kept kept) throws IOException, InterruptedException {
    try {
      kept.leaveUnanswered(
          session
              .suspend(REQUESTS_END_WITHIN)
              .orElseThrow(
                  () -> new IOException("a request did not complete before the handover")));
    } finally {
      operations.cluster().latest().flushForSuccessor();
    }
  }

  /** Like {@link #close}, and waits until what was written is in the cluster or has failed. */
  public void closeAndFlush() throws IOException {
    try {
      close();
    } finally {
      operations.closeAll();
    }
  }

  /** Unmounts it, also while programs use it; what they wrote is kept. Does not wait for them. */
  @Override
  public void close() throws IOException {
    if (point.mounted().orElse(-1) == mountId) {
      try {
        point.unmount(false, false);
      } catch (IOException e) {
        point.unmount(true, false);
        operations.closeAll(); // programs that have files open still: theirs end here
      }
    }
  }
}

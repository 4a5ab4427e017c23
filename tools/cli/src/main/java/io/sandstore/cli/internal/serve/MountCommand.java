package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.connection.Location;
import io.sandstore.cli.internal.connection.Quantity;
import io.sandstore.cli.internal.connection.Seeds;
import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.ClientConfig;
import io.sandstore.client.Identity;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.devcluster.internal.JvmOptions;
import io.sandstore.host.Disk;
import io.sandstore.host.Host;
import io.sandstore.host.jvm.Certificates;
import io.sandstore.mount.FuseMount;
import io.sandstore.mount.Kept;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.handover.MountRelay;
import io.sandstore.mount.internal.nfs.NfsMount;
import io.sandstore.mount.internal.nfs.SystemMounts;
import io.sandstore.rpc.Addresses;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    description =
        "Mount the cluster, or one of its directories, and return when the mount is ready. A background "
            + "process serves it until 'sandstore umount DIR' and is restarted if it is killed. "
            + "Linux uses FUSE, which needs fusermount3 unless run as root; see "
            + "docs/guides/mount.md. macOS uses its built-in NFS client; see docs/guides/macos.md.")
public final class MountCommand implements Callable<Integer> {

  private static final Duration LOOK_EVERY = Duration.ofMillis(20);

  /** A node is asked as long as one operation may take; then this for what is around it. */
  private static final Duration STARTS_WITHIN = Duration.ofSeconds(30);

  /** What is left of this process when it is told to end must not take longer than that. */
  private static final Duration ENDS_WITHIN = Duration.ofSeconds(5);

  @Mixin final Seeds seeds = new Seeds();

  @Parameters(
      paramLabel = "DIR",
      description = "mount point: an existing directory, preferably empty")
  String directory = "";

  @Option(
      names = "--root",
      paramLabel = "PATH",
      description =
          "directory of the cluster to mount; the mount follows it if it is moved (default: /)")
  String root = "/";

  @Option(
      names = "--source",
      hidden = true,
      description = "internal: the name in the mount table, by which mount -a recognizes its entry")
  Optional<String> source = Optional.empty();

  @Option(
      names = "--timeout",
      paramLabel = "SECONDS",
      converter = Quantity.Seconds.class,
      description =
          "seconds that a system call waits for an unresponsive cluster before it fails "
              + "with EIO; with NFS, reads and writes keep waiting (default: 60)")
  int timeoutSeconds = 60;

  @Option(
      names = "--foreground",
      description = "serve in this process, without automatic restart, until Ctrl-C or umount")
  boolean foreground;

  @Option(
      names = "--nfs",
      description =
          "mount through a local NFS server instead of FUSE, as macOS always does; "
              + "needs root on Linux")
  boolean nfs;

  @Option(
      names = "--nfs-tcp",
      description =
          "like --nfs, but on an unprivileged TCP port of 127.0.0.1, where the default fails; "
              + "other users of this machine may then gain access")
  boolean nfsTcp;

  @Option(names = "--allow-other", description = "allow other users to access the mount")
  boolean allowOther;

  @Option(names = "--read-only", description = "mount read-only; writes fail with EROFS")
  boolean readOnly;

  @Option(
      names = "--cache",
      description =
          "use the page cache also for files that are open for writing; shared writable mmap "
              + "needs this before Linux 6.6")
  boolean cache;

  @Mixin final CacheOptions diskCache = new CacheOptions();

  @Option(
      names = "--writeback",
      description =
          "complete creates, small writes, attribute changes, renames and removals locally and "
              + "commit them in batches; a journal in $XDG_STATE_HOME/sandstore keeps them "
              + "through outages and crashes")
  boolean writeBack;

  @Option(
      names = "--dirsync",
      description =
          "commit a new file before open returns, instead of together with its first writes when "
              + "it is closed or synced; an NFS mount always does")
  boolean dirSync;

  @Option(
      names = "--log",
      paramLabel = "FILE",
      description = "log file of the background process (default: a temporary file)")
  String log = "";

  @Option(
      names = "--hide-privileges",
      description =
          "hide setuid and setgid bits, file capabilities and device numbers, so that nosuid and "
              + "nodev hold also in a container's bind mount")
  boolean hidePrivileges;

  @Option(
      names = "--handover",
      paramLabel = "LOCAL_DIR",
      description =
          "stay in the foreground, and pass the mount between the processes that share this "
              + "directory, as the CSI driver's pods do")
  Optional<Path> handover = Optional.empty();

  @Option(
      names = "--ready-file",
      paramLabel = "FILE",
      description = "with --handover, create this file once this process can serve the mount")
  Optional<Path> readyFile = Optional.empty();

  @Option(
      names = "--kept",
      hidden = true,
      description = "internal: started by the mount's supervisor")
  boolean kept;

  @Option(
      names = "--journal",
      hidden = true,
      description = "internal: with --kept, the directory of the write-back journal")
  Optional<Path> inheritedJournal = Optional.empty();

  /** Present if the mount writes back. */
  private Optional<JournalDirectory> journal = Optional.empty();

  @Override
  public Integer call() throws IOException, InterruptedException {
    nfs |= nfsTcp || SystemMounts.current() == SystemMounts.MACOS;
    if (nfs && (allowOther || cache)) {
      throw new IllegalArgumentException(
          "--allow-other and --cache need FUSE on Linux: omit them for an NFS mount");
    }
    if (writeBack && dirSync) {
      throw new IllegalArgumentException("--dirsync and --writeback exclude each other");
    }
    checkHandoverOptions();
    if (Location.hasScheme(root)) {
      throw new IllegalArgumentException(
          "--root takes a path such as /data, not a URL; name the cluster with --target");
    }
    root = Location.normalize(root);
    MountPoint point = mountPoint();
    if (!kept) { // A restarted mount does not respond yet, so no path may be resolved.
      if (handover.isEmpty()) {
        BrokenMounts.checkBeforeMounting(point.directory());
      }
      diskCache.requireOutside(point.directory());
    }
    openJournal(point.directory());
    if (!kept && !writeBack && !dirSync && !readOnly && handover.isEmpty()) {
      SlowLinkHint.probe(Addresses.split(seeds.text())).ifPresent(Output::warn);
    }
    if (handover.isPresent() && !kept) {
      relay(handover.get(), point);
    } else if (!foreground && !kept) {
      startInBackground(point);
    } else {
      if (nfs) {
        serveNfs(point.directory());
      } else {
        serve(point);
      }
      if (journal.isPresent()) {
        journal.get().deleteIfEmpty();
        journal.get().close();
      }
    }
    return 0;
  }

  private void openJournal(Path point) throws IOException, InterruptedException {
    if (inheritedJournal.isPresent()) {
      journal = inheritedJournal.map(JournalDirectory::new);
      journal.get().lockInBackground();
    } else if (!kept) {
      try {
        if (!readOnly) {
          MountJournals.recover(point, () -> client(seeds.host(16), Optional.empty()));
        }
      } finally {
        MountJournals.warnAbout(point);
      }
      journal = writeBack ? MountJournals.create(point) : Optional.empty();
    }
  }

  private Optional<Disk> journalDisk() throws IOException {
    return journal.isPresent() ? Optional.of(journal.get().disk()) : Optional.empty();
  }

  private void checkHandoverOptions() {
    if (nfs && (hidePrivileges || handover.isPresent())) {
      throw new IllegalArgumentException("--hide-privileges and --handover need FUSE on Linux");
    }
    if (handover.isPresent() && (foreground || writeBack || cache || !log.isEmpty())) {
      throw new IllegalArgumentException(
          "--handover cannot be combined with --foreground, --writeback, --cache or --log");
    }
    if (readyFile.isPresent() && handover.isEmpty()) {
      throw new IllegalArgumentException("--ready-file needs --handover");
    }
  }

  private void relay(Path shared, MountPoint point) throws IOException, InterruptedException {
    // A process that cannot reach the cluster must not offer to replace one that can.
    try (SandstoreClient client = client(seeds.host(16), Optional.empty())) {
      client.inode(1).stat();
      if (point.mounted().isEmpty()) { // An existing mount keeps its directory, wherever that is.
        var _ = findRoot(client);
      }
    }
    List<String> server = command(point.directory());
    Map<String, String> variables = serverVariables();
    MountRelay relay = new MountRelay(shared, point, readyFile);
    OnSignal.orExit(relay::stop);
    relay.run(server, variables);
  }

  private Map<String, String> serverVariables() {
    return seeds
        .certificates()
        .map(own -> Map.of(Certificates.VARIABLE, own.toAbsolutePath().toString()))
        .orElse(Map.of());
  }

  private MountPoint mountPoint() throws IOException {
    try {
      return MountPoint.of(Location.local(directory));
    } catch (NoSuchFileException e) {
      throw new NoSuchFileException(
          directory, null, "no such directory; create the mount point with mkdir -p");
    }
  }

  private SandstoreClient client(Host host, Optional<Kept> keeps) {
    ClientConfig config =
        ClientConfig.of(seeds.text()).withTimeout(Duration.ofSeconds(timeoutSeconds));
    return keeps.isPresent()
        ? SandstoreClient.continued(host, config, keeps.get().handover())
        : new SandstoreClient(host, config);
  }

  private MountRoot root(SandstoreClient client, Optional<Kept> keeps) throws IOException {
    return keeps.isPresent() ? keeps.get().root(root, () -> findRoot(client)) : findRoot(client);
  }

  /** FUSE passes on the identity of each process, and NFS uses that of the certificate. */
  private MountRoot findRoot(SandstoreClient client) throws IOException {
    return MountRoot.find(nfs ? client : client.as(Identity.ofProcess()), root);
  }

  private String source() {
    return source.orElse(root.equals("/") ? seeds.text() : seeds.text() + ":" + root);
  }

  private void serveNfs(Path point) throws IOException, InterruptedException {
    Optional<Kept> keeps = kept ? Optional.of(Kept.open()) : Optional.empty();
    Host host = seeds.host(32);
    try (CacheOptions.Opened disk = diskCache.open(host);
        SandstoreClient client = client(host, keeps)) {
      disk.cache().ifPresent(client::useDiskCache);
      BrokenMounts.watch(client, point);
      // Registered first: a signal may arrive as soon as the mount is visible.
      CompletableFuture<NfsMount> mounted = new CompletableFuture<>();
      OnSignal.orExit(() -> endNfs(mounted, disk));
      try (NfsMount mount =
          NfsMount.start(
              host,
              client,
              root(client, keeps),
              point,
              readOnly,
              nfsTcp,
              keeps.map(Kept::nfs),
              nfsJournal(keeps))) {
        mounted.complete(mount);
        Doors.show(client, "mount", point, () -> 1);
        try (var _ = ActivitySocket.serve(point, mount.meter())) {
          mount.awaitUnmount();
        }
      } finally {
        mounted.cancel(false);
      }
    }
  }

  private Optional<WriteBack.Storage> nfsJournal(Optional<Kept> keeps) throws IOException {
    Optional<Disk> disk = journalDisk();
    return disk.map(
        _ -> keeps.isPresent() ? keeps.get().writeBack(disk) : WriteBack.Storage.of(disk));
  }

  /** Unmounts before the process exits, because the kernel would wait for its server forever. */
  private static void endNfs(Future<NfsMount> mounted, CacheOptions.Opened disk) {
    try (disk) {
      mounted.get(ENDS_WITHIN.toSeconds(), TimeUnit.SECONDS).close();
    } catch (IOException e) {
      Output.error(ErrorText.of(e));
    } catch (CancellationException | ExecutionException | TimeoutException e) {
      // Nothing was mounted.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void serve(MountPoint point) throws IOException, InterruptedException {
    FuseMount.Options options =
        new FuseMount.Options(source(), allowOther, readOnly, cache, dirSync);
    Optional<Kept> keeps = kept ? Optional.of(Kept.open()) : Optional.empty();
    Host host = seeds.host(32);
    try (CacheOptions.Opened disk = diskCache.open(host);
        SandstoreClient client = client(host, keeps)) {
      disk.cache().ifPresent(client::useDiskCache);
      BrokenMounts.watch(client, point.directory());
      // Registered first: a signal may arrive as soon as the mount is visible.
      CompletableFuture<FuseMount> mounted = new CompletableFuture<>();
      OnSignal.orExit(() -> end(mounted, keeps, disk));
      FuseMount mount;
      try {
        mount =
            FuseMount.mount(
                client, root(client, keeps), point, options, journalDisk(), hidePrivileges, keeps);
        mounted.complete(mount);
      } finally {
        mounted.cancel(false);
      }
      Doors.show(client, "mount", point.directory(), () -> 1);
      try (var _ = ActivitySocket.serve(point.directory(), mount.meter())) {
        mount.awaitEnd();
      }
    }
  }

  /** Told to stop: whoever serves has a little time to write what it has. */
  private void end(Future<FuseMount> mounted, Optional<Kept> keeps, CacheOptions.Opened disk) {
    try (disk) {
      FuseMount mount = mounted.get(ENDS_WITHIN.toSeconds(), TimeUnit.SECONDS);
      if (handover.isPresent()) {
        mount.suspend(keeps.orElseThrow()); // The relay unmounts, if no successor comes.
      } else {
        mount.close();
        mount.awaitEnd(ENDS_WITHIN);
      }
    } catch (IOException e) {
      Output.error(ErrorText.of(e));
    } catch (CancellationException | ExecutionException | TimeoutException e) {
      // Nothing was mounted.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void startInBackground(MountPoint point) throws IOException, InterruptedException {
    if (nfs) {
      NfsMount.checkMountPoint(point.directory());
    }
    OptionalLong before = nfs ? OptionalLong.empty() : point.mounted();
    Path output =
        log.isEmpty()
            ? Files.createTempFile("sandstore-mount-", ".log")
            : Path.of(log).toAbsolutePath();
    List<String> server = command(point.directory());
    ProcessBuilder keeper =
        new ProcessBuilder(nfs ? Kept.keeperWithoutDevice(server) : Kept.keeper(server))
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(output.toFile()));
    keeper.environment().putAll(serverVariables());
    Process process = keeper.start();
    seeds.watch(); // The notice of the background process goes to its log.
    process.getOutputStream().close();
    try {
      if (journal.isPresent()) {
        journal.get().supervisor().write(process.toHandle());
        journal.get().close(); // The serving process takes the lock.
      }
      awaitMounted(point, before, process, output);
    } catch (IOException | InterruptedException e) {
      process.destroy();
      throw e;
    }
    Files.isDirectory(point.directory()); // waits until the first answer
    System.out.println(
        "%s mounted on %s, supervised by process %d, log in %s"
            .formatted(source(), point.directory(), process.pid(), output));
  }

  private void awaitMounted(MountPoint point, OptionalLong before, Process process, Path output)
      throws IOException, InterruptedException {
    Duration limit = STARTS_WITHIN.plusSeconds(timeoutSeconds);
    long begin = System.nanoTime();
    while (!isMounted(point, before)) {
      if (process.waitFor(LOOK_EVERY)) {
        throw new IOException("mount failed: " + Files.readString(output).strip());
      }
      if (System.nanoTime() - begin > limit.toNanos()) {
        throw new IOException(
            "mount on %s timed out after %d s; see %s"
                .formatted(point.directory(), limit.toSeconds(), output));
      }
    }
  }

  private boolean isMounted(MountPoint point, OptionalLong before) throws IOException {
    return nfs
        ? SystemMounts.current().isMounted(point.directory())
        : !point.mounted().equals(before) && point.mounted().isPresent();
  }

  private List<String> command(Path mountPoint) {
    List<String> options = JvmOptions.of("jvm_client_heap", "jvm_supervised");
    List<String> command = JvmOptions.command(options, System.getProperty("java.class.path"));
    command.addAll(List.of("mount", "--kept", mountPoint.toString()));
    command.addAll(List.of("--target", seeds.text(), "--timeout", "" + timeoutSeconds));
    command.add("--root=" + root);
    source.ifPresent(name -> command.add("--source=" + name));
    if (nfs) {
      command.add(nfsTcp ? "--nfs-tcp" : "--nfs");
    }
    if (allowOther) {
      command.add("--allow-other");
    }
    if (readOnly) {
      command.add("--read-only");
    }
    if (cache) {
      command.add("--cache");
    }
    if (dirSync) {
      command.add("--dirsync");
    }
    journal.ifPresent(own -> command.addAll(List.of("--writeback", "--journal=" + own.path)));
    if (hidePrivileges) {
      command.add("--hide-privileges");
    }
    handover.ifPresent(shared -> command.add("--handover=" + shared));
    command.addAll(diskCache.arguments());
    return command;
  }
}

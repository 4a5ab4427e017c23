package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.output.OnSignal;
import io.sandstore.cli.internal.output.Output;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.WriteBack;
import io.sandstore.host.Disk;
import io.sandstore.host.internal.IoCall;
import io.sandstore.mount.FuseMount;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.files.MountRoot;
import io.sandstore.mount.internal.nfs.NfsMount;
import io.sandstore.mount.internal.nfs.SystemMounts;
import io.sandstore.rpc.internal.ErrorText;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;

/**
 * A write-back mount that this process serves while it runs a command, which saves the start of
 * another JVM. The files of the cluster's user appear as the local user's. Thread-safe.
 */
public final class EmbeddedMount implements Closeable {

  /** In the order of closing. Guarded by this. */
  private final Deque<Closeable> parts = new ArrayDeque<>();

  private EmbeddedMount() {}

  /**
   * Commits what an earlier mount on the directory has left, creates the directory, and mounts.
   *
   * @param path the cluster's directory to mount
   * @param nfs use NFS also on Linux
   * @param nfsTcp use NFS on an unprivileged TCP port
   */
  public static EmbeddedMount start(
      IoCall<SandstoreClient> cluster, String path, Path directory, boolean nfs, boolean nfsTcp)
      throws IOException, InterruptedException {
    MountJournals.recover(Files.createDirectories(directory), cluster);
    EmbeddedMount mount = new EmbeddedMount();
    OnSignal.orExit(mount::closeOrReport);
    try {
      mount.mount(cluster, path, directory, nfs || nfsTcp || !isLinux(), nfsTcp);
    } catch (IOException | RuntimeException e) {
      mount.closeOrReport();
      throw e;
    }
    return mount;
  }

  private synchronized void mount(
      IoCall<SandstoreClient> cluster, String path, Path directory, boolean nfs, boolean nfsTcp)
      throws IOException {
    Optional<JournalDirectory> journal = MountJournals.create(directory);
    Optional<Disk> disk = Optional.empty();
    if (journal.isPresent()) {
      parts.push(journal.get());
      parts.push(journal.get()::deleteIfEmpty);
      disk = Optional.of(journal.get().disk());
    }
    SandstoreClient client = cluster.run();
    parts.push(client);
    MountRoot root = MountRoot.find(client, path);
    if (nfs) {
      Optional<WriteBack.Storage> storage = disk.map(d -> WriteBack.Storage.of(Optional.of(d)));
      NfsMount mount =
          NfsMount.start(
              client.parts().host(),
              client,
              root,
              directory,
              false,
              nfsTcp,
              Optional.empty(),
              storage);
      parts.push(mount);
      parts.push(ActivitySocket.serve(MountPoint.of(directory).directory(), mount.meter()));
    } else {
      var options = new FuseMount.Options("sandstore", false, false, false, false);
      MountPoint point = MountPoint.of(directory);
      FuseMount mount = FuseMount.mountAsLocalUser(client, root, point, options, disk);
      parts.push(mount::closeAndFlush);
      parts.push(ActivitySocket.serve(point.directory(), mount.meter()));
    }
    Doors.show(client, "mount", directory, () -> 1);
  }

  private static boolean isLinux() {
    return SystemMounts.current() == SystemMounts.LINUX;
  }

  /** Does not access the mount, which may have no server. */
  public static boolean isMounted(Path directory) throws IOException {
    return SystemMounts.current().isMounted(directory)
        || (isLinux() && MountPoint.of(directory).mounted().isPresent());
  }

  /** Removes the mount of a process that was killed, if there is one. */
  public static void removeStale(Path directory) throws IOException {
    if (SystemMounts.current().isMounted(directory)) {
      SystemMounts.current().unmount(directory, true, true);
    } else if (isMounted(directory)) {
      MountPoint.of(directory).unmount(true, true);
    }
    ActivitySocket.deleteStale(directory);
  }

  private void closeOrReport() {
    try {
      close();
    } catch (IOException e) {
      Output.error(ErrorText.of(e));
    }
  }

  /** Unmounts, also while in use, and commits the journal. What fails to commit stays in it. */
  @Override
  public synchronized void close() throws IOException {
    if (!parts.isEmpty()) {
      try {
        parts.pop().close();
      } finally {
        close();
      }
    }
  }
}

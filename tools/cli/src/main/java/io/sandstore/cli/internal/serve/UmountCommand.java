package io.sandstore.cli.internal.serve;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.mount.MountPoint;
import io.sandstore.mount.internal.nfs.SystemMounts;
import io.sandstore.rpc.internal.ErrorText;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

@Command(
    description =
        "Unmount DIR. Files that were written and closed are already stored, so this does not "
            + "wait for the cluster, except to sync an NFS mount or one with --writeback. Also "
            + "removes a stale mount left by a killed process.")
public final class UmountCommand implements Callable<Integer> {

  @Parameters(paramLabel = "DIR", description = "mount point")
  String directory = "";

  @Option(
      names = {"-l", "--lazy"},
      description = "detach even if busy; programs can keep using their open files")
  boolean lazy;

  @Option(
      names = {"-f", "--force"},
      description = "unmount even if busy; pending calls fail with EIO")
  boolean force;

  @Override
  public Integer call() throws IOException, InterruptedException {
    MountPoint point = MountPoint.of(Path.of(directory));
    try {
      return unmount(point);
    } finally {
      MountJournals.warnAbout(point.directory());
      ActivitySocket.deleteStale(point.directory());
    }
  }

  private int unmount(MountPoint point) throws IOException, InterruptedException {
    SystemMounts system = SystemMounts.current();
    if (system.isMounted(point.directory())) {
      // NFS has no call that commits the journal, so this watches its file.
      Optional<JournalDirectory> journal =
          lazy || force ? Optional.empty() : MountJournals.inUse(point.directory());
      system.unmount(point.directory(), lazy, force);
      return journal.isEmpty() || MountJournals.awaitCommitted(journal.get()) ? 0 : 1;
    }
    if (system == SystemMounts.MACOS) {
      throw new IOException("no cluster is mounted on " + point.directory());
    }
    boolean synced = force || !writesBack(point.directory()) || sync(point.directory());
    point.unmount(lazy || force, force);
    return synced ? 0 : 1;
  }

  /** Looks for the background process, since asking the mount could wait for the cluster. */
  private static boolean writesBack(Path mountPoint) {
    List<String> marks = List.of("--kept", mountPoint.toString(), "--writeback");
    return ProcessHandle.allProcesses().anyMatch(process -> arguments(process).containsAll(marks));
  }

  /** {@link ProcessHandle#info} truncates a long command line. */
  private static List<String> arguments(ProcessHandle process) {
    try {
      byte[] line = Files.readAllBytes(Path.of("/proc/" + process.pid() + "/cmdline"));
      return List.of(new String(line, StandardCharsets.UTF_8).split("\0", -1));
    } catch (IOException e) {
      return List.of(); // It has exited.
    }
  }

  /** Prints a failure at once, because the mount reports a loss only once. */
  private static boolean sync(Path mountPoint) {
    try (FileChannel root = FileChannel.open(mountPoint)) {
      root.force(true);
      return true;
    } catch (AccessDeniedException e) {
      Output.error(
          "cannot sync "
              + mountPoint
              + " without read permission. The mount still commits its pending"
              + " changes, and logs any loss. To be sure, first sync a directory that you may read");
      return false;
    } catch (IOException e) {
      Output.error(
          "some recent changes are not in the cluster; see the mount's log: " + ErrorText.of(e));
      return false;
    }
  }
}

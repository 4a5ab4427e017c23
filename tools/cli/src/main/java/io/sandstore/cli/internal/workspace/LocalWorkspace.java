package io.sandstore.cli.internal.workspace;

import io.sandstore.cli.internal.output.Output;
import io.sandstore.cli.internal.serve.EmbeddedMount;
import io.sandstore.cli.internal.serve.MountJournals;
import io.sandstore.client.SandstoreClient;
import io.sandstore.devcluster.LocalCluster;
import io.sandstore.host.internal.Digests;
import io.sandstore.host.jvm.PrivateFiles;
import io.sandstore.host.jvm.StateDirectory;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import io.sandstore.workspaces.LocalState;
import io.sandstore.workspaces.WorkspaceNames;
import io.sandstore.workspaces.WorkspaceService;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * The files of a workspace on this machine: the agent's credentials, the mount point, and a lock
 * that is held while the workspace is mounted or being removed. Closing releases the lock. Not
 * thread-safe.
 */
public final class LocalWorkspace implements LocalState {

  private final String workspace;
  private final Path directory;
  private @Nullable FileChannel lock;

  private LocalWorkspace(String workspace, Path directory) {
    this.workspace = workspace;
    this.directory = directory;
  }

  /** Returns a service that includes this machine's files, and warns on standard error. */
  public static WorkspaceService service(SandstoreClient client) {
    return new WorkspaceService(client, workspace -> of(client, workspace), Output::warn);
  }

  /** Creates nothing. Only an agent's workspace ever has local files. */
  static LocalWorkspace of(SandstoreClient client, String workspace) throws IOException {
    String name = WorkspaceNames.nameAt(workspace).orElse(".none");
    return new LocalWorkspace(workspace, clusterDirectory(client).resolve(name));
  }

  /** Returns the directory for all workspaces of the client's cluster. */
  static Path clusterDirectory(SandstoreClient client) throws IOException {
    if (client.clusterId().isEmpty()) {
      var _ = client.stat("/");
    }
    String cluster = HexFormat.of().formatHex(Digests.sha256(client.clusterId()), 0, 4);
    // The mount table and the journals have real paths.
    return StateDirectory.resolve("workspaces")
        .toFile()
        .getCanonicalFile()
        .toPath()
        .resolve(cluster);
  }

  /** Differs for a later workspace of this name, because an old agent would reload its token. */
  Path certificates(int uid) {
    return directory.resolve("certs-" + Integer.toUnsignedString(uid));
  }

  Path mountPoint() {
    return directory.resolve("mnt");
  }

  boolean exists() {
    return Files.exists(directory);
  }

  void create() throws IOException {
    PrivateFiles.createDirectory(directory);
  }

  /** Takes the lock unless another process has it, and removes the mount of a killed one. */
  boolean tryLock() throws IOException {
    Path file = directory.resolve("lock");
    FileChannel channel = PrivateFiles.open(file);
    try {
      // A cleanup deletes the file before it releases the lock.
      if (channel.tryLock() != null && Files.exists(file)) {
        lock = channel;
        EmbeddedMount.removeStale(mountPoint());
        return true;
      }
    } catch (OverlappingFileLockException _) {
      // Another request of the console has it.
    }
    channel.close();
    return false;
  }

  @Override
  public void lockIfPresent() throws IOException {
    if (exists() && !tryLock()) {
      throw new PosixException(
          Errno.EAGAIN,
          "workspace %s is in use, in %s: wait for its command to exit, or stop it"
              .formatted(WorkspaceNames.argument(workspace), mountPoint()));
    }
  }

  /** Returns true if the workspace is mounted by a command that is running or was killed. */
  boolean isMounted() throws IOException {
    return exists() && EmbeddedMount.isMounted(mountPoint());
  }

  @Override
  public boolean hasPending() throws IOException {
    return MountJournals.hasPending(mountPoint());
  }

  @Override
  public void requireNothingPending() throws IOException {
    if (hasPending()) {
      throw new PosixException(
          Errno.EAGAIN,
          "some changes to %s are only on this machine: run 'sandstore workspace review %s', which commits them or shows where they are"
              .formatted(workspace, WorkspaceNames.argument(workspace)));
    }
  }

  @Override
  public boolean dropPending() throws IOException {
    return MountJournals.drop(mountPoint());
  }

  @Override
  public boolean delete() throws IOException {
    if (lock == null) {
      return false;
    }
    Files.deleteIfExists(mountPoint()); // Fails if anything is mounted, which wipe would enter.
    LocalCluster.wipe(directory);
    return true;
  }

  @Override
  public void close() throws IOException {
    if (lock != null) {
      lock.close();
      lock = null;
    }
  }
}

package io.sandstore.csi;

import io.grpc.Status.Code;
import io.sandstore.client.AttributeChange;
import io.sandstore.client.FileStat;
import io.sandstore.client.Quotas;
import io.sandstore.client.SandstoreClient;
import io.sandstore.client.Workspaces;
import io.sandstore.client.internal.tree.Protection;
import io.sandstore.client.internal.tree.TreeDelete;
import io.sandstore.rpc.internal.Attempts;
import io.sandstore.tree.internal.ClusterPaths;
import io.sandstore.wire.Errno;
import io.sandstore.wire.FileSystemStats;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and deletes the directories of volumes and snapshots. All state is in the cluster, and
 * repeating an interrupted operation completes it. A directory is a volume only once it has its own
 * byte quota. Thread-safe for distinct paths.
 */
final class VolumeStore {
  static final long DEFAULT_BYTES = 1L << 30;

  private static final Logger LOG = LoggerFactory.getLogger(VolumeStore.class);
  private static final Duration GROUP_WAIT = Duration.ofSeconds(5);

  private record GroupChange(String path, VolumeGroup group) {}

  private final SandstoreClient client;
  private final Layout layout;
  private final Quotas quotas;
  private final Workspaces workspaces;
  private final Map<GroupChange, Thread> groupChanges = new ConcurrentHashMap<>();

  VolumeStore(SandstoreClient client, Layout layout) {
    this.client = client;
    this.layout = layout;
    this.quotas = new Quotas(client);
    this.workspaces = new Workspaces(client);
  }

  /** Returns the quota of a volume; fails if the volume is missing or has none. */
  Quotas.Quota require(String path) throws IOException {
    FileStat directory =
        directory(path)
            .orElseThrow(() -> Errors.of(Code.NOT_FOUND, "volume %s does not exist", path));
    return ownQuota(path, directory)
        .orElseThrow(
            () ->
                Errors.of(
                    Code.FAILED_PRECONDITION,
                    "volume %s has no byte quota: set one with 'sandstore quota set'",
                    path));
  }

  /** Fails unless the path and all above it are directories, and not links to them. */
  void requireDataset(String path) throws IOException {
    String parent = ClusterPaths.parent(path);
    if (!parent.isEmpty()) {
      requireDataset(parent);
    }
    if (!exists(path)) {
      throw Errors.of(Code.NOT_FOUND, "directory %s does not exist", Errors.quote(path));
    }
  }

  FileSystemStats statfs(String path) throws IOException {
    return quotas.statfs(path);
  }

  /** Never keeps a pod from starting: a large volume's change continues in the background. */
  void setGroup(String path, VolumeGroup group) throws InterruptedIOException {
    Thread walk =
        groupChanges.computeIfAbsent(
            new GroupChange(path, group), change -> Thread.startVirtualThread(() -> run(change)));
    try {
      if (!walk.join(GROUP_WAIT)) {
        LOG.info("still giving {} to group {}", path, group.gid());
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while changing the group of " + path);
    }
  }

  private void run(GroupChange change) {
    try {
      change.group.apply(client, change.path);
    } catch (IOException e) {
      LOG.warn("cannot give {} to group {}: {}", change.path, change.group.gid(), e.getMessage());
    } finally {
      groupChanges.remove(change);
    }
  }

  /** Returns the source, time and size of a snapshot or a cloned volume. */
  Optional<Workspaces.Origin> origin(String path) throws IOException {
    return directory(path).isEmpty() ? Optional.empty() : workspaces.origin(path);
  }

  boolean exists(String path) throws IOException {
    return directory(path).isPresent();
  }

  /**
   * Creates an empty volume or a clone. An existing volume retains its quota, which is returned.
   */
  Quotas.Quota create(String path, Optional<String> source, long bytes, long files)
      throws IOException {
    createDirectory(path, source);
    if (ownQuota(path, client.lstat(path)).isEmpty()) {
      quotas.setForDirectory(path, bytes, files);
    }
    return require(path);
  }

  /** Creates a directory atomically; fails with ALREADY_EXISTS if it has another source. */
  void createDirectory(String path, Optional<String> source) throws IOException {
    if (exists(path)) {
      if (!workspaces.origin(path).map(Workspaces.Origin::source).equals(source)) {
        throw Errors.of(Code.ALREADY_EXISTS, "%s exists with a different source", path);
      }
    } else {
      createParent(path);
      if (source.isPresent()) {
        workspaces.clone(source.get(), path);
      } else {
        client.mkdir(path, 0777); // Pods run as any user; the parent excludes the cluster's users.
      }
      LOG.info("created {}", path);
    }
    if (source.isPresent()) {
      copyMode(source.get(), path);
    }
  }

  /**
   * Gives an unfinished clone its source's mode. The cluster makes a clone private when it leaves a
   * private directory, but its new parent is as private, and pods need the mode.
   */
  private void copyMode(String source, String path) throws IOException {
    FileStat clone = client.lstat(path);
    int mode = directory(source).orElse(clone).mode();
    if (clone.mode() != mode && clone.mode() == (mode & ~077) && ownQuota(path, clone).isEmpty()) {
      client.setattr(path, AttributeChange.NONE.withMode(mode));
    }
  }

  void resize(String path, long bytes) throws IOException {
    quotas.setForDirectory(path, bytes, require(path).filesMax());
  }

  /** Deletes a directory if it exists. A partly deleted one cannot be published or cloned. */
  void delete(String path) throws IOException {
    delete(path, new Protection(client));
  }

  private void delete(String path, Protection protection) throws IOException {
    String trash = layout.trash(path);
    purge(trash, protection);
    if (!exists(path)) {
      return;
    }
    var _ = new TreeDelete(client, protection).check(path);
    createParent(trash);
    client.rename(path, trash, true);
    purge(trash, protection);
    LOG.info("deleted {}", path);
  }

  /** Takes no snapshot, because the pod has asked for a volume that ends with it. */
  void deleteEphemeral(String path) throws IOException {
    delete(path, Protection.none(client));
  }

  private void purge(String trash, Protection protection) throws IOException {
    if (exists(trash)) {
      new TreeDelete(client, protection).remove(trash);
      protection.undos().forEach(undo -> LOG.info("to undo the deletion: {}", undo.command()));
    }
  }

  private void createParent(String path) throws IOException {
    String parent = ClusterPaths.parent(path);
    if (parent.length() < layout.root().length()) {
      client.mkdirs(parent);
      return;
    }
    Optional<FileStat> existing = directory(parent);
    if (existing.isEmpty()) {
      createParent(parent);
      client.mkdirs(parent);
    }
    // Also if an administrator created it for a static volume.
    if (existing.isEmpty() || existing.get().mode() != 0700) {
      client.setattr(parent, AttributeChange.NONE.withMode(0700));
    }
  }

  private Optional<Quotas.Quota> ownQuota(String path, FileStat directory) throws IOException {
    return quotas.at(path).stream()
        .filter(
            quota -> quota.directory() == directory.inode() && quota.bytesMax() != Quotas.UNLIMITED)
        .findFirst();
  }

  private Optional<FileStat> directory(String path) throws IOException {
    Optional<FileStat> stat = Attempts.get(() -> client.lstat(path), Errno.ENOENT);
    if (stat.isPresent() && !stat.get().isDirectory()) {
      throw Errors.of(Code.FAILED_PRECONDITION, "%s is not a directory", path);
    }
    return stat;
  }
}

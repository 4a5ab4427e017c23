package io.sandstore.csi;

import io.grpc.Status.Code;
import io.sandstore.host.internal.MountEntry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The bind mounts in the kubelet's directories. After the machine's mount was lost, a background
 * thread binds them to the new one, so that a restarted container has its volumes. Thread-safe.
 */
final class Targets implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Targets.class);
  private static final long REPAIR_EVERY_MILLIS = 1000;

  private final Path mount;
  private final Pattern ownDriver;
  private final Thread repairer =
      Thread.ofPlatform().daemon().name("target-repairer").unstarted(this::keepRepairing);

  Targets(Path mount, String driverName) {
    this.mount = mount;
    this.ownDriver = Pattern.compile("\"driverName\":\\s*\"" + Pattern.quote(driverName) + "\"");
  }

  void start() {
    repairer.start();
  }

  /** Returns the machine's mount of the cluster. */
  Optional<MountEntry> shared() throws IOException {
    return MountEntry.at(mount).filter(entry -> entry.isSandstore() && entry.root().equals("/"));
  }

  /** Mounts a directory of the cluster in place of whatever volume is at the target. */
  void bind(String path, Path target, MountOptions options) throws IOException {
    try (BindMounts.Tree tree = open(path, options)) {
      synchronized (this) {
        detach(target);
        Files.createDirectories(target);
        tree.attach(target);
      }
    }
  }

  synchronized void detach(Path target) throws IOException {
    for (var top = MountEntry.at(target); top.isPresent(); top = MountEntry.at(target)) {
      if (!top.get().isSandstore() || top.get().root().equals("/")) {
        throw Errors.of(Code.FAILED_PRECONDITION, "the mount on %s is not a volume", target);
      }
      BindMounts.detach(target);
    }
  }

  /** May wait for the cluster, so it is called without the lock. */
  private BindMounts.Tree open(String path, MountOptions options) throws IOException {
    MountEntry shared = shared().orElseThrow(() -> new IOException(mount + " is not mounted"));
    return BindMounts.open(Path.of(shared.point(), path), options);
  }

  private void keepRepairing() {
    try {
      while (true) {
        try {
          repairAll();
        } catch (IOException | RuntimeException e) {
          LOG.warn("cannot look for disconnected volumes: {}", e.toString());
        }
        Thread.sleep(REPAIR_EVERY_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void repairAll() throws IOException {
    List<MountEntry> all = MountEntry.all();
    Optional<String> current = shared().map(MountEntry::device);
    for (MountEntry entry : all) {
      boolean stale = current.isPresent() && !current.get().equals(entry.device());
      if (stale && entry.isSandstore() && isOwnTarget(Path.of(entry.point()))) {
        try {
          detachSubPaths(entry.device());
          rebind(entry);
        } catch (IOException e) {
          LOG.warn("cannot reconnect {}, will retry: {}", entry.point(), e.getMessage());
        }
      }
    }
  }

  /** Another release's driver may run on this machine. The kubelet records whose a target is. */
  private boolean isOwnTarget(Path target) throws IOException {
    Path record = target.resolveSibling("vol_data.json");
    return Files.isRegularFile(record) && ownDriver.matcher(Files.readString(record)).find();
  }

  /** The kubelet mounts a missing subPath again when it starts the container. */
  private synchronized void detachSubPaths(String device) throws IOException {
    for (MountEntry entry : MountEntry.all()) {
      if (entry.device().equals(device) && entry.point().contains("/volume-subpaths/")) {
        BindMounts.detach(Path.of(entry.point()));
      }
    }
  }

  private void rebind(MountEntry stale) throws IOException {
    Path target = Path.of(stale.point());
    try (BindMounts.Tree tree = open(stale.root(), MountOptions.of(stale.options()))) {
      synchronized (this) {
        if (MountEntry.at(target).equals(Optional.of(stale))) { // It may have been unpublished.
          detach(target);
          tree.attach(target);
          LOG.info("reconnected {} at {}", stale.root(), target);
        }
      }
    }
  }

  @Override
  public void close() {
    repairer.interrupt();
  }
}

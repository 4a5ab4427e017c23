package io.sandstore.node.internal.disk;

import io.sandstore.config.DiskSetting;
import io.sandstore.host.Deadline;
import io.sandstore.host.Disk;
import io.sandstore.host.Failures;
import io.sandstore.host.Host;
import io.sandstore.replication.BlockDisks;
import io.sandstore.replication.BlockPlane;
import io.sandstore.replication.Format;
import io.sandstore.rpc.PosixException;
import io.sandstore.rpc.internal.Waits;
import io.sandstore.text.internal.Text;
import io.sandstore.wire.ChangeDisk;
import io.sandstore.wire.DiskRecord;
import io.sandstore.wire.DiskStatus;
import io.sandstore.wire.DiskStatus.State;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Adds and drains the disks of a running node. A change is durable when it returns. Thread-safe.
 */
public final class DiskCommands {

  private final Host host;
  private final NodeDisks disks;
  private final DiskRegistry registry;

  /** Lets one command run at a time. */
  private final AtomicBoolean busy = new AtomicBoolean();

  /**
   * The blocks that are recorded on this node.
   *
   * @param complete true if none of them is missing
   */
  public record Holdings(long bytes, boolean complete) {}

  DiskCommands(Host host, NodeDisks disks) {
    this.host = host;
    this.disks = disks;
    this.registry = disks.registry;
  }

  /**
   * Executes a request for this node.
   *
   * @throws PosixException EINVAL for an unsuitable directory, ENOENT for an unknown disk, EPERM if
   *     blocks could be lost, ENOSPC if they would not fit, EOPNOTSUPP if a first disk would
   *     prevent a rollback
   */
  public void execute(ChangeDisk request, Holdings held, int featureLevel, Deadline deadline)
      throws IOException {
    if (!busy.compareAndSet(false, true)) {
      throw new PosixException(Errno.EAGAIN, "another change of this node's disks is in progress");
    }
    // On its own thread, since the directory may hang. The caller then times out and tries again.
    CompletableFuture<Boolean> done = new CompletableFuture<>();
    host.threads()
        .startDedicated(
            "change a disk",
            () -> {
              try {
                try {
                  apply(request, held, featureLevel);
                } finally {
                  busy.set(false);
                }
                done.complete(true);
              } catch (PosixException | RuntimeException | Error e) {
                done.completeExceptionally(e);
              }
            });
    Waits.join(host.clock(), done, deadline.left());
  }

  private void apply(ChangeDisk request, Holdings held, int featureLevel) throws PosixException {
    String verb = request.getAction() == ChangeDisk.Action.ADD ? "add" : "drain";
    String failed =
        "cannot %s disk %s of %s: ".formatted(verb, request.getDisk(), request.getNode());
    try {
      switch (request.getAction()) {
        case ADD -> add(DiskSetting.of(request.getDisk()), request.getForce(), featureLevel);
        case DRAIN -> drain(request.getDisk(), request.getForce(), held);
        default -> throw new PosixException(Errno.EPROTO, "this release has no such action");
      }
    } catch (PosixException e) {
      throw new PosixException(e.errno(), failed + e.getMessage());
    } catch (IOException | IllegalArgumentException e) {
      throw new PosixException(Errno.EINVAL, failed + Failures.describe(e));
    }
  }

  private void add(DiskSetting given, boolean replaces, int featureLevel) throws IOException {
    DiskSetting setting =
        given.path().equals(DiskSetting.DATA) ? given.at(registry.dataPath()) : given;
    String path = setting.path();
    if (!path.startsWith("/")) {
      throw new PosixException(Errno.EINVAL, "give its absolute path on the node's machine");
    }
    setting.requireValidBeside(registry.dataPath());
    if (path.equals(registry.dataPath())) {
      disks.prepare();
      disks.watch();
      change(() -> reactivated(registry.data(), setting));
      return;
    }
    if (disks.status().size() < 2 && !Format.IDENTITY_V3.isAllowedAt(featureLevel)) {
      throw new PosixException(
          Errno.EOPNOTSUPP,
          "the previous release cannot use it: give up rollback first, with 'sandstore finalize'");
    }
    requireRoomFor(setting);
    admit(setting, replaces);
  }

  private void requireRoomFor(DiskSetting setting) throws PosixException {
    disks.lock.lock();
    try {
      List<DiskRecord> others =
          registry.disks().stream()
              .filter(disk -> !disk.getDrained() && !disk.getPath().equals(setting.path()))
              .toList();
      others.forEach(other -> setting.requireApartFrom(other.getPath()));
      if (others.size() >= DiskSetting.DISKS_MAX) {
        throw new PosixException(
            Errno.EINVAL, "a node has at most " + DiskSetting.DISKS_MAX + " disks");
      }
    } finally {
      disks.lock.unlock();
    }
  }

  private void admit(DiskSetting setting, boolean replaces) throws IOException {
    Disk disk = disks.open(setting.path());
    Optional<DiskLabel> label = DiskLabel.find(disk, "");
    if (label.isEmpty()) {
      NodeDisks.requireBlank(disk);
    } else {
      label.get().requireOwner(disks.owner());
    }
    disks.prepare();
    disks.watch();
    disks.step();
    Optional<DiskRecord> replaced =
        label.isEmpty() ? replaced(setting.path(), replaces) : Optional.empty();
    if (label.isEmpty()) {
      disks.requireMounted(setting.path());
    }
    DiskSetting entry =
        setting.diskClass().isEmpty() && replaced.isPresent()
            ? new DiskSetting(
                replaced.get().getDiskClass(), setting.path(), setting.capacityBytes())
            : setting;
    disks.admit(
        disk,
        label.isPresent() ? label.get() : disks.label(disk),
        setting.path(),
        record -> {
          replaced.ifPresent(old -> registry.forget(old.getId()));
          return reactivated(record, entry);
        });
  }

  /** Returns the disk that an empty directory is about to replace. */
  private Optional<DiskRecord> replaced(String path, boolean allowed) throws PosixException {
    disks.lock.lock();
    try {
      Optional<DiskRecord> old = registry.byPath(path);
      if (old.filter(disk -> !disk.getDrained()).isPresent() && !allowed) {
        throw new PosixException(
            Errno.EPERM,
            "the directory is empty, but a disk with blocks belongs there: mount that, or pass --replace if this is a new disk");
      }
      return old;
    } finally {
      disks.lock.unlock();
    }
  }

  /** Keeps the class and size unless the command gives them. */
  private static DiskRecord reactivated(DiskRecord disk, DiskSetting setting) {
    return disk.toBuilder()
        .clearDraining()
        .clearDrained()
        .clearFailure()
        .setDiskClass(setting.diskClass().isEmpty() ? disk.getDiskClass() : setting.diskClass())
        .setCapacityBytes(
            setting.capacityBytes() == 0 ? disk.getCapacityBytes() : setting.capacityBytes())
        .build();
  }

  private void drain(String name, boolean force, Holdings held) throws IOException {
    String path = name.startsWith("/") ? DiskSetting.absolute(name) : name;
    if (disks.status().isEmpty()
        && (name.equals(BlockDisks.DATA) || path.equals(registry.dataPath()))) {
      throw lastDisk();
    }
    List<DiskStatus> all = disks.status();
    DiskStatus disk =
        all.stream()
            .filter(each -> !each.getId().isEmpty())
            .filter(each -> each.getId().equals(name) || each.getPath().equals(path))
            .min(Comparator.comparing(each -> each.getState() == State.ACTIVE))
            .orElseThrow(
                () ->
                    new PosixException(
                        Errno.ENOENT, "there is no such disk: see 'sandstore disk list'"));
    switch (disk.getState()) {
      case ACTIVE -> {
        requireSpaceWithout(disk, all, held.bytes());
        change(() -> record(disk).setDraining(true).build());
      }
      case DRAINING, DRAINED -> {}
      default -> {
        if (!force && !held.complete()) {
          throw new PosixException(
              Errno.EPERM,
              "the node lacks blocks that may be on it: wait for their repair or mount the disk, or pass --force to give them up");
        }
        change(() -> record(disk).setDraining(true).setDrained(true).build());
      }
    }
  }

  private static PosixException lastDisk() {
    return new PosixException(
        Errno.EPERM, "the node has no other disk: add one, or use 'sandstore node drain'");
  }

  /** Either figure can be too high: a disk has other files, and a codec shrinks the blocks. */
  private void requireSpaceWithout(DiskStatus disk, List<DiskStatus> all, long heldBytes)
      throws PosixException {
    List<DiskStatus> others =
        all.stream()
            .filter(
                other -> other.getState() == State.ACTIVE && !other.getId().equals(disk.getId()))
            .toList();
    if (others.isEmpty()) {
      throw lastDisk();
    }
    BlockPlane.Capacity rest = BlockDisks.capacity(others, others);
    long used = disk.getTotalBytes() - disk.getFreeBytes();
    long usable = rest.totalBytes() - rest.freeBytes() + rest.availableBytes();
    if (used > rest.availableBytes() && heldBytes > usable) {
      throw new PosixException(
          Errno.ENOSPC,
          "it has %s in use, but the node's other disks have space for %s: add a disk first"
              .formatted(Text.bytes(used), Text.bytes(rest.availableBytes())));
    }
  }

  private DiskRecord.Builder record(DiskStatus disk) {
    return (disk.getId().equals(BlockDisks.DATA)
            ? registry.data()
            : registry.byId(disk.getId()).orElseThrow())
        .toBuilder();
  }

  /** Saves a record, and then applies it to the disk. */
  private void change(Supplier<DiskRecord> changed) throws IOException {
    disks.lock.lock();
    try {
      DiskRecord record = changed.get();
      DiskRecord before = registry.byId(record.getId()).orElse(registry.data());
      registry.put(record);
      try {
        disks.save();
      } catch (IOException e) {
        registry.put(before);
        throw e;
      }
      disks
          .usable(record.getId())
          .ifPresent(disk -> disk.assign(record.getDiskClass(), record.getDraining()));
      disks.publish();
    } finally {
      disks.lock.unlock();
    }
  }
}

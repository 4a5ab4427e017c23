package io.sandstore.mount;

import io.sandstore.client.LockHolder;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Locks of fcntl(2), which belong to a process and not to what it has open: for each process and
 * file there is a handle in the cluster that has them, until the process closes the file.
 */
final class RangeLocks {

  private record Holder(SandFile file, long through) {}

  private record Owner(long inode, long process) {}

  private final SandstoreClient client;
  private final Map<Owner, Holder> holders = new ConcurrentHashMap<>();

  RangeLocks(SandstoreClient client) {
    this.client = client;
  }

  /**
   * Returns the handle for an owner's locks, and opens it if there is none.
   *
   * @param process as the kernel names it
   */
  SandFile holder(OpenFile file, long process) throws IOException {
    Owner owner = new Owner(file.inode(), process);
    long through = file.file().id();
    Holder same = holders.get(owner);
    if (same != null && same.equals(new Holder(same.file, through))) {
      return same.file;
    }
    // The kernel reuses an OFD's owner ID, even before it has reported the release of the last one.
    Holder known = holders.computeIfPresent(owner, (_, was) -> new Holder(was.file, through));
    if (known != null) {
      Marks.set(known.file, Marks.RANGE_LOCKS, through, owner.process);
      return known.file;
    }
    SandFile opened = open(file);
    Marks.set(opened, Marks.RANGE_LOCKS, through, owner.process);
    opened.waitForLocksAs(owner.process);
    Holder first = holders.putIfAbsent(owner, new Holder(opened, through));
    if (first != null) {
      opened.close();
    }
    return first == null ? opened : first.file;
  }

  /** The kernel has checked the access mode. A later lock may come through another descriptor. */
  private SandFile open(OpenFile file) throws IOException {
    try {
      return client.open(file.inode(), EnumSet.of(OpenFlag.O_RDWR));
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES && e.errno() != Errno.EROFS && e.errno() != Errno.EPERM) {
        throw e;
      }
      return file.file().duplicate();
    }
  }

  static boolean isHolder(SandFile file) {
    return Marks.kind(file) == Marks.RANGE_LOCKS;
  }

  void inherit(SandFile holder) throws IOException {
    holder.waitForLocksAs(holder.markedValue());
    Holder other =
        holders.put(
            new Owner(holder.inode(), holder.markedValue()),
            new Holder(holder, Marks.detail(holder)));
    if (other != null) {
      other.file.close(); // opened at the same time, and never used
    }
  }

  /**
   * Returns the handles that were last used through an open file. After its last descriptor was
   * closed these have its OFD locks: the kernel reports only processes when a descriptor is closed.
   */
  List<SandFile> lockedThrough(long handle, boolean remove) {
    List<SandFile> found = new ArrayList<>();
    holders.forEach(
        (owner, holder) -> {
          if (holder.through == handle && (!remove || holders.remove(owner, holder))) {
            found.add(holder.file);
          }
        });
    return found;
  }

  List<SandFile> holdersOf(long inode) {
    return holders.values().stream()
        .map(Holder::file)
        .filter(file -> file.inode() == inode)
        .toList();
  }

  @Nullable SandFile find(long inode, long process) {
    Holder holder = holders.get(new Owner(inode, process));
    return holder == null ? null : holder.file;
  }

  /** The caller must close the result. */
  @Nullable SandFile remove(long inode, long process) {
    Holder holder = holders.remove(new Owner(inode, process));
    return holder == null ? null : holder.file;
  }

  /** A lock of somebody else's that is in the way. */
  Optional<LockHolder> inTheWay(OpenFile asks, long process, LockRange range, boolean shared)
      throws IOException {
    Holder own = holders.get(new Owner(asks.inode(), process));
    SandFile holder = own == null || own.file.hasFailed() ? asks.file() : own.file;
    return holder.locks(range.start(), range.length()).stream()
        .filter(lock -> !lock.own() && !lock.waiting() && !lock.whole())
        .filter(lock -> !(shared && lock.shared()))
        .findFirst();
  }

  void closeAll() {
    for (Holder holder : holders.values()) {
      try {
        holder.file.close();
      } catch (IOException e) {
        // They end with the session.
      }
    }
  }
}

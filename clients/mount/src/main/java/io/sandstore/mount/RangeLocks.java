package io.sandstore.mount;

import io.sandstore.client.LockHolder;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Locks of fcntl(2), which belong to a process and not to what it has open: for each process and
 * file there is a handle in the cluster that has them, until the process closes the file.
 */
final class RangeLocks {

  /** Marks a handle that has a process's locks; with the process. */
  private static final long LOCKS = 3;

  /** Above these bits, the mark has the open file through which the last lock was requested. */
  private static final int KIND_BITS = 8;

  private record Holder(SandFile file, long through) {}

  private record Owner(long inode, long process) {}

  private final SandstoreClient client;
  private final Map<Owner, Holder> holders = new ConcurrentHashMap<>();

  RangeLocks(SandstoreClient client) {
    this.client = client;
  }

  /**
   * @param process as the kernel names it
   * @param last offset of the last byte, or the highest there is
   * @return false if somebody else has it
   */
  boolean lock(OpenFile through, long process, long start, long last, boolean shared, boolean wait)
      throws IOException {
    SandFile holder = holder(new Owner(through.inode(), process), through.file().id());
    return holder.lock(start, length(start, last), shared, wait ? SandFile.FOREVER : Duration.ZERO);
  }

  private SandFile holder(Owner owner, long through) throws IOException {
    // The kernel reuses an OFD's owner ID, even before it has reported the release of the last one.
    Holder known = holders.computeIfPresent(owner, (_, was) -> new Holder(was.file, through));
    if (known != null) {
      known.file.mark(LOCKS | through << KIND_BITS, owner.process);
      return known.file;
    }
    // The kernel has looked whether the program may: here it is asked for nobody.
    SandFile opened = client.open(owner.inode, EnumSet.of(OpenFlag.O_RDWR));
    opened.mark(LOCKS | through << KIND_BITS, owner.process);
    opened.waitForLocksAs(owner.process);
    Holder first = holders.putIfAbsent(owner, new Holder(opened, through));
    if (first != null) {
      opened.close();
    }
    return first == null ? opened : first.file;
  }

  static boolean isHolder(SandFile file) {
    return (file.markedKind() & ((1 << KIND_BITS) - 1)) == LOCKS;
  }

  void inherit(SandFile holder) throws IOException {
    holder.waitForLocksAs(holder.markedValue());
    Holder other =
        holders.put(
            new Owner(holder.inode(), holder.markedValue()),
            new Holder(holder, holder.markedKind() >>> KIND_BITS));
    if (other != null) {
      other.file.close(); // opened at the same time, and never used
    }
  }

  /**
   * Releases the locks that an open file still has after its last descriptor was closed. These are
   * its OFD locks: the kernel reports only processes when a descriptor is closed.
   */
  void releaseOpenFile(long handle) throws IOException {
    for (Map.Entry<Owner, Holder> holder : Map.copyOf(holders).entrySet()) {
      if (holder.getValue().through == handle
          && holders.remove(holder.getKey(), holder.getValue())) {
        holder.getValue().file.close();
      }
    }
  }

  void unlock(long inode, long process, long start, long last) throws IOException {
    Holder holder = holders.get(new Owner(inode, process));
    if (holder != null) {
      holder.file.unlock(start, length(start, last));
    }
  }

  /** A process closed the file: all its locks of it go, as POSIX has it. */
  void release(long inode, long process) throws IOException {
    Holder holder = holders.remove(new Owner(inode, process));
    if (holder != null) {
      holder.file.close();
    }
  }

  /**
   * Refuses what is done under a lock that was lost.
   *
   * @throws io.sandstore.rpc.PosixException ESTALE
   */
  void check(long inode, long process) throws IOException {
    Holder holder = holders.isEmpty() ? null : holders.get(new Owner(inode, process));
    if (holder != null) {
      holder.file.checkLocks();
    }
  }

  /** A lock of somebody else's that is in the way. */
  Optional<LockHolder> inTheWay(OpenFile asks, long process, long start, long last, boolean shared)
      throws IOException {
    Holder own = holders.get(new Owner(asks.inode(), process));
    SandFile holder = own == null ? asks.file() : own.file;
    return holder.locks(start, length(start, last)).stream()
        .filter(lock -> !lock.own() && !lock.waiting() && !lock.whole())
        .filter(lock -> !(shared && lock.shared()))
        .findFirst();
  }

  private static long length(long start, long last) {
    return last == Long.MAX_VALUE ? 0 : last - start + 1;
  }

  void closeAll() {
    for (Owner owner : holders.keySet()) {
      try {
        release(owner.inode, owner.process);
      } catch (IOException e) {
        // They end with the session.
      }
    }
  }
}

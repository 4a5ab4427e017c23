package io.sandstore.mount.internal.nfs;

import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.concurrent.Semaphore;

/**
 * The files that are in use, by inode. It flushes and closes idle ones, and the least recently used
 * when it is full. Thread-safe.
 */
final class FileTable {

  /** Exceeded by at most the number of calls in flight. */
  static final int FILES_MAX = 1024;

  static final Duration FLUSH_AFTER = Duration.ofMillis(500);

  private static final Duration CLOSE_AFTER = Duration.ofSeconds(10);
  private static final int GATHERED_BYTES_MAX = 32 << 20;

  interface Use<T> {
    T apply(ActiveFile file) throws IOException;
  }

  private final SandstoreClient caller;
  private final Owners owners;
  private final InodeCache inodes;
  private final OpenFiles files;
  private final WriteVerifier verifier;
  private final Semaphore gatherMemory = new Semaphore(GATHERED_BYTES_MAX);

  /** The least recently used is first. Guarded by this. */
  private final SequencedMap<Long, ActiveFile> active = new LinkedHashMap<>();

  FileTable(
      SandstoreClient caller,
      Owners owners,
      InodeCache inodes,
      OpenFiles files,
      WriteVerifier verifier) {
    this.caller = caller;
    this.owners = owners;
    this.inodes = inodes;
    this.files = files;
    this.verifier = verifier;
  }

  /** Runs a call on a file, which stays in the table meanwhile. */
  <T> T use(long inode, Use<T> use) throws IOException {
    ActiveFile file = pin(inode);
    try {
      evictExcess();
      return use.apply(file);
    } finally {
      file.touch(inodes.clock().nanos());
      file.unpin();
    }
  }

  /** Keeps the handle of a new file for the writes that usually follow. */
  void adopt(SandFile created) {
    ActiveFile file = pin(created.inode());
    file.adopt(register(created));
    file.unpin();
    evictExcess();
  }

  /** Returns a file if it is in the table. Does not count as a use. */
  synchronized Optional<ActiveFile> find(long inode) {
    return Optional.ofNullable(active.get(inode));
  }

  /** Flushes the files that were idle for half a second, and closes those idle for ten. */
  void sweep() {
    snapshot()
        .forEach(
            (inode, file) -> {
              long idleNanos = inodes.clock().nanos() - file.lastUsedNanos();
              if (idleNanos >= CLOSE_AFTER.toNanos()) {
                retire(inode, file);
              } else if (idleNanos >= FLUSH_AFTER.toNanos() && file.isUncommitted()) {
                file.flush();
              }
            });
  }

  void closeAll() {
    snapshot().forEach(this::retire);
  }

  private synchronized Map<Long, ActiveFile> snapshot() {
    return new LinkedHashMap<>(active);
  }

  private synchronized ActiveFile pin(long inode) {
    ActiveFile file = active.get(inode);
    if (file == null) {
      WriteGatherer gatherer = new WriteGatherer(gatherMemory);
      file = new ActiveFile(access -> open(inode, access), files, verifier, gatherer);
    }
    active.putLast(inode, file);
    file.touch(inodes.clock().nanos());
    file.pin();
    return file;
  }

  private void evictExcess() {
    for (var oldest = excess(); oldest.isPresent(); oldest = excess()) {
      retire(oldest.get().getKey(), oldest.get().getValue());
    }
  }

  private synchronized Optional<Map.Entry<Long, ActiveFile>> excess() {
    return active.size() <= FILES_MAX
        ? Optional.empty()
        : active.entrySet().stream().filter(entry -> !entry.getValue().isPinned()).findFirst();
  }

  /** Removes a file only after its flush, so that a concurrent COMMIT waits for that. */
  private void retire(long inode, ActiveFile file) {
    file.closeIfUnused();
    synchronized (this) {
      if (!file.isPinned() && !file.isOpen()) {
        active.remove(inode, file);
      }
    }
  }

  private OpenFile open(long inode, OpenFlag access) throws IOException {
    try {
      return register(caller.open(inode, EnumSet.of(access)));
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      // The program may have opened it before it got this mode, as git does with 0444.
      return register(caller.openAsOwner(inode, owners.cluster().uid(), EnumSet.of(access)));
    }
  }

  private OpenFile register(SandFile file) {
    inodes.cacheSmallReads(file);
    OpenFile open =
        new OpenFile(
            file,
            caller,
            (_, _) -> {
              throw new IllegalStateException("NFS has no appends");
            });
    files.add(open);
    return open;
  }
}

package io.sandstore.mount.internal.nfs;

import io.sandstore.client.InodeCache;
import io.sandstore.client.OpenFlag;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.Owners;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * The files that are in use, by inode. It closes idle ones, and the least recently used when it is
 * full. Thread-safe.
 */
final class FileTable {

  /** Exceeded by at most the number of calls in flight. */
  static final int FILES_MAX = 1024;

  static final Duration SWEEP_INTERVAL = Duration.ofSeconds(1);

  private static final Duration CLOSE_AFTER = Duration.ofSeconds(10);

  interface Use {
    void apply(ActiveFile file) throws IOException;
  }

  private final SandstoreClient caller;
  private final Owners owners;
  private final InodeCache inodes;
  private final boolean writesBack;

  /** The least recently used is first. Guarded by this. */
  private final SequencedMap<Long, ActiveFile> active = new LinkedHashMap<>();

  FileTable(SandstoreClient caller, Owners owners, InodeCache inodes, boolean writesBack) {
    this.caller = caller;
    this.owners = owners;
    this.inodes = inodes;
    this.writesBack = writesBack;
  }

  /** Runs a call on a file, which stays in the table meanwhile. */
  void use(long inode, Use use) throws IOException {
    ActiveFile file = pin(inode);
    try {
      evictExcess();
      use.apply(file);
    } finally {
      file.touch(inodes.clock().nanos());
      file.unpin();
    }
  }

  /** Keeps the handle of a new file for the writes that usually follow. */
  void adopt(SandFile created) {
    ActiveFile file = pin(created.inode());
    file.adopt(prepare(created));
    file.unpin();
    evictExcess();
  }

  /** Closes the files that were idle for ten seconds. */
  void sweep() {
    snapshot()
        .forEach(
            (inode, file) -> {
              long idleNanos = inodes.clock().nanos() - file.lastUsedNanos();
              if (idleNanos >= CLOSE_AFTER.toNanos()) {
                retire(inode, file);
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
      file = new ActiveFile(access -> open(inode, access), writesBack);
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

  private void retire(long inode, ActiveFile file) {
    file.closeIfUnused();
    synchronized (this) {
      if (!file.isPinned() && !file.isOpen()) {
        active.remove(inode, file);
      }
    }
  }

  private SandFile open(long inode, OpenFlag access) throws IOException {
    try {
      return prepare(caller.open(inode, EnumSet.of(access)));
    } catch (PosixException e) {
      if (e.errno() != Errno.EACCES) {
        throw e;
      }
      // The program may have opened it before it got this mode, as git does with 0444.
      return prepare(caller.openAsOwner(inode, owners.cluster().uid(), EnumSet.of(access)));
    }
  }

  private SandFile prepare(SandFile file) {
    inodes.cacheSmallReads(file);
    file.finishDespiteInterrupts();
    return file;
  }
}

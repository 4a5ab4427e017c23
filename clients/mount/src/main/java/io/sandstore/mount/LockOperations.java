package io.sandstore.mount;

import io.sandstore.client.LockFence;
import io.sandstore.client.LockHolder;
import io.sandstore.client.SandFile;
import io.sandstore.client.SandstoreClient;
import io.sandstore.mount.internal.files.OpenFile;
import io.sandstore.mount.internal.files.OpenFiles;
import io.sandstore.mount.internal.files.UnflushedWrites;
import io.sandstore.rpc.PosixException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Serves flock and fcntl locks, and flushes what was written under a lock before it is released.
 */
final class LockOperations {
  private final OpenFiles files;
  private final ProcessFences fences;
  private final SharedMemory memory;
  private final RangeLocks ranges;
  private final KernelPages pages;
  private final UnflushedWrites unflushed;

  LockOperations(
      SandstoreClient client,
      OpenFiles files,
      ProcessFences fences,
      SharedMemory memory,
      KernelPages pages,
      UnflushedWrites unflushed) {
    this.pages = pages;
    this.unflushed = unflushed;
    this.files = files;
    this.fences = fences;
    this.memory = memory;
    this.ranges = new RangeLocks(client);
  }

  /** Continues the predecessor's handles that concern locks, and returns the others. */
  List<SandFile> inherit(List<SandFile> all) throws IOException {
    Map<Long, SandFile> byId = new HashMap<>();
    for (SandFile file : all) {
      byId.put(file.id(), file);
      if (RangeLocks.isHolder(file)) {
        ranges.inherit(file);
      }
    }
    List<SandFile> others = new ArrayList<>();
    for (SandFile file : all) {
      SandFile claimed = Marks.kind(file) == Marks.CLAIM ? byId.get(file.markedValue()) : null;
      if (claimed != null) {
        fences.inherit(file, claimed);
      } else if (!RangeLocks.isHolder(file) && !memory.inherit(file, ranges)) {
        others.add(file);
      }
    }
    memory.inheritUnreserved(
        all.stream().filter(file -> RangeLocks.isHolder(file) && !fences.isClaimed(file)).toList());
    return others;
  }

  ByteBuffer set(FuseRequest request, boolean wait) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long owner = request.nextLong();
    LockRange range = new LockRange(request.nextOffset(), request.nextOffset());
    int type = request.nextInt();
    boolean whole = (request.skip(4).nextInt() & Fuse.LK_FLOCK) != 0;
    if (type == Fuse.LOCK_NONE) {
      if (whole) {
        funlock(file.file());
      } else {
        unlock(file, owner, range);
      }
      return Replies.NOTHING;
    }
    boolean shared = type == Fuse.LOCK_READ;
    file.file().checkLocks();
    if (!shared) {
      fences.check(request);
    }
    memory.check(file.inode(), !shared);
    SandFile holder = whole ? file.file() : holder(file, owner);
    int process = fences.processOf(request);
    // In "exec 9>file; flock 9" the shell relies on a lock that a short-lived child takes.
    process = whole && fences.isAncestor(file.process(), process) ? file.process() : process;
    fences.claim(process, holder, whole);
    if (shared) {
      flush(fences.writtenUnder(holder, range, false));
    }
    Duration limit = wait ? SandFile.FOREVER : Duration.ZERO;
    if (!(whole
        ? holder.flock(shared, limit)
        : holder.lock(range.start(), range.length(), shared, limit))) {
      throw new KernelException(KernelException.EAGAIN, "locked by another owner");
    }
    if (!shared) {
      fences.lockedExclusively(holder, range);
    }
    fences.relocked(process, file.inode());
    boolean reserved = memory.isReserved(file.inode());
    memory.locked(request, file, holder, range, shared);
    if (!reserved
        && memory.isReserved(file.inode())) { // Another mount may have had it since the open.
      pages.validate(file.inode(), 0, unflushed, request::releaseBuffer);
    }
    return Replies.NOTHING;
  }

  /** A process that has opened a failed file again starts without its old locks. */
  private SandFile holder(OpenFile file, long owner) throws IOException {
    SandFile known = ranges.find(file.inode(), owner);
    if (known != null && known.hasFailed()) {
      close(ranges.remove(file.inode(), owner));
    }
    return ranges.holder(file, owner);
  }

  private void funlock(SandFile holder) throws IOException {
    flushUnder(holder, LockRange.ALL);
    try {
      holder.funlock();
    } finally {
      if (holder.hasFailed()) {
        fences.release(holder);
      }
    }
  }

  private void unlock(OpenFile file, long owner, LockRange range) throws IOException {
    SandFile holder = ranges.find(file.inode(), owner);
    if (holder == null) {
      files.settle(file.inode(), null);
      return;
    }
    flushUnder(holder, range);
    try {
      holder.unlock(range.start(), range.length());
      memory.unlocked(holder, range);
    } finally {
      if (holder.hasFailed() && range.equals(LockRange.ALL)) {
        close(ranges.remove(file.inode(), owner));
      }
    }
  }

  private void flushUnder(SandFile holder, LockRange range) {
    flush(files.of(holder.inode()));
    flush(fences.writtenUnder(holder, range, true));
  }

  /** Data that cannot be flushed now must not be committed after the lock has ended. */
  private void flush(Collection<OpenFile> written) {
    for (OpenFile file : written) {
      if (!files.trySettle(file.inode(), null)) {
        LockFence.abandon(file.file());
      }
    }
  }

  private void close(@Nullable SandFile holder) throws IOException {
    if (holder == null) {
      return;
    }
    flushUnder(holder, LockRange.ALL);
    try {
      holder.close();
    } finally {
      fences.release(holder);
      memory.unlocked(holder, LockRange.ALL);
    }
  }

  /**
   * Releases the fcntl locks of a process that closes a descriptor. The locks of the open file end
   * only with its last descriptor, which the kernel reports after close has returned.
   */
  void descriptorClosed(OpenFile file, long owner) throws IOException {
    close(ranges.remove(file.inode(), owner));
    if (fences.isClaimed(file.file())) {
      expectClose(file.file());
    }
    for (SandFile holder : ranges.lockedThrough(file.file().id(), false)) {
      expectClose(holder);
    }
  }

  private void expectClose(SandFile holder) throws IOException {
    files.settle(holder.inode(), null);
    fences
        .writtenUnder(holder, LockRange.ALL, false)
        .forEach(file -> files.settle(file.inode(), null));
    holder.expectClose();
  }

  /** Closes an open file, and releases its flock and its OFD locks. */
  void release(long handle) throws IOException {
    try {
      release(files.get(handle));
    } finally { // A killed predecessor may have closed the file but not these.
      for (SandFile holder : ranges.lockedThrough(handle, true)) {
        close(holder);
      }
    }
  }

  private void release(OpenFile file) throws IOException {
    if (fences.isClaimed(file.file())) {
      flushUnder(file.file(), LockRange.ALL);
    }
    try {
      files.close(file.file().id());
    } finally {
      fences.closed(file);
      fences.release(file.file());
    }
  }

  /**
   * Precedes an unlink, rename or truncation: a journal must not vanish unless the locked database
   * has all its writes.
   */
  void flushLocked(FuseRequest request) throws IOException {
    for (SandFile holder : fences.rangeHolders(request)) {
      if (holder.inode() == request.node()) {
        continue;
      }
      files.settle(holder.inode(), null);
      requireIntact(holder);
    }
  }

  /**
   * Precedes a write. A process's writes to a file with fcntl locks stay in order with its other
   * writes, so that a database and its journal match after a kill even if it syncs neither.
   */
  void orderWrite(FuseRequest request, OpenFile target) throws IOException {
    if (memory.concerns(target.inode())) {
      return;
    }
    List<Long> locked = fences.rangeHolders(request).stream().map(SandFile::inode).toList();
    for (OpenFile earlier : locked.isEmpty() ? Set.<OpenFile>of() : fences.writtenBy(request)) {
      if (earlier.inode() != target.inode()
          && (locked.contains(target.inode()) || locked.contains(earlier.inode()))
          && !memory.concerns(earlier.inode())
          && files.hasUnflushed(earlier.inode())) {
        flush(List.of(earlier));
        requireIntact(earlier.file());
      }
    }
  }

  private static void requireIntact(SandFile file) throws IOException {
    try {
      file.checkLocks();
    } catch (PosixException e) {
      if (file.isOpen()) {
        throw e;
      }
    }
  }

  ByteBuffer get(FuseRequest request) throws IOException {
    OpenFile file = files.get(request.nextLong());
    long owner = request.nextLong();
    LockRange range = new LockRange(request.nextOffset(), request.nextOffset());
    int type = request.nextInt();
    file.file().checkLocks();
    memory.checkAvailable(request, file, range);
    Optional<LockHolder> holder = ranges.inTheWay(file, owner, range, type == Fuse.LOCK_READ);
    ByteBuffer out = Replies.buffer(24);
    if (holder.isEmpty()) {
      out.putLong(range.start()).putLong(range.last()).putInt(Fuse.LOCK_NONE).putInt(0);
    } else {
      LockHolder lock = holder.get();
      long end = lock.length() == 0 ? Long.MAX_VALUE : lock.start() + lock.length() - 1;
      int held = lock.shared() ? Fuse.LOCK_READ : Fuse.LOCK_WRITE;
      out.putLong(lock.start()).putLong(end).putInt(held).putInt(0); // The holder's PID is unknown.
    }
    return out.flip();
  }

  void closeAll() {
    ranges.closeAll();
  }
}

package io.sandstore.mount.internal.files;

import io.sandstore.client.SandFile;
import io.sandstore.collection.internal.LruMap;
import io.sandstore.host.Failures;
import io.sandstore.rpc.PosixException;
import io.sandstore.wire.Errno;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * All files that are open through a mount. Flushes them periodically, so that other machines see a
 * write after a second at the latest, and tells each open file of lost writes. Thread-safe.
 */
public final class OpenFiles {

  /** Observes files as they are added and closed. Its methods must not block. */
  public interface Listener {

    Listener NONE = new Listener() {};

    default void opened(SandFile file) {}

    default void closed(SandFile file) {}
  }

  private static final Logger LOG = LoggerFactory.getLogger(OpenFiles.class);
  private static final Duration VISIBLE_AFTER = Duration.ofMillis(500);
  private static final int LOST_MAX = 1 << 14;

  private final Map<Long, OpenFile> byHandle = new ConcurrentHashMap<>();
  private final Map<Long, Set<OpenFile>> byInode = new ConcurrentHashMap<>();
  private final Set<OpenFile> flushing = ConcurrentHashMap.newKeySet();

  /** Inodes of which something is lost, and no fsync has said so yet: who opens one is told. */
  private final LruMap<Long, Boolean> lost = new LruMap<>(LOST_MAX);

  private final Thread flusher = Thread.ofVirtual().name("flush").unstarted(this::flushOld);

  private final Listener listener;

  public OpenFiles(Listener listener) {
    this.listener = listener;
  }

  public void start() {
    flusher.start();
  }

  /** The handle by which the kernel knows it from now on. */
  public long add(OpenFile file) {
    long handle = file.file().id();
    byHandle.put(handle, file);
    listener.opened(file.file());
    byInode.compute(
        file.inode(),
        (inode, files) -> {
          Set<OpenFile> all = files == null ? ConcurrentHashMap.newKeySet() : files;
          all.add(file);
          return all;
        });
    if (lost.contains(file.inode())) {
      file.oweLoss();
    }
    return handle;
  }

  public OpenFile get(long handle) throws PosixException {
    OpenFile file = byHandle.get(handle);
    if (file == null) {
      throw new PosixException(Errno.EBADF, "unknown file handle " + handle);
    }
    return file;
  }

  public void close(long handle) throws IOException {
    OpenFile file = byHandle.remove(handle);
    if (file == null) {
      return;
    }
    listener.closed(file.file());
    if (file.isUnseen()) {
      flushOne(file);
    }
    try {
      if (hasLossOrNobodyKnows(file)) {
        spreadLoss(file);
      }
      file.close();
    } finally {
      byInode.computeIfPresent(
          file.inode(),
          (inode, files) -> {
            files.remove(file);
            return files.isEmpty() ? null : files;
          });
    }
  }

  /** Of a request that the kernel sends again: nobody heard of what it opened before. */
  public void closeOpenedBy(long request) throws IOException {
    for (Map.Entry<Long, OpenFile> entry : byHandle.entrySet()) {
      if (entry.getValue().file().markedValue() == request) {
        close(entry.getKey());
      }
    }
  }

  /**
   * Makes what was written through other open files part of an inode. What goes wrong is told to
   * the program that wrote.
   *
   * @param except whoever asks, who sees its own writes as they are
   */
  public void settle(long inode, @Nullable OpenFile except) {
    trySettle(inode, except);
  }

  /**
   * As {@link #settle}. Returns false if data is still buffered because the cluster is unreachable.
   */
  public boolean trySettle(long inode, @Nullable OpenFile except) {
    boolean settled = true;
    for (OpenFile file : byInode.getOrDefault(inode, Set.of())) {
      if (file != except && file.isUnseen()) {
        try {
          file.flush();
        } catch (IOException e) {
          tell(file, e);
          settled &= !file.isUnseen() || !file.file().isOpen();
        }
      }
    }
    return settled;
  }

  /** Returns a live view of an inode's open files. */
  public Set<OpenFile> of(long inode) {
    return byInode.getOrDefault(inode, Set.of());
  }

  /** Records that a program was told of an inode's loss, so that it does not fail a later open. */
  public void lossReported(long inode) {
    for (OpenFile file : of(inode)) {
      if (file.hasFailed()) {
        file.spreadsLoss();
        lost.remove(inode);
      }
    }
  }

  public boolean hasUnflushed() {
    return byHandle.values().stream().anyMatch(OpenFile::isUnseen);
  }

  public boolean hasUnflushed(long inode) {
    Set<OpenFile> open = byInode.get(inode);
    return open != null && open.stream().anyMatch(OpenFile::isUnseen);
  }

  /** Returns the open file whose one handle has all unflushed writes to an inode, or null. */
  @Nullable OpenFile onlyWriter(long inode) {
    OpenFile writer = null;
    for (OpenFile file : byInode.getOrDefault(inode, Set.of())) {
      if (file.isUnseen()) {
        if (writer != null || !file.hasOneHandle()) {
          return null;
        }
        writer = file;
      }
    }
    return writer;
  }

  /** Flushes all files, and then throws the last failure, if there was one. */
  public void flushAll() throws IOException {
    IOException failure = null;
    for (OpenFile file : byHandle.values()) {
      try {
        if (file.isDirty()) {
          file.flush();
        }
      } catch (IOException e) {
        failure = e;
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  /**
   * Flushes all files at once. This includes those that wrote into another one's buffer, for which
   * a successor would otherwise report a loss. Keeps trying while the cluster is down.
   */
  public void flushForSuccessor() throws InterruptedException {
    flushConcurrently();
    while (hasUnflushed()) {
      Thread.sleep(VISIBLE_AFTER);
      flushConcurrently();
    }
  }

  private void flushConcurrently() {
    try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (OpenFile file : byHandle.values()) {
        if (file.needsFlush()) {
          threads.execute(() -> flushOne(file));
        }
      }
    }
  }

  /**
   * Makes durable what any program here wrote to a file. As Linux does, it tells each open file
   * once of what is lost, whoever wrote it: that one may have ended, and heard nothing.
   */
  public void sync(OpenFile asks) throws IOException {
    settle(asks.inode(), asks);
    for (OpenFile file : byInode.getOrDefault(asks.inode(), Set.of())) {
      if (file.hasLoss()) {
        spreadLoss(file);
      }
    }
    boolean loses = asks.hasLoss();
    try {
      asks.flush();
      asks.tellLoss(true);
    } catch (IOException e) {
      if (loses || asks.hasFailed()) {
        spreadLoss(asks);
        lost.remove(asks.inode());
      }
      throw e;
    }
    if (asks.takeOwedLoss()) {
      lost.remove(asks.inode());
      throw new PosixException(
          Errno.EIO, "buffered writes of another process to this file were lost");
    }
  }

  private void spreadLoss(OpenFile from) {
    if (from.spreadsLoss()) {
      lost.put(from.inode(), true);
      byInode.getOrDefault(from.inode(), Set.of()).stream()
          .filter(file -> file != from)
          .forEach(OpenFile::oweLoss);
    }
  }

  private static boolean hasLossOrNobodyKnows(OpenFile file) {
    try {
      return file.hasLoss();
    } catch (IOException e) {
      return true;
    }
  }

  private void flushOld() {
    try {
      while (true) {
        Thread.sleep(VISIBLE_AFTER);
        for (OpenFile file : byHandle.values()) {
          if (file.isUnseen() && flushing.add(file)) {
            Thread.startVirtualThread(() -> flushInBackground(file));
          }
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the end
    }
  }

  private void flushInBackground(OpenFile file) {
    try {
      file.awaitCluster();
      flushOne(file);
    } catch (IOException e) {
      tell(file, e);
      flushing.remove(file);
    }
  }

  private void flushOne(OpenFile file) {
    try {
      file.flush();
    } catch (IOException e) {
      tell(file, e);
    } finally {
      flushing.remove(file);
    }
  }

  /** Whoever wrote is told by the next call; what is not lost is tried again until then. */
  private static void tell(OpenFile file, IOException failure) {
    if (file.hasFailed()) { // from now on, so that this is said once
      LOG.warn("inode {}: buffered writes were lost: {}", file.inode(), Failures.describe(failure));
    } else {
      LOG.debug("inode {}: cannot flush now: {}", file.inode(), Failures.describe(failure));
    }
  }

  /** Closes what programs left open, because the mount ends. */
  public void closeAll() {
    flusher.interrupt();
    for (long handle : byHandle.keySet()) {
      try {
        close(handle);
      } catch (IOException e) {
        LOG.warn("buffered writes were lost: {}", Failures.describe(e));
      }
    }
  }
}

package io.sandstore.mount;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Writes notifications to /dev/fuse. Thread-safe. */
final class DeviceNotifier implements KernelNotifier {

  /** No drop depends on another, so further ones can queue: at most one for each open file. */
  private static final int THREADS = 16;

  /** Separate, so that a locked directory delays no drop of pages. */
  private static final int ENTRY_THREADS = 64;

  /** Running and queued drops of entries. Further ones are skipped. */
  static final int ENTRY_DROPS_MAX = 16_384;

  private static final int MESSAGE_BYTES = Fuse.OUT_HEADER_BYTES + 24;
  private static final long NO_PAGES = -1;

  private final FuseKernel kernel;
  private final int fd;
  private final Semaphore entryDrops = new Semaphore(ENTRY_DROPS_MAX);
  private final Executor entryThreads = platformThreads("drop entry ", ENTRY_THREADS);
  private final Executor pageThreads = platformThreads("drop pages ", THREADS);

  DeviceNotifier(FuseKernel kernel, int fd) {
    this.kernel = kernel;
    this.fd = fd;
  }

  private static Executor platformThreads(String name, int count) {
    ThreadPoolExecutor threads =
        new ThreadPoolExecutor(
            count,
            count,
            1,
            TimeUnit.MINUTES,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().name(name, 0).daemon().factory());
    threads.allowCoreThreadTimeOut(true);
    return threads;
  }

  @Override
  public boolean invalidateAttributes(long node) {
    return invalidate(node, NO_PAGES);
  }

  @Override
  public void dropPages(long node, LongSupplier minimumSize) {
    if (Thread.currentThread().isVirtual()) {
      // It would keep its carrier while it waits in the kernel, and the awaited read needs one.
      CompletableFuture.runAsync(() -> dropPages(node, minimumSize), pageThreads).join();
      return;
    }
    invalidate(node, 0);
    long size = minimumSize.getAsLong();
    if (size > 0) {
      extend(node, size);
    }
  }

  @Override
  public CompletableFuture<Void> dropEntry(long parent, String name) {
    if (!entryDrops.tryAcquire()) {
      return CompletableFuture.completedFuture(null);
    }
    return CompletableFuture.runAsync(
            () -> invalidateEntry(parent, name.getBytes(StandardCharsets.UTF_8)), entryThreads)
        .whenComplete((_, _) -> entryDrops.release());
  }

  private void invalidateEntry(long parent, byte[] name) {
    int bytes = Fuse.OUT_HEADER_BYTES + 16 + name.length + 1;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment message = arena.allocate(bytes, 8);
      header(message, bytes, Fuse.NOTIFY_INVAL_ENTRY, parent)
          .putInt(name.length)
          .putInt(0)
          .put(name);
      kernel.write(fd, message, bytes);
    }
  }

  /** Invalidates the attributes, and the pages from an offset to the end. */
  private boolean invalidate(long node, long offset) {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment message = message(arena, Fuse.NOTIFY_INVAL_INODE, node, offset, 0);
      return kernel.write(fd, message, MESSAGE_BYTES) != -KernelException.ENOENT;
    }
  }

  /**
   * FUSE has no notification for the size, but a store of the last byte raises it. The byte itself
   * could overwrite a local write in the page cache, so it is withheld: the kernel sets the size
   * before it fails to copy the byte (decision 55).
   */
  private void extend(long node, long size) {
    try (Arena arena = Arena.ofConfined()) {
      kernel.writeWithUnreadableByte(fd, message(arena, Fuse.NOTIFY_STORE, node, size - 1, 1));
    }
    invalidate(node, size - 1); // The store leaves an empty page, which would split read-ahead.
  }

  private static MemorySegment message(
      Arena arena, int code, long node, long offset, int payloadBytes) {
    MemorySegment message = arena.allocate(MESSAGE_BYTES, 8);
    header(message, MESSAGE_BYTES + payloadBytes, code, node).putLong(offset).putInt(payloadBytes);
    return message;
  }

  private static ByteBuffer header(MemorySegment message, int bytes, int code, long node) {
    ByteBuffer out = message.asByteBuffer().order(ByteOrder.nativeOrder());
    return out.putInt(bytes).putInt(code).putLong(0).putLong(node);
  }
}

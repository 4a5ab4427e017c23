package io.sandstore.mount;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Writes notifications to /dev/fuse. Thread-safe. */
final class DeviceNotifier implements KernelNotifier {

  /** No drop depends on another, so further ones can queue: at most one for each open file. */
  private static final int THREADS = 16;

  private static final int MESSAGE_BYTES = Fuse.OUT_HEADER_BYTES + 24;
  private static final long NO_PAGES = -1;

  private final FuseKernel kernel;
  private final int fd;
  private final ThreadPoolExecutor platformThreads =
      new ThreadPoolExecutor(
          THREADS,
          THREADS,
          1,
          TimeUnit.MINUTES,
          new LinkedBlockingQueue<>(),
          Thread.ofPlatform().name("drop pages ", 0).daemon().factory());

  DeviceNotifier(FuseKernel kernel, int fd) {
    this.kernel = kernel;
    this.fd = fd;
    platformThreads.allowCoreThreadTimeOut(true);
  }

  @Override
  public boolean invalidateAttributes(long node) {
    return invalidate(node, NO_PAGES);
  }

  @Override
  public void dropPages(long node, LongSupplier minimumSize) {
    if (Thread.currentThread().isVirtual()) {
      // It would keep its carrier while it waits in the kernel, and the awaited read needs one.
      CompletableFuture.runAsync(() -> dropPages(node, minimumSize), platformThreads).join();
      return;
    }
    invalidate(node, 0);
    long size = minimumSize.getAsLong();
    if (size > 0) {
      extend(node, size);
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
    message
        .asByteBuffer()
        .order(ByteOrder.nativeOrder())
        .putInt(MESSAGE_BYTES + payloadBytes)
        .putInt(code)
        .putLong(0)
        .putLong(node)
        .putLong(offset)
        .putInt(payloadBytes);
    return message;
  }
}

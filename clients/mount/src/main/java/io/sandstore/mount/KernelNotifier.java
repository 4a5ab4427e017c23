package io.sandstore.mount;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;

/** Tells the kernel to drop what it has cached of an inode. Thread-safe. */
interface KernelNotifier {

  /**
   * Invalidates an inode's attributes, and its pages if asked. The kernel also discards the
   * attributes in any response that is in flight. Dropping pages waits for the reads and writes
   * that have them locked, so it must not happen during a truncation or a write of cached pages.
   *
   * @return false if the kernel does not have the inode
   */
  boolean invalidate(long node, boolean pages);

  static KernelNotifier of(FuseKernel kernel, int fd) {
    // A virtual thread that waits in the kernel keeps its carrier, which the awaited read needs.
    Executor waiting =
        Executors.newSingleThreadExecutor(
            Thread.ofPlatform().name("drop pages").daemon().factory());
    return (node, pages) ->
        (pages && Thread.currentThread().isVirtual())
            ? CompletableFuture.supplyAsync(() -> send(kernel, fd, node, true), waiting).join()
            : send(kernel, fd, node, pages);
  }

  private static boolean send(FuseKernel kernel, int fd, long node, boolean pages) {
    int bytes = Fuse.OUT_HEADER_BYTES + 24;
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment message = arena.allocate(bytes, 8);
      message
          .asByteBuffer()
          .order(ByteOrder.nativeOrder())
          .putInt(bytes)
          .putInt(Fuse.NOTIFY_INVAL_INODE)
          .putLong(0)
          .putLong(node)
          .putLong(pages ? 0 : -1); // The offset. A length of 0 means to the end.
      return kernel.write(fd, message, bytes) != -KernelException.ENOENT;
    }
  }
}

package io.sandstore.mount;

import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;

/**
 * Tells the kernel to drop what it has cached of an inode. With attributes or pages it also
 * discards the inode's attributes in every response that is in flight. Thread-safe.
 */
interface KernelNotifier {

  /**
   * Invalidates an inode's attributes. Never waits for a request.
   *
   * @return false if the kernel does not have the inode
   */
  boolean invalidateAttributes(long node);

  /**
   * Drops a file's pages, and then raises the kernel's size of the file.
   *
   * <p>This waits for the requests that read or write those pages. The caller must hold nothing
   * that a request needs, and must not be serving such a request or a truncation.
   *
   * @param minimumSize evaluated after the pages are dropped; 0 leaves the size as it is
   */
  void dropPages(long node, LongSupplier minimumSize);

  /**
   * Starts to drop a directory entry and the unused entries below it.
   *
   * @return completes only after the requests for which the kernel has locked the parent
   */
  CompletableFuture<Void> dropEntry(long parent, String name);
}

package io.sandstore.client.internal.io;

import io.sandstore.wire.Answer;
import io.sandstore.wire.Extent;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Holds the contents of small files from their prefetch until they are read. Blocks are immutable,
 * so the contents are valid for any layout with the same extents. When it is full, the oldest file
 * is dropped. Thread-safe.
 */
final class PrefetchedFiles {
  /** A shorter file counts as this long, so that a limit on bytes also bounds the files. */
  static final int WEIGHT_MIN = 2048;

  /** One file, in flight or fetched. */
  static final class File {
    final Answer layout;

    /** Completes with false if the fetch fails. */
    final CompletableFuture<Boolean> arrived = new CompletableFuture<>();

    /** When its request was sent. */
    volatile long requestedNanos;

    private final byte[] contents;
    private final long addedAt;
    private int missingExtents;
    private int unreadBytes;

    private File(Answer layout, long addedAt) {
      this.layout = layout;
      this.addedAt = addedAt;
      this.contents = new byte[Math.toIntExact(layout.getAttributes().getSize())];
      this.missingExtents = layout.getExtentsCount();
      this.unreadBytes = contents.length;
    }

    /** Stores the bytes of one extent. Only the fetching thread calls this. */
    void fill(Extent extent, ByteBuffer bytes) {
      bytes.get(bytes.position(), contents, (int) extent.getOffset(), extent.getLength());
      if (--missingExtents == 0) {
        arrived.complete(true);
      }
    }

    private boolean matches(Answer current) {
      boolean same =
          current.getAttributes().getSize() == contents.length
              && current.getExtentsCount() == layout.getExtentsCount();
      for (int i = 0; same && i < layout.getExtentsCount(); i++) {
        Extent was = layout.getExtents(i);
        Extent is = current.getExtents(i);
        same =
            was.getBlock() == is.getBlock()
                && was.getBlockOffset() == is.getBlockOffset()
                && was.getOffset() == is.getOffset()
                && was.getLength() == is.getLength();
      }
      return same;
    }
  }

  private final long bytesMax;

  // Guarded by this.
  private final SequencedMap<Long, File> files = new LinkedHashMap<>();
  private long bytes;
  private long addedBytes;

  PrefetchedFiles(long bytesMax) {
    this.bytesMax = bytesMax;
  }

  static long weight(Answer layout) {
    return Math.max(WEIGHT_MIN, layout.getAttributes().getSize());
  }

  /** Reserves the memory for a file that is about to be fetched. */
  synchronized File add(Answer layout) {
    File file = new File(layout, addedBytes);
    File replaced = files.putLast(layout.getAttributes().getInode(), file);
    addedBytes += weight(layout);
    bytes += weight(layout) - (replaced == null ? 0 : weight(replaced.layout));
    while (bytes > bytesMax) {
      remove(files.firstEntry().getValue());
    }
    return file;
  }

  /** Returns the file with exactly the contents of this layout, or null. */
  synchronized @Nullable File find(Answer layout) {
    File file = files.get(layout.getAttributes().getInode());
    return file != null && file.matches(layout) ? file : null;
  }

  synchronized long bytesAddedSince(File file) {
    return addedBytes - file.addedAt;
  }

  /**
   * Copies a range of a file that has arrived. The kernel caches what was read, so it is not kept.
   */
  void take(File file, ByteBuffer into, int offset, int length) {
    into.put(file.contents, offset, length);
    synchronized (this) {
      file.unreadBytes -= length;
      if (file.unreadBytes <= 0) {
        remove(file);
      }
    }
  }

  synchronized void remove(File file) {
    if (files.remove(file.layout.getAttributes().getInode(), file)) {
      bytes -= weight(file.layout);
    }
  }
}

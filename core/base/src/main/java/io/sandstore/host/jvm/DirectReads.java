package io.sandstore.host.jvm;

import io.sandstore.host.DiskFile;
import io.sandstore.host.internal.DiskCalls;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.NonWritableChannelException;
import java.nio.file.FileStore;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;

/** Reads arbitrary ranges of the files of one file system with O_DIRECT. Thread-safe. */
final class DirectReads {

  private static final int READ_BYTES_MAX = 1 << 20;

  private final Optional<OpenOption> option;

  /**
   * Some file systems accept O_DIRECT and then reject the reads. So an error counts as the device's
   * only after a direct read has succeeded.
   */
  private volatile boolean supported;

  DirectReads(FileStore store, Optional<OpenOption> option) throws IOException {
    long alignment = store.getBlockSize();
    this.option = option.filter(_ -> alignment > 0 && DiskFile.BLOCK_BYTES % alignment == 0);
  }

  /**
   * Returns a read-only view of a file.
   *
   * @param cached the same file, which serves as the fallback and is closed with the view
   */
  DiskFile open(Path path, DiskFile cached) {
    try {
      return option.isEmpty()
          ? cached
          : new View(FileChannel.open(path, StandardOpenOption.READ, option.get()), cached);
    } catch (IOException | UnsupportedOperationException e) {
      return cached;
    }
  }

  private final class View implements DiskFile {
    private final FileChannel direct;
    private final DiskFile cached;

    View(FileChannel direct, DiskFile cached) {
      this.direct = direct;
      this.cached = cached;
    }

    @Override
    public int read(ByteBuffer into, long position) throws IOException {
      return DiskCalls.read(() -> readAligned(into, position));
    }

    private int readAligned(ByteBuffer into, long position) throws IOException {
      int skipped = (int) (position % BLOCK_BYTES);
      int wanted = Math.min(into.remaining(), READ_BYTES_MAX - skipped);
      long span = (long) Math.ceilDiv(skipped + wanted, BLOCK_BYTES) * BLOCK_BYTES;
      try (Arena arena = Arena.ofConfined()) {
        ByteBuffer aligned = arena.allocate(span, BLOCK_BYTES).asByteBuffer();
        int count = Math.min(wanted, direct.read(aligned, position - skipped) - skipped);
        if (count <= 0) {
          return wanted == 0 ? 0 : -1;
        }
        supported = true;
        into.put(aligned.slice(skipped, count));
        return count;
      } catch (IOException e) {
        if (supported) {
          throw e;
        }
        return cached.read(into, position);
      }
    }

    @Override
    public long size() throws IOException {
      return cached.size();
    }

    @Override
    public void write(ByteBuffer from, long position) {
      throw new NonWritableChannelException();
    }

    @Override
    public void force() {
      throw new NonWritableChannelException();
    }

    @Override
    public void truncate(long size) {
      throw new NonWritableChannelException();
    }

    @Override
    public void close() throws IOException {
      try (cached) {
        direct.close();
      }
    }
  }
}

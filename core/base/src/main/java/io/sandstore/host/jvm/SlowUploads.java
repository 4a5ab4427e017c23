package io.sandstore.host.jvm;

import io.sandstore.host.BufferPool;
import io.sandstore.host.Disk;
import io.sandstore.host.DiskFile;
import io.sandstore.host.internal.DiskCalls;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Receives payloads so that slow senders do not occupy the buffers. A few slow payloads stay in
 * memory. The others continue into unlinked files, and take a buffer again when they are complete.
 * Without disk space for that, they keep their buffer. Thread-safe.
 */
final class SlowUploads {
  static final int FILES_MAX = 128;
  static final long FREE_BYTES_MIN = 2L << 30;

  /** A payload is slow once it is this far behind a sender of 16 MB/s. */
  private static final long GRACE_NANOS = 50_000_000;

  private static final long NANOS_PER_BYTE = 62;
  private static final int CHUNK_BYTES = 32 << 10;

  /** The connection on which a payload arrives. */
  interface Source {
    /** Reads at least one byte, or throws. */
    void readSome(ByteBuffer into) throws IOException;
  }

  private final Semaphore inMemory;
  private final Semaphore inFiles;
  private final int filesMax;
  private final long freeBytesMin;
  private volatile @Nullable Disk disk;

  SlowUploads(int inMemoryMax, int filesMax, long freeBytesMin) {

    this.inMemory = new Semaphore(inMemoryMax);
    this.inFiles = new Semaphore(filesMax);
    this.filesMax = filesMax;
    this.freeBytesMin = freeBytesMin;
  }

  /** Permits files in the directory of this disk, within its free space. */
  void useDisk(Disk disk) {
    this.disk = disk;
  }

  int files() {
    return filesMax - inFiles.availablePermits();
  }

  /**
   * Returns a buffer that is filled up to its limit.
   *
   * @param memory waits for an empty buffer of the payload's size
   */
  BufferPool.Lease receive(Source source, Supplier<BufferPool.Lease> memory) throws IOException {
    BufferPool.Lease lease = memory.get();
    try {
      ByteBuffer buffer = lease.buffer();
      long start = System.nanoTime();
      while (buffer.hasRemaining()
          && System.nanoTime() - start < GRACE_NANOS + buffer.position() * NANOS_PER_BYTE) {
        source.readSome(buffer);
      }
      return buffer.hasRemaining() ? receiveRest(source, lease, memory) : lease;
    } catch (IOException | RuntimeException | Error e) {
      lease.close();
      throw e;
    }
  }

  private BufferPool.Lease receiveRest(
      Source source, BufferPool.Lease lease, Supplier<BufferPool.Lease> memory) throws IOException {
    if (inMemory.tryAcquire()) {
      try {
        return fill(source, lease);
      } finally {
        inMemory.release();
      }
    }
    if (inFiles.tryAcquire()) {
      try (DiskFile file = createFile()) {
        if (file != null) {
          spill(source, lease, file);
          return fill(into -> file.readFully(into, 0), memory.get());
        }
      } finally {
        inFiles.release();
      }
    }
    return fill(source, lease);
  }

  /** Moves the received bytes to a file, releases their buffer, and appends the rest. */
  private static void spill(Source source, BufferPool.Lease lease, DiskFile file)
      throws IOException {
    int received = lease.buffer().position();
    int length = lease.buffer().limit();
    file.write(lease.buffer().flip(), 0);
    lease.close();
    ByteBuffer chunk = ByteBuffer.allocate(CHUNK_BYTES);
    for (; received < length; received += chunk.limit()) {
      chunk.clear().limit(Math.min(CHUNK_BYTES, length - received));
      while (chunk.hasRemaining()) {
        source.readSome(chunk);
      }
      file.write(chunk.flip(), received);
    }
  }

  /** Fills a buffer up to its limit, or releases it and throws. */
  static BufferPool.Lease fill(Source source, BufferPool.Lease lease) throws IOException {
    try {
      while (lease.buffer().hasRemaining()) {
        source.readSome(lease.buffer());
      }
      return lease;
    } catch (IOException | RuntimeException | Error e) {
      lease.close();
      throw e;
    }
  }

  /** The JDK unlinks the file as soon as it is open, so a killed process leaves no data. */
  private @Nullable DiskFile createFile() {
    Disk target = disk;
    if (target == null || target.directory().isEmpty()) {
      return null;
    }
    Path path = target.directory().get().resolve("upload-" + UUID.randomUUID());
    var options =
        Set.of(
            StandardOpenOption.CREATE_NEW,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE);
    var mode = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));
    try {
      if (target.freeBytes() < freeBytesMin) {
        return null;
      }
      return new FileDisk.ChannelFile(
          DiskCalls.write(() -> FileChannel.open(path, options, mode)), Optional.empty());
    } catch (IOException _) {
      return null; // The upload still works, and the block store reports a failing disk.
    }
  }
}

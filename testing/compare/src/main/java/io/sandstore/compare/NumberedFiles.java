package io.sandstore.compare;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;

/** Generates incompressible content from a file's number, and works on many files in parallel. */
final class NumberedFiles {

  static final int CHUNK_BYTES = 1 << 20;
  private static final int THREADS = 8;
  private static final byte[] POOL = new byte[16 * CHUNK_BYTES];

  static {
    new SplittableRandom(1).nextBytes(POOL);
  }

  /** Works on one file, and returns false to end its thread. */
  interface Task {
    boolean run(int file) throws IOException;
  }

  /** Reads the next bytes of an open file. */
  interface Source {
    int read(ByteBuffer into) throws IOException;
  }

  private NumberedFiles() {}

  /** Returns the chunk at a multiple of {@link #CHUNK_BYTES} in a file of this size. */
  static ByteBuffer chunk(int file, long offset, long size) {
    int start =
        new SplittableRandom(((long) file << 40) + offset).nextInt(POOL.length - CHUNK_BYTES);
    return ByteBuffer.wrap(POOL, start, (int) Math.min(CHUNK_BYTES, size - offset)).slice();
  }

  /** Reads the first bytes of a file, and fails if any is missing or wrong. */
  static void verify(int file, long bytes, Source source) throws IOException {
    ByteBuffer found = ByteBuffer.allocate((int) Math.min(CHUNK_BYTES, bytes));
    for (long offset = 0; offset < bytes; offset += CHUNK_BYTES) {
      ByteBuffer expected = chunk(file, offset, bytes);
      found.clear().limit(expected.remaining());
      while (found.hasRemaining() && source.read(found) > 0) {
        // A read may be short.
      }
      int mismatch = found.flip().mismatch(expected);
      if (mismatch >= 0) {
        throw new IOException(
            "file %d differs or ends at byte %d of %d".formatted(file, offset + mismatch, bytes));
      }
    }
  }

  /** Runs a task on eight threads for the numbers below a count, and returns the seconds taken. */
  static double forEach(int count, Task task) throws IOException, InterruptedException {
    long started = System.nanoTime();
    AtomicLong next = new AtomicLong();
    Callable<Boolean> worker =
        () -> {
          try {
            long file;
            do {
              file = next.getAndIncrement();
            } while (file < count && task.run((int) file));
            return true;
          } catch (IOException | RuntimeException e) {
            next.set(count); // Stops the other threads.
            throw e;
          }
        };
    try (ExecutorService threads = Executors.newFixedThreadPool(THREADS)) {
      for (Future<Boolean> result : threads.invokeAll(Collections.nCopies(THREADS, worker))) {
        result.get();
      }
    } catch (ExecutionException e) {
      throw new IOException(e.getMessage(), e);
    }
    return (System.nanoTime() - started) / 1e9;
  }
}
